import { defineJob } from '../api/define-job';
import type { JobDefinition, JobRecord, PlainJob, ReduceWith, Value, Values } from '../api/job';
import { runLocal } from '../local/run-local';
import { describeJob } from '../settings/definition';
import { runJob } from '../testing/local-engine';

type Reduce = ReduceWith<object>;
const AT = new Date('2026-05-01T10:00:00Z');
const first: Reduce = (key, [value], emit) => emit(key, value!);
const emitting = (value: unknown) => (record: JobRecord) => record.emit('k', value as Value);
const run = (job: JobDefinition, records: Value[] = ['1', '2']) => runLocal(defineJob(job), records);
const passOn = (key: string, values: Values, emit: (key: string, value: Value) => void): void => {
  for (const value of values.json<Value>()) emit(key, value);
};

class Money {
  readonly cents = 5;
}

const circle: Record<string, unknown> = {};
circle['self'] = circle;

describe('a value between map and reduce', () => {
  it.each<unknown[]>(
    [
      AT,
      7n,
      1e20,
      Uint8Array.of(97, 0),
      Buffer.from('7'),
      Buffer.of(0xff),
      { at: AT, n: [7n, 2n ** 60n], b: Uint8Array.of(1), c: Buffer.of(1) },
      [1e20, -0],
      { id: 2n ** 60n },
      { $date: 'soon' },
      { $date: 'soon', at: AT },
      { a: [1.5, 'x', null, true, 1e300] },
    ].map((value) => [value]),
  )('comes back as it went in, through combine and spills (%#)', async (value) => {
    const arrived: unknown[] = [];
    const reduce: Reduce = (_key, values) => void arrived.push(...values.json());
    const job = defineJob({ map: emitting(value), combine: passOn, reduce });
    await runJob(job, { f: 'a\nb\n' }, { splitBytes: 2, memoryBytes: 1 });
    expect(arrived).toEqual([value, value]);
    expect(Buffer.isBuffer(arrived[0])).toBe(Buffer.isBuffer(value));
  });

  it.each<[string, unknown]>([
    ["in the field '0.at', not Invalid Date", [{ at: new Date(NaN) }]],
    ['as value, not Money { cents: 5 }; use a plain object', new Money()],
    ["in the field 'v', not Float64Array(1) [ 2 ]; copy it into an array", { v: Float64Array.of(2) }],
    ["in the field 'tags', not Map", { tags: new Map([[1, 2]]) }],
    ["in the field '1', not undefined", [0, undefined]],
    ["in the field 'f', not [Function", { f: Date.now }],
    ["in the field 'mean', not NaN", { mean: NaN }],
    ["its field 'index' would be lost", { match: /a/.exec('a') }],
    ["its field 'zone' would be lost", [Object.assign(new Date(0), { zone: 'UTC' })]],
    ['contains itself', circle],
  ])('is refused by map and by combine with "%s"', async (message, value) => {
    await expect(run({ map: emitting(value), reduce: first })).rejects.toThrow(message);
    const combining = run({ map: emitting(1), combine: (key, _, emit) => emit(key, value as Value), reduce: first });
    await expect(combining).rejects.toThrow(message);
  });

  it.each<[unknown, string]>([
    [7n, '7'],
    ['7', '7'],
    ['a\0s', 'a\0s'],
    [Buffer.from('x'), 'x'],
    [{ id: 2n ** 60n, name: undefined }, '{"id":1152921504606846976}'],
    [[1e20], '[100000000000000000000]'],
  ])('has its text in a loop over values (%#)', async (value, text) => {
    expect((await run({ map: emitting(value), reduce: first })).pairs).toEqual([['k', text]]);
  });

  it('is not read as a text that lacks its type', async () => {
    const map = emitting({ at: AT });
    await expect(run({ map, reduce: first })).rejects.toThrow(/a Date in the field 'at'.*values\.json\(\)/);
    await expect(run({ map, reduce: 'distinct' })).rejects.toThrow(
      "'distinct' gives strings, but the value has a Date",
    );
    expect((await run({ map, reduce: 'count' })).pairs).toEqual([['k', '2']]);
  });

  it.each(['7', '-1', ' 7', 'null', 'true', '"a"'])('that is the string %j does not pass for JSON', async (text) => {
    await expect(run({ map: emitting(text), reduce: passOn })).rejects.toThrow('was emitted as a string');
  });

  it('that is the JSON text of an object is parsed', async () => {
    expect((await run({ map: emitting('{ "a": 1 }'), reduce: passOn }, ['1'])).pairs).toEqual([['k', '{"a":1}']]);
  });

  describe('in a job that was accepted before the upgrade was finalized', () => {
    const runBare = (value: unknown, reduce: Reduce) => {
      const job = defineJob({ map: emitting(value), reduce, onError: 'skip' });
      return runJob(job, { f: 'a' }, { settings: describeJob(job).settings });
    };

    it('passes if the previous release keeps it', async () => {
      expect((await runBare({ id: 2n ** 60n }, passOn)).text).toBe('k\t{"id":1152921504606846976}\n');
    });

    it('fails the job, and is not skipped, if the previous release would change it', async () => {
      await expect(runBare({ at: AT }, passOn)).rejects.toThrow(/Date in the field 'at'.*synod upgrade finalize/);
    });
  });
});

describe('a result', () => {
  const file = { folder: 'o', format: 'jsonl' } as const;

  it('in a file has a Date as ISO text', async () => {
    const { pairs } = await run({ map: emitting({ at: AT, price: new Money() }), output: file }, ['1']);
    expect(pairs).toEqual([['k', '{"at":"2026-05-01T10:00:00.000Z","price":{"cents":5}}']]);
  });

  it('in a collection keeps Dates, bigints and bytes, also through reduce', async () => {
    const record = { id: 1, at: AT, n: 7n, b: Uint8Array.of(1) };
    const places = { input: { collection: 'in' }, output: { collection: 'out' } };
    const map = ({ data, emit }: JobRecord): void => emit('', data as Value);
    expect((await run({ ...places, map }, [record])).records).toEqual([record]);
    expect((await run({ ...places, map, reduce: passOn }, [record])).records).toEqual([record]);
  });

  it.each<['sum' | 'min' | 'max', (number | bigint)[], number | bigint]>([
    ['sum', [3n, 4n], 7n],
    ['sum', [3n, 4], 7n],
    ['sum', [2n ** 70n + 1n, -(2n ** 70n)], 1n],
    ['sum', [3, 4], 7],
    ['sum', [3n, 0.5], 3.5],
    ['min', [4, 3n, 3], 3n],
    ['min', [4n, 3], 3],
    ['min', [2 ** 60, 2n ** 60n - 1n, 2n ** 60n + 1n], 2n ** 60n - 1n],
    ['max', [3, 4n], 4n],
    ['max', [3n, 4], 4],
    ['max', [2 ** 60, 2n ** 60n - 1n], 2n ** 60n],
  ])('of %s in a collection has the type of its values (%#)', async (reduce, values, value) => {
    const map = ({ data, emit }: JobRecord): void => emit('k', (data as { n: Value }).n);
    const job = { input: { collection: 'in' }, output: { collection: 'out' }, map, reduce };
    for (const order of [values, values.toReversed()]) {
      const records = order.map((n) => ({ n }));
      expect((await run(job, records)).records).toEqual([{ key: 'k', value }]);
    }
  });

  it.each<[string, unknown, JobDefinition['output'] & {}]>([
    ["in the field 'at', not Invalid Date", { at: new Date(NaN) }, file],
    ["in the field '0', not undefined", [undefined], file],
    ["in the field 'f', not [Function", { f: Date.now }, file],
    ["would change a Date in the field 'at'", { at: AT }, { store: 'p/' }],
    ["would change a bigint in the field 'n'", { n: 7n }, { store: 'p/' }],
    ["would change bytes in the field 'b'", { b: Buffer.of(1) }, { store: 'p/' }],
    ['ends with a carriage return', 'a\r', 'folder'],
    ['not Money', new Money(), { store: 'p/' }],
  ])('that its output cannot hold fails with "%s"', async (message, value, output) => {
    await expect(run({ map: emitting(value), output })).rejects.toThrow(message);
  });
});

it.each<[string, JobDefinition]>([
  ['a returned condition', { map: ({ value, emit }) => value !== '' || emit('k', 1) }],
  ['a returned empty list', { map: () => [] }],
  ['a returned value beside an emit', { map: ({ value, emit }) => (value === '1' ? [value] : emit('k', 1)) }],
  ['a number as key of a file', { map: ({ emit }) => emit(1, 1), reduce: 'sum' }],
])('%s is no mistake', async (_, job) => {
  await expect(run(job)).resolves.toMatchObject({ skipped: [] });
});

it.each<[string, JobDefinition]>([
  ["map returned [ '1', 1 ], and its task emitted nothing", { map: ({ value }) => [value, 1], reduce: 'sum' }],
  ["map returned '1'", { map: ({ value }) => Promise.resolve(value), concurrency: 1 }],
  ['map returned 4', { mapBatch: ({ bytes }) => bytes.length }],
  ['as key, not NaN', { map: ({ emit }) => emit(NaN, 1), reduce: 'sum' }],
  [
    "a named reducer stores text in the field 'id'",
    { map: ({ emit }) => emit(7, 1), reduce: 'sum', output: { collection: 'c', fields: ['id', 'n'] } },
  ],
  [
    "a named reducer stores text in the field 'key'",
    {
      mapBatch: ({ emitColumns }) => emitColumns({ length: 2, values: ['a', 7], codes: Int32Array.of(0, 1) }, 1),
      reduce: 'count',
      output: { collection: 'c' },
    },
  ],
])('a job fails with "%s"', async (message, job) => {
  await expect(run(job)).rejects.toThrow(message);
});

describe('the values of a key', () => {
  const map = ({ value, emit }: JobRecord): void => emit('k', Number(value));
  const reducing = (read: (values: Values) => unknown, records?: Value[]) =>
    run({ map, reduce: (key, values, emit) => emit(key, read(values) as Value) }, records);
  const twice = (values: Iterable<unknown>): unknown => [...values, ...values];
  const nested = (values: Iterable<unknown>): unknown => Array.from(values, () => [...values]);
  const byHand = <T>(values: Iterable<T>) => values[Symbol.iterator]() as IterableIterator<T>;

  it.each<[string, (values: Values) => unknown]>([
    ['json()', (values) => twice(values.json())],
    ['their iterator', (values) => twice(byHand(values))],
    ['them within the first', (values) => Array.from(values, () => [...values])],
    ['json() within the first', (values) => nested(values.json())],
    ['two calls of json()', (values) => [...values.json(), ...values.json()]],
    ['the iterator of json()', (values) => twice(byHand(values.json()))],
    [
      'json() after a loop that left early',
      (values) => {
        const parsed = values.json();
        const [head] = parsed;
        return [head, ...parsed];
      },
    ],
  ])('refuse a second loop over %s', async (_, read) => {
    await expect(reducing(read)).rejects.toThrow('can be read only once');
  });

  it.each<[string, (values: Values) => IterableIterator<unknown>]>([
    ['values', (values) => byHand(values)],
    ['json()', (values) => values.json() as IterableIterator<unknown>],
    ['the iterator of json()', (values) => byHand(values.json())],
  ])('may be read from %s with next, and then with one loop', async (_, cursorOf) => {
    const rest = (values: Values): unknown => {
      const cursor = cursorOf(values);
      return [cursor.next(), cursor.next(), ...cursor].slice(2).map(Number);
    };
    expect(await reducing(rest, ['1', '2', '3'])).toMatchObject({ pairs: [['k', '[3]']] });
    expect(await reducing(rest, ['1'])).toMatchObject({ pairs: [['k', '[]']] });
  });

  it.each<(values: Values) => unknown>([(values) => values, (values) => ({ all: values.json() }), byHand])(
    'cannot be emitted without a copy (%#)',
    async (read) => {
      await expect(reducing(read)).rejects.toThrow(/a stream, not data; copy them|copy it into an array/);
    },
  );

  it.each(['length', 'size', 0])('refuse to give their %s, as an array or a set would', async (name) => {
    for (const streamOf of [(values: Values) => values, (values: Values) => values.json(), byHand]) {
      const read = (values: Values): unknown => ({ found: Reflect.get(streamOf(values), name) as unknown });
      await expect(reducing(read)).rejects.toThrow('a stream, not data; copy them');
    }
  });

  it.each<(values: Values) => Iterable<unknown>>([(values) => values, (values) => values.json()])(
    'cannot be read during the next key (%#)',
    async (keep) => {
      let kept: Iterable<unknown> | undefined;
      const reduce: Reduce = (key, values, emit) => {
        emit(key, [...(kept ?? [])]);
        kept = keep(values);
      };
      await expect(run({ map: ({ value, emit }) => emit(value, 1), reduce })).rejects.toThrow(
        "the values of the key '1' were read after its reduce had returned",
      );
    },
  );

  it('allow only one loop in a program without defineJob too', async () => {
    const job: PlainJob = {
      map: ({ line }, emit) => emit(line, 1),
      reduce: (key, values, emit) => emit(key, twice(values) as Value),
    };
    await expect(runLocal(job, ['a'])).rejects.toThrow('can be read only once');
  });
});
