import { existsSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type mapreduceV1, messageCodec } from '@synod/messages';
import { ManualTime } from '@synod/metadata/testing';
import { type ConnectionHandler, silentLog, systemRandom, type Transport } from '@synod/runtime';
import { JobFiles } from './jobs/job-files';
import { INLINE_LIMITS, MapOutputs } from './map-outputs';
import { LINGER_US, MasterLinks } from './masters/master-links';
import type { MasterMessage, WorkerMessage } from './masters/session-protocol';
import type { Assignment, AttemptEnd } from './pool/assignment';
import { Worker } from './worker';

const [A, B, C] = ['j-m00000.1.1', 'j-m00001.1.2', 'j-m00002.1.3'] as const;
const REDIAL_US = 250_000;

/** Test double of the master's side of one stream. */
class Stream {
  readonly received: WorkerMessage[] = [];
  full = false;

  constructor(readonly handler: ConnectionHandler<MasterMessage>) {}

  get reports(): mapreduceV1.AttemptReport[] {
    return this.received.flatMap(({ report }) => report ?? []);
  }

  async send(...messages: mapreduceV1.MasterMessage[]): Promise<void> {
    const codec = messageCodec('synod.mapreduce.v1.WorkerSessionResponse');
    for (const message of codec.decode(codec.encode({ messages })).messages) this.handler.receive(message);
    await time.settle();
  }

  /** Welcomes the worker, and returns its registration. */
  async lead(epoch: number): Promise<WorkerMessage['register']> {
    await this.send({ welcome: { epoch, heartbeatMs: 500, sessionTimeoutMs: 5_000 } });
    return this.received.at(-1)?.register;
  }
}

let folder: string;
let time: ManualTime;
let outputs: MapOutputs;
let masters: string[];
let streams: Map<string, Stream>;
let started: Map<string, Assignment & { end: (end: AttemptEnd) => void }>;
const fetchBundle = jest.fn(async () => Buffer.from('code'));
const pool = {
  run: (assignment: Assignment) =>
    new Promise<AttemptEnd>((end) => started.set(assignment.order.attempt, { ...assignment, end })),
  progress: () => [...started.keys()].map((attempt) => ({ attempt, records: 1, fraction: 0.5 })),
  queued: 0,
  stop: jest.fn(),
  recall: (attempt: string) => started.get(attempt)?.end({ kind: 'stopped' }),
  release: jest.fn(),
};
const stream = (master = 'm1'): Stream => streams.get(master) as Stream;
const runMap = (attempt: string): mapreduceV1.MasterMessage => ({
  runMap: { attempt, files: {}, program: { jobId: 'j', partitions: 2, bundleSha256: Buffer.from('hash') } },
});

beforeEach(async () => {
  jest.clearAllMocks();
  pool.queued = 0;
  folder = mkdtempSync(path.join(tmpdir(), 'synod-worker-'));
  time = new ManualTime();
  outputs = new MapOutputs();
  masters = ['m1', 'm2'];
  streams = new Map();
  started = new Map();
  const transport: Transport = {
    serve: () => undefined,
    connect(_, master, handler) {
      const opened = new Stream(handler as ConnectionHandler<unknown>);
      streams.set(master, opened);
      return {
        send: (message) => !opened.full && opened.received.push(message as WorkerMessage) > 0,
        close: () => undefined,
      };
    },
  };
  const ports = { clock: time, timers: time, log: silentLog, random: systemRandom, transport };
  const parts = { ...ports, pool, outputs, fetchBundle, files: new JobFiles(folder, silentLog) };
  const worker = new Worker(parts, { nodeId: 'w1', incarnation: 'x', address: 'w1:1', slots: 1 });
  const directory = { masters: () => masters, onChange: () => () => undefined };
  new MasterLinks({ ...ports, directory }, 'w1', (session, message) => worker.receive(session, message)).start();
  await stream().lead(1);
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

async function finish(attempt: string): Promise<void> {
  const { order, end } = started.get(attempt) ?? {};
  if (order?.output.kind === 'shuffle') writeFileSync(order.output.runFile, 'run');
  end?.({ kind: 'finished', counters: {}, skipped: [], run: { offsets: [0, 1, 3], digest: 'd' } });
  await time.settle();
}

async function removal(file: string): Promise<void> {
  while (existsSync(path.join(folder, file))) await time.settle();
}

describe('a worker', () => {
  it('greets every master, and reports only to the leader', async () => {
    await stream().send(runMap(A));
    await time.advance(500_000);
    expect(stream().received.at(-1)).toMatchObject({ heartbeat: { progress: [{ attempt: A, fraction: 0.5 }] } });
    await finish(A);
    expect(stream().reports).toMatchObject([{ attempt: A, finished: { outputBytes: [1, 2], digest: 'd' } }]);
    expect(stream('m2').received).toEqual([{ hello: { nodeId: 'w1', protocol: 2 } }]);
  });

  it('sends few heartbeats while it holds no work, and many while it does', async () => {
    const heartbeatsIn = async (us: number): Promise<number> => {
      const before = stream().received.length;
      await time.advance(us);
      return stream()
        .received.slice(before)
        .filter(({ heartbeat }) => heartbeat).length;
    };
    await time.advance(2_000_000);
    expect(await heartbeatsIn(10_000_000)).toBe(5);
    await stream().send(runMap(A));
    expect(await heartbeatsIn(10_000_000)).toBe(20);
  });

  it.each([
    ['breaks', () => stream().handler.closed('reset')],
    ['is full', () => void (stream().full = true)],
  ])('registers its attempts, outputs and unacknowledged reports after the stream %s', async (_, fault) => {
    await stream().send(runMap(A), runMap(B), runMap(C));
    await finish(A);
    await stream().send({ acknowledge: { attempt: A } });
    fault();
    await finish(B);
    await time.advance(REDIAL_US);
    expect(await stream().lead(1)).toMatchObject({ running: [C], outputs: [A, B], reports: [{ attempt: B }] });
    expect(fetchBundle).toHaveBeenCalledTimes(1);
  });

  it('delays reports briefly, and only while attempts wait in its queue', async () => {
    await stream().send(runMap(A), runMap(B), runMap(C));
    pool.queued = 1;
    await finish(A);
    await time.advance(LINGER_US);
    await finish(B);
    expect(stream().reports.map(({ attempt }) => attempt)).toEqual([A]);
    pool.queued = 0;
    await finish(C);
    expect(stream().reports.map(({ attempt }) => attempt)).toEqual([A, B, C]);
  });

  it('ignores a deposed master, also on a new stream', async () => {
    await stream().send(runMap(A));
    expect(await stream('m2').lead(2)).toMatchObject({ running: [A] });
    await stream().send({ forgetJob: { jobId: 'j' } }, runMap(B));
    stream().handler.closed('reset');
    await time.advance(REDIAL_US);
    expect(await stream().lead(1)).toBeUndefined();
    await finish(A);
    expect([...started.keys()]).toEqual([A]);
    expect(stream('m2').reports).toMatchObject([{ attempt: A }]);
  });

  it('stops dialing a master that has left the directory', async () => {
    const last = stream();
    masters = ['m2'];
    last.handler.closed('reset');
    await time.advance(REDIAL_US);
    expect(stream()).toBe(last);
  });

  it('reports an attempt that the pool gives back after a recall', async () => {
    await stream().send(runMap(A));
    await stream().send({ recall: { attempt: A } });
    expect(stream().reports).toMatchObject([{ attempt: A, stopped: true }]);
    expect(pool.stop).not.toHaveBeenCalled();
  });

  it('ends each attempt with one report, whenever the order to stop arrives', async () => {
    await stream().send(runMap(A), { stop: { attempt: A } }, runMap(B), runMap(C));
    await finish(C);
    await stream().send({ stop: { attempt: B } }, { stop: { attempt: C } });
    await finish(B);
    expect(stream().reports).toMatchObject([
      { attempt: A, stopped: true },
      { attempt: C, finished: {} },
      { attempt: B, stopped: true },
    ]);
    expect([...started.keys()]).toEqual([B, C]);
    expect(pool.stop).toHaveBeenCalledWith(B);
    expect(outputs.size).toBe(1);
    await removal(`j/${B}.run`);
  });

  it('reports a failed download or write as a fault of the machine, and recovers', async () => {
    fetchBundle.mockRejectedValueOnce(new Error('no leader'));
    await stream().send(runMap(A));
    const partial = path.join(folder, 'j/program.cjs.part');
    // Every write to /dev/full fails with ENOSPC.
    const [target, code] = existsSync('/dev/full') ? ['/dev/full', 'ENOSPC'] : [folder, 'EISDIR'];
    symlinkSync(target, partial);
    await stream().send(runMap(B));
    rmSync(partial);
    await stream().send(runMap(C));
    expect(stream().reports.map(({ machineFault }) => machineFault?.reason)).toEqual([
      expect.stringContaining('no leader'),
      expect.stringContaining(code),
    ]);
    expect([...started.keys()]).toEqual([C]);
  });

  it('tells a reduce attempt where the local map outputs are', async () => {
    await stream().send(runMap(A));
    await finish(A);
    const [attempt, sources] = ['j-r00000.1.4', [{ attempts: [A] }, { attempts: [B] }]];
    await stream().send({ runReduce: { ...runMap(attempt).runMap, partition: 1, partitionEnd: 2, sources } });
    expect(started.get(attempt)?.order).toMatchObject({
      sources: [{ held: [{ start: 1, end: 3 }] }, { held: [undefined] }],
    });
  });

  it('keeps small map outputs in memory, up to a total size', async () => {
    await stream().send(runMap(A));
    const inline = Buffer.alloc(INLINE_LIMITS.totalBytes, 'abc').toString('base64');
    started
      .get(A)
      ?.end({ kind: 'finished', counters: {}, skipped: [], run: { offsets: [0, 1, 3], digest: '', inline } });
    await time.settle();
    expect(outputs.locate(A, { start: 1, end: 2 })).toEqual(Buffer.from('bc'));
    await stream().send(runMap(B));
    await stream().send({ discard: { attempt: A } }, runMap(C));
    expect(started.get(B)?.order.output).toMatchObject({ inlineBytes: 0 });
    expect(started.get(C)?.order.output).toMatchObject({ inlineBytes: INLINE_LIMITS.outputBytes });
  });

  it('keeps only the logs of an ended job', async () => {
    await stream().send(runMap(A), runMap(B));
    started.get(A)?.print('hello\n');
    for (const attempt of [A, B]) await finish(attempt);
    await stream().send({ discard: { attempt: A } });
    await removal(`j/${A}.run`);
    await stream().send({ forgetJob: { jobId: 'j' } }, { readLogs: { request: 7, jobId: 'j' } });
    expect(stream().received.at(-1)).toMatchObject({
      logs: { request: 7, logs: [{ attempt: A, nodeId: 'w1', text: 'hello\n' }] },
    });
    await removal('j');
    expect([outputs.size, readdirSync(folder), pool.release.mock.calls]).toEqual([0, [], [['j']]]);
    expect(await stream('m2').lead(2)).toMatchObject({ jobs: [], outputs: [], reports: [] });
  });
});
