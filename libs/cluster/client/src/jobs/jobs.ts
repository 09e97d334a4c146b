import type { StoreClient } from '@synod/routing';
import type { EtcdCoordination } from '@synod/metadata';
import { channelTls, GrpcChannels, type TlsFiles, TlsMaterial } from '@synod/rpc';
import { silentLog, type Tracer } from '@synod/runtime';
import type { Job, JobOptions, JobProgress, Jobs, ListedJob } from '../api/jobs';
import type { CallOptions } from '../api/options';
import { bounded } from '../bounded';
import type { JobProgress as ClientProgress } from './job-progress';
import { loadProgram } from './job-request';
import { lastOf, MapReduceClient } from './mapreduce';

/** Implements `Synod.jobs`. */
export class ClusterJobs implements Jobs {
  private readonly material: TlsMaterial | undefined;
  private readonly channels: GrpcChannels;
  private readonly client: MapReduceClient;

  constructor(
    private readonly synod: StoreClient<EtcdCoordination>,
    tls: TlsFiles | undefined,
    tracer: Tracer | undefined,
  ) {
    this.material = tls?.cluster === undefined ? undefined : new TlsMaterial(tls, silentLog);
    this.channels = new GrpcChannels({}, channelTls(this.material), 'built-in', tracer);
    this.client = new MapReduceClient(this.channels, () => this.masters(), this.material && synod.coordination);
  }

  async run(name: string, options: JobOptions = {}): Promise<Job> {
    const { input, output, reducers, splitBytes, pattern, words } = options;
    const settings = { ...(pattern !== undefined && { pattern }), ...(words && { words }) };
    const program = await loadProgram(name);
    return stoppable(options, 'outcome-unknown', async (signal) => {
      await this.synod.routing.ready();
      return this.job(await this.client.submit({ program, input, output, reducers, splitBytes, settings }, signal));
    });
  }

  get(id: string, options: CallOptions = {}): Promise<ListedJob> {
    return bounded(options, 'unavailable', async () => {
      await this.synod.routing.ready();
      return this.listed(await this.client.job(id));
    });
  }

  list(options: CallOptions = {}): Promise<readonly ListedJob[]> {
    return bounded(options, 'unavailable', async () => {
      await this.synod.routing.ready();
      return (await this.client.list()).map((state) => this.listed(state));
    });
  }

  close(): void {
    this.client.close();
    this.channels.close();
    this.material?.close();
  }

  private masters(): string[] {
    return this.synod.routing.nodes('mapreduce-master').map(({ address }) => address);
  }

  private listed(state: ClientProgress): ListedJob {
    return { ...this.job(state.jobId), program: state.program, output: state.output, latest: progressOf(state) };
  }

  private job(id: string): Job {
    const { client } = this;
    async function* progress({ signal }: Pick<CallOptions, 'signal'> = {}): AsyncGenerator<JobProgress> {
      for await (const state of client.watch(id, signal)) yield progressOf(state);
    }
    return {
      id,
      progress,
      done: (options = {}) => stoppable(options, 'unavailable', (signal) => lastOf(progress({ signal }))),
      cancel: (options = {}) =>
        stoppable(
          options,
          'outcome-unknown',
          async (signal) => (await client.cancel(id, signal)).state === 'cancelled',
        ),
      retry: (options = {}) =>
        stoppable(options, 'outcome-unknown', async (signal) => this.job((await client.retry(id, signal)).jobId)),
      logs: ({ signal } = {}) => client.logs(id, signal),
      skipped: (options = {}) => bounded(options, 'unavailable', () => client.skipped(id)),
    };
  }
}

/**
 * Runs a call with the timeout and abort signal of `options`, as `bounded` does. Also cancels the call on timeout or abort, so that an
 * abandoned call cannot start a job seconds later.
 */
function stoppable<T>(
  options: CallOptions,
  kind: 'unavailable' | 'outcome-unknown',
  call: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const end = new AbortController();
  return bounded(options, kind, () => call(end.signal)).finally(() => end.abort());
}

function progressOf(job: ClientProgress): JobProgress {
  const { state, progress, reason, counters, remainingMs, skipped, badRecord, lastFault } = job;
  const percent = state === 'succeeded' ? 100 : Math.min(99, Math.floor(progress * 100));
  return { state, percent, reason, counters, remainingMs, skipped, badRecord, lastFault };
}
