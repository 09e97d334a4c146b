import path from 'node:path';
import {
  bundleProgram,
  type JobProgress as ClientProgress,
  type JobRequest,
  lastOf,
  MapReduceClient,
  type SynodClient,
} from '@synod/client';
import type { EtcdCoordination } from '@synod/metadata';
import { channelTls, GrpcChannels, type TlsFiles, TlsMaterial } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import type { Job, JobOptions, JobProgress, Jobs, JobState, ListedJob } from './api/jobs';
import type { CallOptions } from './api/options';
import { bounded } from './bounded';

/** Implements `Synod.jobs`. */
export class ClusterJobs implements Jobs {
  private readonly material: TlsMaterial | undefined;
  private readonly channels: GrpcChannels;
  private readonly client: MapReduceClient;

  constructor(
    private readonly synod: SynodClient<EtcdCoordination>,
    tls: TlsFiles | undefined,
  ) {
    this.material = tls?.cluster === undefined ? undefined : new TlsMaterial(tls, silentLog);
    this.channels = new GrpcChannels({}, channelTls(this.material));
    this.client = new MapReduceClient(this.channels, () => this.masters(), this.material && synod.coordination);
  }

  async run(program: string, { input, output, reducers, ...options }: JobOptions): Promise<Job> {
    const builtIn = program === 'wordcount' || program === 'index';
    const request: JobRequest = {
      program: builtIn ? program : await bundleProgram(program),
      input: input.startsWith('store:') ? input : path.resolve(input),
      output: path.resolve(output),
      ...(reducers === undefined ? {} : { reducers }),
    };
    return bounded(options, 'outcome-unknown', async () => {
      await this.synod.routing.ready();
      const { master, jobId } = await this.client.submit(request);
      return this.job(master, jobId);
    });
  }

  list(options: CallOptions = {}): Promise<readonly ListedJob[]> {
    return bounded(options, 'unavailable', async () => {
      await this.synod.routing.ready();
      const jobsOf = async (master: string): Promise<ListedJob[]> =>
        (await this.client.list(master)).map((state) => ({
          ...this.job(master, state.jobId),
          program: state.program,
          output: state.output,
          latest: progressOf(state),
        }));
      return (await Promise.all(this.masters().map(jobsOf))).flat();
    });
  }

  close(): void {
    this.channels.close();
    this.material?.close();
  }

  private masters(): string[] {
    return this.synod.routing.nodes('mapreduce-master').map(({ address }) => address);
  }

  private job(master: string, id: string): Job {
    const { client } = this;
    async function* progress({ signal }: Pick<CallOptions, 'signal'> = {}): AsyncGenerator<JobProgress> {
      for await (const state of client.watch(master, id, signal)) yield progressOf(state);
    }
    return {
      id,
      progress,
      done: async (options = {}) => {
        const end = new AbortController();
        try {
          return await bounded(options, 'unavailable', () => lastOf(progress({ signal: end.signal })));
        } finally {
          end.abort(); // After the time limit, nobody needs the stream.
        }
      },
      cancel: (options = {}) =>
        bounded(options, 'outcome-unknown', async () => (await client.cancel(master, id)).state === 'cancelled'),
    };
  }
}

/** Progress of a job at the start of each phase, in percent. */
const BEGINS: Readonly<Record<JobState, number>> = {
  planning: 0,
  mapping: 1,
  reducing: 50,
  committing: 99,
  succeeded: 100,
  failed: 0,
  cancelled: 0,
};

function progressOf({ state, reason, counters, maps, reduces }: ClientProgress): JobProgress {
  const tasks = state === 'mapping' ? maps : state === 'reducing' ? reduces : undefined;
  const share = tasks === undefined || tasks.total === 0 ? 0 : tasks.completed / tasks.total;
  return { state, percent: Math.floor(BEGINS[state] + share * 49), reason, counters };
}
