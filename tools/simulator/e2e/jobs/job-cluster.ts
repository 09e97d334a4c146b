import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type PreparedProgram, prepareProgram } from '@synod/engine';
import { eventually } from '@synod/harness';
import type { ClusterShape } from '@synod/launcher';
import { jobRowKey, type mapreduceV1, serviceDefinition } from '@synod/messages';
import { GrpcChannels, proveOwner } from '@synod/rpc';
import { type CalledMethod, mayResend, SynodError } from '@synod/runtime';
import { type Client, openClient } from '@synod/sdk';
import { ProcessCluster } from '../process-cluster';
import { Machines } from './machines';
import { FANOUT, type PROGRAMS, RECORDS } from './programs';

export type ProgramName = keyof typeof PROGRAMS;
export type Output = 'folder' | 'store';
type Job = mapreduceV1.Job__Output;

const JOBS = serviceDefinition('synod.mapreduce.v1.MapReduce');
const NUMBERS = Array.from({ length: RECORDS }, (_, number) => String(number));
const INPUT_BYTES = NUMBERS.reduce((sum, number) => sum + `in/${number}`.length + number.length, 0);
/** Expected output of each job in `PROGRAMS`, as a sequential run produces it. The keys omit their random suffixes. */
const EXPECTED = NUMBERS.flatMap((number) =>
  Array.from({ length: FANOUT }, (_, index) => `${number}.${index}\t1`),
).sort();

/** Whole cluster of real processes that runs one job at a time over a fixed input in the store. */
export class JobCluster {
  private readonly folder = mkdtempSync(path.join(tmpdir(), 'synod-jobs-'));
  /** Folder for the signal files through which a job and its test communicate. */
  readonly signals = path.join(this.folder, 'signals');
  private readonly outputs = path.join(this.folder, 'outputs');
  private readonly channels = new GrpcChannels();
  private readonly programs = new Map<ProgramName, PreparedProgram>();
  /** Number of failed calls. The next call after a failure goes to the other master. */
  private failures = 0;

  private constructor(
    readonly processes: ProcessCluster,
    readonly machines: Machines,
    readonly client: Client,
  ) {}

  static async start(counts: Partial<ClusterShape> = {}): Promise<JobCluster> {
    const machines = new Machines();
    const shape = { 'mapreduce-master': 2, 'mapreduce-worker': 2, ...counts };
    const processes = await ProcessCluster.plan(shape, machines.environment);
    await machines.connect(processes.plan);
    await processes.heal();
    const client = await openClient({ endpoints: processes.endpoints });
    await Promise.all(NUMBERS.map((number) => client.kv.put(`in/${number}`, number)));
    return new JobCluster(processes, machines, client);
  }

  /** Ends all faults. */
  async heal(): Promise<void> {
    this.machines.repair();
    await this.processes.heal();
  }

  /** Removes the state that the previous test left behind. */
  async reset(): Promise<void> {
    await this.heal();
    for (const { jobId, state } of (await this.ask(JOBS.ListJobs, {})).jobs)
      if (!hasEnded({ state })) await this.cancel(jobId);
    for (const folder of [this.signals, this.outputs]) {
      rmSync(folder, { recursive: true, force: true });
      mkdirSync(folder);
    }
  }

  /** Submits a job, and returns its id. */
  async submit(
    program: ProgramName | 'WORDCOUNT' | 'INDEX',
    output: Output,
    { maps = 8, reducers = 2 }: { maps?: number | undefined; reducers?: number } = {},
  ): Promise<string> {
    const requestId = randomUUID();
    const spec: mapreduceV1.JobSpec = {
      ...(program === 'WORDCOUNT' || program === 'INDEX'
        ? { builtIn: `BUILT_IN_PROGRAM_${program}` as const }
        : await this.bundled(program)),
      ...(output === 'store'
        ? { storeOutput: { prefix: Buffer.from(`${requestId}/`) } }
        : { output: path.join(this.outputs, 'out') }),
      store: { prefix: Buffer.from('in/') },
      splitBytes: Math.ceil(INPUT_BYTES / maps),
      reducers,
    };
    return (await this.ask(JOBS.SubmitJob, { requestId, spec })).jobId;
  }

  async cancel(jobId: string): Promise<void> {
    await this.ask(JOBS.CancelJob, { jobId });
  }

  /** Waits until the state of a job meets a condition, and returns the state. */
  until(jobId: string, holds: (job: Job) => boolean = hasEnded): Promise<Job> {
    return eventually(`a state of job ${jobId}`, async () => {
      const { job } = await this.ask(JOBS.GetJob, { jobId });
      if (job !== null && hasEnded(job) && !holds(job)) throw new Error(`the job ended early: ${JSON.stringify(job)}`);
      return job !== null && holds(job) && job;
    });
  }

  /** Waits until an executor has paused in `waitAtGate`. Returns the process ids of the executor and its worker. */
  async atGate(): Promise<{ executor: number; worker: number }> {
    const waiting = (): string | undefined => readdirSync(this.signals).find((name) => name.startsWith('waiting'));
    const [, executor, worker] = (await eventually('a call at the gate', waiting)).split('.');
    return { executor: Number(executor), worker: Number(worker) };
  }

  /** Resumes the paused task, and waits until the shuffle is in progress. Slows the links between the workers to prolong the shuffle. */
  async inShuffle(jobId: string): Promise<void> {
    await this.until(jobId, ({ workers }) => workers.filter((each) => each.unfetchedMapOutputs > 0).length === 2);
    const links = this.machines.links('mapreduce-worker', 'mapreduce-worker');
    for (const link of links) {
      link.state = 'slow';
      link.deliveredBytes = 0;
    }
    this.openGate();
    await eventually('the shuffle', () => links.some(({ deliveredBytes }) => deliveredBytes > 50_000));
  }

  openGate(): void {
    writeFileSync(path.join(this.signals, 'open'), '');
  }

  /** Returns the results of a job as sorted lines. Removes the random suffix from each key. */
  async results({ output }: Job): Promise<string[]> {
    let text = '';
    if (path.isAbsolute(output)) {
      for (const name of readdirSync(output))
        if (name.startsWith('part')) text += readFileSync(path.join(output, name), 'utf8');
    } else {
      const prefix = output.slice('store:'.length);
      for await (const { key, value } of this.client.kv.entries({ prefix }))
        text += `${key.slice(prefix.length)}\t${value}\n`;
    }
    return text.replace(/#.*\t/g, '\t').split('\n').slice(0, -1).sort();
  }

  /** Checks that a job from `PROGRAMS` produced the same output and counters as a sequential run. */
  async expectExact(job: Job): Promise<void> {
    expect(job).toMatchObject({
      state: 'JOB_STATE_SUCCEEDED',
      reason: '',
      maps: { failures: 0 },
      reduces: { failures: 0 },
    });
    expect(job.counters).toMatchObject({
      'map-input-records': `${RECORDS}`,
      fanned: `${RECORDS}`,
      'output-lines': `${EXPECTED.length}`,
    });
    const results = await this.results(job);
    expect(results.length).toBe(EXPECTED.length);
    expect(results.find((line, at) => line !== EXPECTED[at])).toBeUndefined();
  }

  /** Checks that a finished job has left no temporary files or rows, and that no node has crashed. */
  async expectClean(jobId: string): Promise<void> {
    await eventually('the workers to remove their files', () => this.jobFolders(jobId).length === 0);
    expect(await this.client.stored.kv.entries({ prefix: jobRowKey(jobId) }).toArray()).toEqual([]);
    expect(readdirSync(this.outputs).filter((name) => name !== 'out')).toEqual([]);
    expect(this.processes.crashes.splice(0)).toEqual([]);
  }

  /** Returns the folders in which workers keep the program and the map outputs of a job. */
  jobFolders(jobId: string): string[] {
    return this.processes
      .all('mapreduce-worker')
      .map(({ dataDir }) => path.join(dataDir, 'scratch', jobId))
      .filter((folder) => existsSync(folder));
  }

  async remove(): Promise<void> {
    await this.client.close();
    this.channels.close();
    await this.processes.remove();
    this.machines.remove();
    rmSync(this.folder, { recursive: true });
  }

  private async bundled(name: ProgramName): Promise<mapreduceV1.JobSpec> {
    const file = path.join(this.folder, `${name}.ts`);
    writeFileSync(
      file,
      `import { defineJob } from 'synod/jobs';
       import { PROGRAMS } from ${JSON.stringify(path.join(__dirname, 'programs'))};
       export default defineJob(PROGRAMS.${name}(${JSON.stringify(this.signals)}));`,
    );
    const program = this.programs.get(name) ?? (await prepareProgram(file));
    this.programs.set(name, program);
    return { user: { name, bundle: program.bundle }, settings: JSON.stringify(program.settings) };
  }

  /** Calls the masters in turn until a master answers. */
  private ask<Request, Response extends object>(
    method: CalledMethod<Request, Response>,
    request: NoInfer<Request>,
  ): Promise<Response> {
    return eventually('the answer of a master', async () => {
      const masters = this.processes.all('mapreduce-master');
      const { address } = masters[this.failures % masters.length]!;
      const metadata = proveOwner(address, method, request);
      try {
        return await this.channels.callUnary(address, method, request, { deadlineMs: 3_000, metadata });
      } catch (error) {
        if (!(error instanceof SynodError) || !mayResend(error, { idempotent: true })) throw error;
        this.failures++;
        return undefined;
      }
    });
  }
}

function hasEnded({ state }: Pick<Job, 'state'>): boolean {
  return /SUCCEEDED|FAILED|CANCELLED/.test(state);
}
