import { readdirSync, statSync } from 'node:fs';
import { defineJob } from '../api/define-job';
import type { Emit, JobDefinition, JobRecord } from '../api/job';
import type { Checkpoint, StoreSink } from '../attempt/result-sink';
import { inTemporaryFolder } from '../local/local-tasks';
import { runLocal } from '../local/run-local';
import { runJob } from '../testing/local-engine';
import { PairSpool } from './pair-spool';

/** Test double of one task's output in a store whose transactions hold few pairs. Records every write. */
class SmallStore {
  readonly written: string[] = [];
  checkpoint: Checkpoint | undefined;

  constructor(private readonly pairsMax = 4) {}

  /** @param crashAt number of the save after which the attempt dies */
  open(crashAt = Infinity): StoreSink {
    const { pairsMax } = this;
    const held: string[] = [];
    const save = async (checkpoint: Checkpoint): Promise<void> => {
      expect(held.length).toBeLessThanOrEqual(pairsMax);
      expect(checkpoint.cursor.length).toBeLessThan(2 ** 20);
      this.written.push(...held.splice(0));
      this.checkpoint = JSON.parse(JSON.stringify(checkpoint)) as Checkpoint;
      if (--crashAt === 0) throw new Error('crash');
    };
    return {
      resumed: this.checkpoint,
      format: 'store',
      callPairsMax: pairsMax / 2,
      get due() {
        return held.length >= pairsMax / 2;
      },
      get isFull() {
        return held.length >= pairsMax;
      },
      identityOf: (key) => key,
      add: (key, value) => void held.push(`${key.toString()}=${value.toString('utf8', 0, 20)}`),
      save,
      finish: save,
      refusal: () => undefined,
      close: async () => {},
    };
  }

  run(job: JobDefinition, text: string, crashAt?: number) {
    return runJob(defineJob(job), { f: text }, { openSink: () => this.open(crashAt) });
  }
}

const range = (length: number): number[] => Array.from({ length }, (_, at) => at);
const pass = ({ value, emit }: JobRecord): void => emit(value, 1);

/** Returns a job for each kind of function. A line such as `b9` makes one call emit 9 results. */
function jobsThat(emitOne: (emit: Emit, line: string, at: number) => void): Record<string, JobDefinition> {
  const expand = (line: string, { emit, count }: Pick<JobRecord, 'emit' | 'count'>): void => {
    count('calls');
    for (const at of range(Number(line.slice(1)))) emitOne(emit, line, at);
  };
  const linesOf = (bytes: Uint8Array): string[] => Buffer.from(bytes).toString().trim().split('\n');
  return {
    map: { map: (record) => expand(record.value, record) },
    'async map': { map: async (record) => expand(await Promise.resolve(record.value), record), concurrency: 3 },
    mapBatch: { mapBatch: (batch) => linesOf(batch.bytes).forEach((line) => expand(line, batch)) },
    reduce: { map: pass, reduce: (key, _values, emit, count) => expand(key, { emit, count }) },
  };
}

const plain = jobsThat((emit, line, at) => emit(`${line}/${at}`, at));
const resultsOf = (lines: string[]): string[] =>
  lines.flatMap((line) => range(Number(line.slice(1))).map((at) => `${line}/${at}=${at}`));

describe.each(Object.keys(plain))('a large call of %s', (name) => {
  it.each([1, 2, 3])('writes each result once if every attempt dies after %i saves', async (crashAt) => {
    const lines = ['a9', 'b1', 'c11', 'd0', 'e4', 'f5', 'g1', 'h7'];
    const store = new SmallStore();
    const attempt = () => store.run(plain[name]!, lines.join('\n'), crashAt);
    let crashes = 0;
    while (
      await attempt().then(
        () => false,
        (error: Error) => error.message === 'crash',
      )
    )
      crashes++;
    expect(crashes).toBeGreaterThan(3);
    expect(store.written).toEqual(resultsOf(lines));
    expect((await attempt()).counters).toEqual((await new SmallStore().run(plain[name]!, lines.join('\n'))).counters);
  });

  it('passes through a file if it exceeds the memory of an outbox', async () => {
    const store = new SmallStore(5_000);
    await expect(store.run(plain[name]!, 'a1\nb90000\nc1', 20)).rejects.toThrow('crash');
    await store.run(plain[name]!, 'a1\nb90000\nc1');
    expect(store.written.join() === resultsOf(['a1', 'b90000', 'c1']).join()).toBe(true);
  });

  it('writes nothing if it throws at its end', async () => {
    const job = jobsThat((emit, line, at) => (at === 8 ? JSON.parse('') : emit(`${line}/${at}`, at)) as void)[name]!;
    const store = new SmallStore();
    await store.run({ ...job, onError: 'skip' }, 'a9\nb5');
    expect(store.written).toEqual(resultsOf(['b5']));
  });

  it.each<[string, (emit: Emit, at: number) => void]>([
    ['other keys', (emit, at) => emit(`other ${at}`, at)],
    ['its keys in another order', (emit, at) => emit(8 - at, at)],
    ['fewer results than are written', (emit, at) => void (at < 2 && emit(at, at))],
    ['nothing, because it is skipped', () => JSON.parse('') as void],
  ])('fails the job if its repeat emits %s', async (_, emitOne) => {
    const store = new SmallStore();
    await expect(store.run(jobsThat((emit, _line, at) => emit(at, at))[name]!, 'a9', 1)).rejects.toThrow('crash');
    const repeat = jobsThat((emit, _line, at) => emitOne(emit, at))[name]!;
    await expect(store.run({ ...repeat, onError: 'skip' }, 'a9')).rejects.toMatchObject({
      failure: { kind: 'input', message: expect.stringMatching(/written 4 results .* same keys/) as string },
    });
    expect(store.written).toHaveLength(4);
  });

  it('fails the job if its repeat emits other values, unless the job allows that', async () => {
    const store = new SmallStore();
    const stamped = (stamp: string) => jobsThat((emit, _line, at) => emit(at, stamp))[name]!;
    await expect(store.run(stamped('old'), 'a6', 1)).rejects.toThrow('crash');
    await expect(store.run(stamped('new'), 'a6')).rejects.toThrow('set deterministic: false');
    await store.run({ ...stamped('new'), deterministic: false }, 'a6');
    expect(store.written).toEqual(['0=old', '1=old', '2=old', '3=old', '4=new', '5=new']);
  });

  it('works in runLocal', async () => {
    const { pairs } = await runLocal(defineJob({ ...plain[name]!, output: { store: 'p/' } }), ['a6000']);
    expect(pairs).toHaveLength(6_000);
  });
});

it('a task goes on inside a call from the checksums that release 0.5.0 has saved', async () => {
  const store = new SmallStore();
  const ahead = { count: 6, keysSum: 2_922_337_412, valuesSum: 2_405_488_551 };
  store.checkpoint = { cursor: '(start)', counters: {}, skipped: [], ahead };
  await store.run(plain['map']!, 'a1\nb6');
  expect(store.written).toEqual(['b6/5=5']);
});

it('keys that are too long for a checkpoint have their results written once', async () => {
  const job: JobDefinition = { map: pass, reduce: (key, _values, emit) => emit(key[0]!, 1) };
  const text = [...'abcdef'].map((letter) => letter.repeat(2 ** 20)).join('\n');
  const store = new SmallStore();
  await expect(store.run(job, text, 2)).rejects.toThrow('crash');
  await store.run(job, text);
  expect(store.written.join()).toBe('a=1,b=1,c=1,d=1,e=1,f=1');
});

it('a spool keeps only its newest pairs in memory, and leaves no file', () =>
  inTemporaryFolder(async (folder) => {
    const spool = new PairSpool<string, Buffer | bigint>(() => `${folder}/spool`);
    for (const at of range(21)) spool.add(String(at), Buffer.alloc(2 ** 20, at));
    spool.add('last', 7n);
    expect(statSync(`${folder}/spool`).size).toBeGreaterThan(20 * 2 ** 20);
    const read: unknown[] = [];
    for (const pairs of spool.groups())
      read.push(...pairs.map(([key, value]) => [key, typeof value === 'bigint' ? value : value.at(-1)]));
    expect(read).toEqual([...range(21).map((at) => [String(at), at]), ['last', 7n]]);
    spool.clear();
    expect(readdirSync(folder)).toEqual([]);
  }));

describe('progress', () => {
  afterEach(() => jest.restoreAllMocks());

  /** Returns the number of reports during the one call of a job's function, in which each step takes a second. */
  async function reportsDuring(jobOf: (steps: (take: (step: () => void) => void) => void) => JobDefinition) {
    let [nowMs, reports, during] = [0, 0, 0];
    jest.spyOn(Date, 'now').mockImplementation(() => nowMs);
    const job = jobOf((take) => {
      const before = reports;
      take(() => (nowMs += 1_000));
      during = reports - before;
    });
    const options = { report: () => reports++, openSink: () => new SmallStore(100).open() };
    await runJob(defineJob(job), { f: 'k\n'.repeat(50) }, options);
    return during;
  }

  it.each(['reduce', 'combine'])('is reported for each value that %s reads, even for equal values', async (name) => {
    const reports = await reportsDuring((steps) => ({
      map: pass,
      reduce() {},
      [name]: (_key: string, values: Iterable<string>) =>
        steps((step) => {
          Array.from(values, step);
        }),
    }));
    expect(reports).toBe(49);
  });

  it('is not reported for a reducer that only emits', async () => {
    const reports = await reportsDuring((steps) => ({
      map: pass,
      reduce: (_key, _values, emit) =>
        steps((step) => range(40).forEach((at) => [step(), emit(at, Buffer.alloc(2 ** 20))])),
    }));
    expect(reports).toBe(0);
  });
});
