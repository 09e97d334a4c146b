import { setImmediate as nextTurn } from 'node:timers/promises';
import { gunzipSync } from 'node:zlib';
import { defineJob } from '../api/define-job';
import type { JobBatch, JobDefinition, JobParts, JobRecord } from '../api/job';
import { runJob } from '../testing/local-engine';
import type { Checkpoint, ResultSink } from '../attempt/result-sink';

describe('an output file', () => {
  const write = (parts: JobParts) => {
    const map = ({ emit }: JobRecord): void => {
      emit('a\t"b"', '1\n');
      emit('c', { d: 1 });
    };
    return runJob(defineJob({ map, ...parts }), { f: 'x' });
  };

  it('of JSON lines keeps the types of the values', async () => {
    const output = { folder: 'o', format: 'jsonl' } as const;
    expect((await write({ output })).text).toBe('{"key":"a\\t\\"b\\"","value":"1\\n"}\n{"key":"c","value":{"d":1}}\n');
    const reduced = await write({ output, reduce: (key, _values, emit) => emit(key.length, [1]) });
    expect(reduced.text).toBe('{"key":"1","value":[1]}\n{"key":"5","value":[1]}\n');
  });

  it('of CSV is quoted, and may be compressed', async () => {
    const { parts } = await write({ output: { folder: 'o', format: 'csv', gzip: true } });
    expect(gunzipSync(parts[0]!).toString()).toBe('key,value\n"a\t""b""","1\n"\nc,"{""d"":1}"\n');
  });

  it('of text refuses a pair that would break its lines', async () => {
    await expect(write({})).rejects.toThrow(/byte 0 of f: .*holds a tab or a newline.*output\.spec\.ts/);
  });

  it('stops an endless writer at the limit, even if user code catches the error', async () => {
    const map = ({ emit }: JobRecord): void => {
      try {
        for (;;) emit('k', Buffer.alloc(2 ** 20));
      } catch {}
    };
    await expect(
      runJob(defineJob({ map, onError: 'skip', limits: { outputMb: 1 } }), { f: 'x' }),
    ).rejects.toMatchObject({
      failure: { kind: 'input', message: 'a task wrote more than 1 MB of results; raise limits.outputMb' },
    });
  });
});

/** Test double of one task's output in the store. Records every write, so that tests can detect duplicate writes. */
class StoreDouble {
  readonly written: string[] = [];
  private checkpoint: Checkpoint | undefined;

  /** @param crashAt number of the save after which the attempt dies */
  open({ crashAt = Infinity, due = true } = {}): ResultSink {
    const held: string[] = [];
    const save = async (checkpoint: Checkpoint): Promise<void> => {
      this.written.push(...held.splice(0));
      this.checkpoint = JSON.parse(JSON.stringify(checkpoint)) as Checkpoint;
      if (--crashAt === 0) throw new Error('crash');
    };
    const add = (key: Buffer, value: Buffer): void => void held.push(`${key.toString()}=${value.toString()}`);
    return {
      resumed: this.checkpoint,
      format: 'store',
      due,
      add,
      save,
      finish: save,
      refusal: () => undefined,
      close: async () => {},
    };
  }
}

describe('a task that writes into the store', () => {
  const map = ({ bytes, offset, emit, count }: JobRecord | JobBatch): void => {
    emit(bytes, offset);
    count('seen');
    if (bytes.includes(0x21)) throw new Error('bad');
  };
  const jobs: Record<string, JobDefinition> = {
    map: { map },
    mapBatch: { mapBatch: map },
    'async map': { map: (record) => nextTurn().then(() => map(record)), concurrency: 3 },
    'named reducer': { map, reduce: 'sum' },
    reducer: { map, reduce: (key, _values, emit, count) => void [emit(key, 1), count('keys')] },
  };
  const documents = { 'a.csv': '\ufeffh\n"1\n2"\n3\n', b: '', c: '!', d: '', e: 'x\n\ny' };

  describe.each(['files', 'store'] as const)('from %s', (from) => {
    it.each(Object.keys(jobs))('resumes its %s after any checkpoint, with exact results and counters', async (name) => {
      const job = defineJob({ ...jobs[name]!, onError: 'skip' });
      const [calm, crashing] = [new StoreDouble(), new StoreDouble()];
      const expected = await runJob(job, documents, { from, openSink: () => calm.open() });
      const attempt = () => runJob(job, documents, { from, openSink: () => crashing.open({ crashAt: 1 }) });
      let crashes = 0;
      while (crashes < 20 && (await attempt().catch(() => undefined)) === undefined) crashes++;
      expect(crashes).toBeGreaterThan(3);
      expect(crashing.written).toEqual(calm.written);
      expect((await attempt()).reports).toEqual(expected.reports);
    });
  });

  it('runs a batch record by record if its results exceed a transaction', async () => {
    const job = defineJob({ mapBatch: ({ bytes, offset, emit }) => bytes.forEach((_, at) => emit(offset + at, '')) });
    const store = new StoreDouble();
    const attempt = (crashAt: number) =>
      runJob(job, { f: `${'x'.repeat(2_999)}\n`.repeat(2) }, { openSink: () => store.open({ crashAt }) });
    await expect(attempt(1)).rejects.toThrow('crash');
    expect(store.written).toHaveLength(3_000);
    await attempt(Infinity);
    expect(store.written).toHaveLength(6_000);
  });

  it('reports progress while it waits for the store', async () => {
    let answer: (() => void) | undefined;
    const sink = { ...new StoreDouble().open(), finish: () => new Promise<void>((resolve) => (answer = resolve)) };
    const running = runJob(defineJob({ map }), { f: 'x' }, { openSink: () => sink, report: () => answer?.() });
    await expect(running).resolves.toMatchObject({ counters: { seen: 1 } });
  });

  it('does not repeat the asynchronous calls before a failed call', async () => {
    const called: string[] = [];
    const flaky = defineJob({
      async map({ value, emit }) {
        emit(value, 1);
        if (called.push(value) === 2) throw new Error('503');
      },
    });
    const store = new StoreDouble();
    const attempt = () => runJob(flaky, { f: 'a\nb\nc' }, { openSink: () => store.open({ due: false }) });
    await expect(attempt()).rejects.toThrow('503');
    await attempt();
    expect(called).toEqual(['a', 'b', 'b', 'c']);
    expect(store.written).toEqual(['a=1', 'b=1', 'c=1']);
  });
});
