import { defineJob } from '../api/define-job';
import type { Combine, Emit, JobDefinition, JobRecord, PlainJob } from '../api/job';
import { inTemporaryFolder } from '../local/local-tasks';
import { runLocal } from '../local/run-local';
import type { Place } from '../attempt/failure';
import { readPlace } from '../attempt/place-file';
import { runJob } from '../testing/local-engine';

const LINES = { d: 'one\ntwo\nzap\n' };
const pass = ({ value, emit }: JobRecord): void => emit(value, 1);
const max: Combine = (key, values, emit) => emit(key, Math.max(...[...values].map(Number)));

/**
 * Returns one test job for each kind of user function. In each job, that function emits and counts every word, then calls `visit` with it.
 */
function jobsThat(visit: (word: string) => void): Record<string, JobDefinition> {
  const step = (word: string, { emit, count }: Pick<JobRecord, 'emit' | 'count'>): void => {
    emit(word, 1);
    count('seen');
    visit(word);
  };
  const words = (bytes: Uint8Array): string[] => Buffer.from(bytes).toString().trim().split('\n');
  return {
    map: { map: (record) => step(record.value, record), reduce: 'sum' },
    'map alone': { map: (record) => step(record.value, record) },
    'async map': { map: async (record) => step(await Promise.resolve(record.value), record), concurrency: 3 },
    mapBatch: { mapBatch: (batch) => words(batch.bytes).forEach((word) => step(word, batch)), reduce: 'sum' },
    reduce: { map: pass, reduce: (key, _values, emit, count) => step(key, { emit, count }) },
  };
}

const throwing = jobsThat((word) => {
  if (word === 'two') throw new RangeError('no\ntwos');
});

describe.each(Object.keys(throwing))('a %s', (name) => {
  const where = name === 'reduce' ? 'reduce failed on the key "two"' : 'map failed on "two" at byte 4 of d';

  it('that throws names the record and the source line', async () => {
    await expect(runJob(defineJob(throwing[name]!), LINES)).rejects.toMatchObject({
      message: expect.stringMatching(`^${where}: RangeError: no twos \\(.*program.spec.ts:\\d+:\\d+\\)$`) as string,
      failure: { kind: 'user', place: { preview: 'two' } },
    });
  });

  it('keeps no pair and no count of a skipped record', async () => {
    const { text, counters, reports } = await runJob(defineJob({ ...throwing[name]!, onError: 'skip' }), LINES);
    expect(text).toBe('one\t1\nzap\t1\n');
    expect(counters['seen']).toBe(2);
    expect(reports.flatMap(({ skipped }) => skipped)).toMatchObject([{ place: { preview: 'two' } }]);
  });

  it('in careful mode names each record on disk, with an id that a skip list matches', () =>
    inTemporaryFolder(async (folder) => {
      const placeFile = `${folder}/place`;
      const places = new Map<string, Place | undefined>();
      const job = defineJob(jobsThat((word) => places.set(word, readPlace(placeFile)))[name]!);
      await runJob(job, LINES, { placeFile });
      for (const [word, place] of places) expect(place?.preview).toBe(word);
      expect(readPlace(placeFile)).toBeUndefined();
      expect((await runJob(job, LINES, { skip: [places.get('two')!.id] })).text).toBe('one\t1\nzap\t1\n');
    }));
});

describe('a job', () => {
  it.each([
    ['sum', '12.5'],
    ['count', '4'],
    ['min', '-1.5'],
    ['max', '10'],
    ['distinct', '["-1.5","10","2"]'],
  ] as const)('reduces with %s across tasks and spills', async (reduce, result) => {
    const job = defineJob<number>({ map: ({ data, emit }) => emit('', data), reduce });
    const { text } = await runJob(job, { f: '2\n10\n-1.5\n2' }, { splitBytes: 5, memoryBytes: 1, partitions: 2 });
    expect(text).toBe(`\t${result}\n`);
  });

  it('fails for good at one bad record more than its maximum', async () => {
    const job = defineJob<number>({ map: ({ data }) => void data, onError: 'skip', maxSkipped: 2 });
    expect((await runLocal(job, ['x', '1', 'y'])).skipped).toHaveLength(2);
    await expect(runLocal(job, ['x', 'y', 'z'])).rejects.toMatchObject({
      failure: { kind: 'input', place: { preview: 'z' } },
    });
  });

  it('leaves skipping to the master once pairs of the bad record have moved on', async () => {
    const map = ({ emit }: JobRecord): void => {
      emit('k', Buffer.alloc(17 * 2 ** 20));
      throw new Error('late');
    };
    await expect(runJob(defineJob({ map, onError: 'skip' }), LINES)).rejects.toMatchObject({
      failure: { kind: 'user', place: { id: 'd:0' } },
    });
  });

  it.each([undefined, 1])('may change bytes after emitting them (concurrency %s)', async (concurrency) => {
    const map = ({ bytes, emit }: JobRecord): void => void [emit(bytes, bytes), bytes.fill(0x78)];
    const job = defineJob({ map, ...(concurrency && { concurrency }) });
    expect((await runLocal(job, ['a'])).pairs).toEqual([['a', 'a']]);
  });

  it('reports no digest for batches of single records', async () => {
    const job = defineJob({ mapBatch: ({ bytes, emitSlice }) => emitSlice(0, 0, bytes.length), reduce: 'sum' });
    const [whole, single] = [await runJob(job, LINES), await runJob(job, LINES, { skip: ['other:0'] })];
    expect([whole.text, single.text]).toEqual(['\t12\n', '\t12\n']);
    expect([whole, single].map(({ reports }) => reports[0]?.run?.digest === '')).toEqual([false, true]);
  });

  it('reports no digest if a batch threw once', async () => {
    const mapBatch = jest.fn().mockImplementationOnce(() => JSON.parse('') as unknown);
    expect((await runJob(defineJob({ mapBatch, reduce: 'sum' }), LINES)).reports[0]?.run?.digest).toBe('');
  });

  it.each([1, undefined])('counts one input pair for a sum with rounding errors (memory %s)', async (memoryBytes) => {
    const job = defineJob<number>({ map: ({ data, emit }) => emit('', data), reduce: 'sum' });
    const { counters } = await runJob(job, { f: '0.1\n0.2\n0.3' }, memoryBytes ? { memoryBytes } : {});
    expect(counters['reduce-input-pairs']).toBe(1);
  });

  it('may emit null and empty objects', async () => {
    const job = defineJob({ map: ({ emit }) => emit('k', [null, {}, [], Object.create(null)]) });
    expect((await runLocal(job, ['x'])).pairs).toEqual([['k', '[null,{},[],{}]']]);
  });

  it.each<[string, JobDefinition]>([
    ['as key, not undefined', { map: ({ emit }) => emit(undefined as never, 1) }],
    ['as value, not undefined', { map: ({ emit }) => emit('k', undefined as never) }],
    ['as value, not Promise', { map: ({ emit }) => emit('k', Promise.resolve()) }],
    ["need a number as value, not '1'", { map: ({ emit }) => emit('k', '1'), reduce: 'sum' }],
    ['not NaN', { map: ({ emit }) => emit('k', NaN), reduce: 'sum' }],
    ['lone surrogate', { map: ({ emit }) => emit('\ud800', 1), reduce: 'count' }],
    ['a lone surrogate', { map: async ({ emit }) => emit('k', '\udc00') }],
    ['not valid UTF-8', { map: ({ emit }) => emit(Buffer.of(0xff), 1), reduce: max }],
    ['not a range within 4 bytes', { mapBatch: ({ bytes, emitSlice }) => emitSlice(0, bytes.length + 1, 1) }],
    ['reduce returned 1 and emitted nothing', { map: pass, reduce: (_key, values) => [...values].length }],
    [
      "under the key it was given, not 'x'",
      { map: pass, combine: (_k, _v, emit) => emit('x', 1), reduce: max, onError: 'skip' },
    ],
    ['reduce returned 0 and emitted nothing', { map: pass, reduce: () => 0 }],
    ['combine returned 1 and emitted nothing', { map: pass, combine: () => 1, reduce: max }],
    ['can be read only once', { map: pass, reduce: (key, values, emit) => emit(key, [...values, ...values]) }],
    ['as value, not ArrayBuffer', { map: ({ emit }) => emit('k', new ArrayBuffer(1)) }],
    ["field '0.tags', not Set", { map: ({ emit }) => emit('k', [{ tags: new Set('a') }]) }],
    ["field 'geo', not Promise", { map: ({ emit }) => emit('k', { geo: Promise.resolve() }) }],
    ["field 'mean', not NaN", { map: ({ emit }) => emit('k', { mean: NaN }) }],
    ['whole number of 0 or more, not 0.5', { map: ({ count }) => count('c', 0.5) }],
    ["'constructor' is reserved", { map: ({ count }) => count('constructor') }],
    ['at most 100 counters', { map: ({ count }) => Array.from({ length: 101 }, (_, at) => count(`c${at}`)) }],
  ])('with a mistake fails with "%s"', async (message, job) => {
    await expect(runJob(defineJob(job), LINES)).rejects.toMatchObject({
      failure: { kind: 'user', message: expect.stringContaining(message) as string },
    });
  });
});

describe('a program without defineJob', () => {
  const longest: PlainJob = {
    map: ({ line }, emit) => line.split(' ').forEach((word) => emit(word, line.length)),
    combine: max,
    reduce: (key, values, emit) => max(`${key.length}-${key}`, values, emit),
  };

  it.each([1, 6, 1_000])('sees whole lines of any file, and its output is sorted (split %i)', async (splitBytes) => {
    const { text } = await runJob(longest, { 'a.csv': 'bb a\nccc bb x\r\n', b: 'a' }, { splitBytes, memoryBytes: 8 });
    expect(text).toBe('1-a\t4\n1-x\t8\n2-bb\t8\n3-ccc\t8\n');
  });

  it('fails for an emit after the end of its call', async () => {
    let first: Emit | undefined;
    const job: PlainJob = { map: ({ line }, emit) => (first ??= emit)(line, 1), reduce: max };
    await expect(runJob(job, LINES)).rejects.toThrow('an await is missing');
  });
});

it('runLocal presents records in the form of the input that the job names', async () => {
  const map = ({ id, data, emit }: JobRecord<{ n: string }>): void => emit(id, data.n);
  const [store, csv] = [defineJob({ map, input: { store: 'p/' } }), defineJob({ map, input: { files: '*.csv.gz' } })];
  expect((await runLocal(store, [{ n: '1' }])).pairs).toEqual([['p/0', '1']]);
  expect((await runLocal(store, { 'p/x': '{\n"n": 1}' })).pairs).toEqual([['p/x', '1']]);
  expect((await runLocal(csv, ['n', '1'])).pairs).toEqual([['records.csv:2', '1']]);
  expect((await runLocal(csv, [{ n: '1' }])).pairs).toEqual([['records.jsonl:0', '1']]);
  expect((await runLocal(defineJob({ map, reduce: 'count' }), [])).pairs).toEqual([]);
});

it('runLocal encodes values for the output that the job names', async () => {
  const emitting = (value: string | number) =>
    defineJob({ map: ({ emit }) => emit('k', value), output: { folder: 'o', format: 'jsonl' } });
  await expect(runLocal(emitting(NaN), ['x'])).rejects.toThrow('not NaN');
  expect((await runLocal(emitting('v'), ['x'])).pairs).toEqual([['k', '"v"']]);
  expect((await runLocal(defineJob({ map: pass, reduce: max }), ['x'])).pairs).toEqual([['x', '1']]);
});
