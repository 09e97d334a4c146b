import { mkdirSync, mkdtempSync, readdirSync, writeFileSync, readFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { filesOf } from '@synod/files';
import { type Guard, openGuard } from '@synod/access';
import { type mapreduceV1, messageCodec } from '@synod/messages';
import { checkUnfenced, type Coordination, jobKeys, prefixRange } from '@synod/metadata';
import { ManualTime, MemoryCoordination } from '@synod/metadata/testing';
import type { CallContext } from '@synod/rpc';
import { silentLog, SynodError, systemRandom } from '@synod/runtime';
import { SpanTracer, StepBook } from '@synod/tracing';
import { clientService, type ClientServiceParts } from '../clients/client-service';
import { JobFolders } from '../files/job-folders';
import { Election } from '../leadership/election';
import { Master } from '../master';
import type { JobStore } from '../store/job-store';
import { either, pause } from '../waiting';
import { WorkerSessions } from '../workers/worker-sessions';
import { ScriptedWorker } from './scripted-worker';

const SPEC = messageCodec('synod.mapreduce.v1.JobSpec');
export const SECOND_US = 1_000_000;

/** Encodes and decodes a job spec, which gives the form in which the master receives the spec. */
export const wireSpec = (spec: mapreduceV1.JobSpec) => SPEC.decode(SPEC.encode(spec));
export const callerNamed = (commonName?: string): CallContext => {
  const ending = new AbortController();
  return {
    commonName,
    peer: '127.0.0.1:1',
    metadata: (_: string) => undefined,
    remainingMs: Infinity,
    signal: ending.signal,
    abort: (reason?: Error) => ending.abort(reason),
  } as CallContext;
};

/** Masters and scripted workers in one process, with manual time. The folder `in` holds three files of 8 bytes. */
export class MasterBench {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'synod-master-'));
  readonly time = new ManualTime();
  readonly coordination = new MemoryCoordination();
  readonly masters = new Map<string, BenchMaster>();
  readonly workers: ScriptedWorker[] = [];
  /** Network link between the masters. Aborting the controller cuts the link permanently. */
  readonly link = new AbortController();
  /** Whether a connect over the cut link hangs, as when packets are dropped. Otherwise it fails at once. */
  connectsHang = false;
  readonly holds = new Set<{ ts: bigint }>();
  guard: Guard = openGuard;
  /** Value of `--code-from-users` for the masters that are added from now on. */
  codeFromUsers = true;
  /** Value of `--scratch` for the masters that are added from now on. */
  scratch: string | undefined = this.at('scratch');
  readonly store: JobStore = {
    checkNamespace: (name) => checkUnfenced(this.coordination, name),
    checkInput: () => Promise.resolve(),
    checkOutput: () => Promise.resolve(),
    checkEmpty: () => Promise.resolve(),
    checkResults: () => Promise.resolve(),
    removeOldRows: () => Promise.resolve(),
    openSnapshot: () => Promise.resolve(42n),
    hold: (ts) => {
      const hold = { ts, release: () => void this.holds.delete(hold) };
      this.holds.add(hold);
      return hold;
    },
    split: ({ readTs }) => Promise.resolve([{ split: { store: { readTs: String(readTs) } }, bytes: 1 }]),
    supports: () => Promise.resolve(true),
    sample: () => Promise.resolve([]),
    openOutput: () => Promise.resolve(),
    closeOutput: () => Promise.resolve(),
  };

  constructor() {
    mkdirSync(this.at('in'));
    for (const name of ['a', 'b', 'c']) writeFileSync(this.at(`in/${name}`), `${name} words\n`);
  }

  at(name: string): string {
    return path.resolve(this.folder, name);
  }

  list(name = '.'): string[] {
    return readdirSync(this.at(name)).sort();
  }

  async journalKeys(): Promise<string[]> {
    await this.time.settle();
    const { key: prefix, rangeEnd } = prefixRange(jobKeys.journal);
    return (await this.coordination.range(prefix, rangeEnd)).entries.map(({ key }) =>
      key.subarray(prefix.length).toString(),
    );
  }

  /** Writes the entries of a frozen journal into the coordination service. */
  async loadJournal(name: string): Promise<void> {
    const sample = readFileSync(path.join(__dirname, '../../testdata', name), 'utf8');
    const success = sample
      .replaceAll('/origin', this.folder)
      .trim()
      .split('\n')
      .map((line) => {
        const [key, value] = JSON.parse(line) as [string, string];
        const stored = Buffer.concat([jobKeys.journal, Buffer.from(key)]);
        return { kind: 'put', key: stored, value: Buffer.from(`=${value}`) } as const;
      });
    await this.coordination.transaction({ compare: [], success, failure: [] });
  }

  async addMaster(name: string): Promise<BenchMaster> {
    const master = new BenchMaster(this, name);
    this.masters.set(name, master);
    for (const worker of this.workers) worker.connect(master.sessions);
    await this.time.settle();
    return master;
  }

  async addWorker(name: string, slots?: number): Promise<ScriptedWorker> {
    const worker = new ScriptedWorker(name, this.time, slots);
    this.workers.push(worker);
    for (const { sessions } of this.masters.values()) worker.connect(sessions);
    await this.time.settle();
    return worker;
  }

  /** Runs pending work, including file I/O, until a condition holds. Does not advance the clock. */
  async until(condition: () => boolean): Promise<void> {
    while (!condition()) {
      if (this.masters.size === 0) throw new Error(`never: ${condition.toString()}`);
      await this.time.settle();
    }
  }

  /** Runs pending work until a call has its answer. Does not advance the clock. */
  async answer<T>(call: T | Promise<T>): Promise<T> {
    let settled = false;
    void Promise.allSettled([call]).then(() => (settled = true));
    await this.until(() => settled);
    await this.time.settle();
    return call;
  }

  async close(): Promise<void> {
    for (const { election } of this.masters.values()) await election.stop();
    this.masters.clear();
    // A file operation of a stopped master may still be in the thread pool, and add an entry to the folder.
    await rm(this.folder, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** One master in the test fixture. The master's name also serves as its address and as the id of its data folder. */
export class BenchMaster {
  readonly master: Master;
  readonly sessions: WorkerSessions;
  readonly election: Election;
  readonly tracer: SpanTracer;
  readonly service: Required<ReturnType<typeof clientService>>;
  /** Whether this master can reach the coordination store. If false, every call fails. */
  connected = true;
  /** Whether watch events reach this master. Set it to false to keep the master from learning of a takeover. */
  watching = true;
  /** Whether other masters can open a stream to this master. */
  acceptsConnections = true;
  /** Node ids of the workers that this master's registry shows with a release that is too old. */
  readonly olderWorkers = new Set<string>();

  constructor(
    readonly bench: MasterBench,
    name: string,
  ) {
    const { time, guard, store, workers } = bench;
    const fault = (error: unknown): never => {
      throw error;
    };
    const system = { clock: time, timers: time, random: systemRandom, log: silentLog };
    this.tracer = new SpanTracer(new StepBook(system));
    const ports = { ...system, tracer: this.tracer, fault };
    const refusesConnections = (address: string) =>
      Promise.resolve(workers.some(({ nodeId, dead }) => nodeId === address && dead));
    const runsOlderRelease = (nodeId: string): boolean => this.olderWorkers.has(nodeId);
    this.sessions = new WorkerSessions({ ...ports, sessionTimeoutMs: 5_000, refusesConnections, runsOlderRelease });
    const parts = {
      ...ports,
      guard,
      store,
      sessions: this.sessions,
      fileSystem: filesOf({}),
      folders: new JobFolders([bench.folder, '/proc'], undefined, bench.scratch),
    };
    this.master = new Master(parts);
    const call = (address: string, method: { path: string }, request: never) =>
      bench.masters
        .get(address)
        ?.service[path.basename(method.path) as keyof typeof this.service](request, callerNamed());
    const channels = { callUnary: call, callServerStream: call } as unknown as ClientServiceParts['channels'];
    this.service = clientService({
      ...parts,
      codeFromUsers: bench.codeFromUsers,
      master: this.master,
      nodeId: name,
      address: () => name,
      channels,
    }) as typeof this.service;
    const network = { coordination: this.coordination(), followLeader: this.followLeader.bind(this) };
    this.election = new Election(
      { ...ports, ...network },
      { nodeId: name, incarnation: name, address: name },
      this.master,
    );
  }

  get epoch(): number | undefined {
    return this.master.leader?.term.epoch;
  }

  /** Stops the master without giving up its lease, and without writing its pending journal entries. */
  async kill(): Promise<void> {
    this.connected = false;
    await this.election.stop();
    await this.bench.time.settle();
  }

  /** Submits a job with three maps and two reduces, unless `change` says otherwise. */
  async submit(change: mapreduceV1.JobSpec = {}, requestId = '', user?: string): Promise<string> {
    const { bench } = this;
    const spec = wireSpec({
      ...(!change.user && { builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT' }),
      ...(!change.store && { files: { glob: bench.at('in') } }),
      ...(!change.storeOutput && { output: bench.at('out') }),
      ...{ reducers: 2, splitBytes: 8 },
      ...change,
    });
    return (
      (await bench.answer(this.service.SubmitJob({ requestId, spec, fingerprint: '' }, callerNamed(user)))).jobId ?? ''
    );
  }

  async job(jobId: string, user?: string) {
    return (
      await this.service.GetJob({ jobId, withTasks: false, withSkipped: false, withTimeline: false }, callerNamed(user))
    ).job;
  }

  async cancel(jobId: string, user?: string) {
    return (await this.bench.answer(this.service.CancelJob({ jobId }, callerNamed(user)))).job;
  }

  watch(jobId: string, user?: string) {
    return this.service.WatchJob({ jobId }, callerNamed(user))[Symbol.asyncIterator]();
  }

  /** Calls `work` again and again until a job has ended. */
  async runToEnd(jobId: string, work: () => void = () => undefined): Promise<void> {
    await this.bench.until(() => {
      work();
      const { state, pipelines } = this.master.leader ?? {};
      return (state?.view(jobId) ?? pipelines?.state.view(jobId))?.outcome !== undefined;
    });
  }

  private async *followLeader(address: string, signal: AbortSignal) {
    const { masters, link } = this.bench;
    if (link.signal.aborted && this.bench.connectsHang) await pause(this.bench.time, Infinity, signal);
    const other = masters.get(address);
    const leader = other?.acceptsConnections === true ? other.master.leader : undefined;
    if (leader === undefined || link.signal.aborted) throw new SynodError('unavailable', 'no connection');
    yield* leader.announcements(either(link.signal, signal).signal);
  }

  private coordination(): Coordination {
    const reach = (): Coordination => {
      if (!this.connected) throw new SynodError('unavailable', 'no connection');
      return this.bench.coordination;
    };
    return {
      range: async (...request) => reach().range(...request),
      transaction: async (request) => reach().transaction(request),
      grantLease: async (seconds) => reach().grantLease(seconds),
      keepLeaseAlive: async (lease) => reach().keepLeaseAlive(lease),
      revokeLease: async (lease) => reach().revokeLease(lease),
      watch: (range, handler) =>
        reach().watch(range, { ...handler, events: (...news) => void (this.watching && handler.events(...news)) }),
    };
  }
}
