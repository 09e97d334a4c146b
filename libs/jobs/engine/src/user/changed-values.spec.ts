import { defineJob } from '../api/define-job';
import type { JobDefinition, JobRecord, PlainJob, ReduceWith, Value, Values } from '../api/job';
import { runLocal } from '../local/run-local';
import { runJob } from '../testing/local-engine';
import { withWarnings } from '../testing/warnings';

type Reduce = ReduceWith<object>;
const AT = new Date('2026-05-01T10:00:00Z');
const first: Reduce = (key, [value], emit) => emit(key, value!);
const emitting = (value: unknown) => (record: JobRecord) => record.emit('k', value as Value);
const run = (job: JobDefinition, records: Value[] = ['1', '2']) =>
  withWarnings(() => runLocal(defineJob(job), records));
const only = (text: string | RegExp): unknown[] => [expect.stringMatching(text)];

class Money {
  readonly cents = 5;
}

describe('a value that changes between map and reduce', () => {
  describe.each<[string, unknown, string]>([
    ["a Date in the field 'at', but reduce gets ISO text; .*pipeline", { at: AT }, '{"at":"2026-05-01T10:00:00.000Z"}'],
    ['a Date as value', AT, '"2026-05-01T10:00:00.000Z"'],
    ["an invalid Date in the field '0.at'", [{ at: new Date(NaN) }], '[{"at":null}]'],
    ["a Uint8Array in the field 'b'", { b: Uint8Array.of(1) }, '{"b":"AQ=="}'],
    ["a Buffer in the field 'b'", { b: Buffer.of(1) }, '{"b":{"type":"Buffer","data":[1]}}'],
    ["a small bigint in the field 'a.n'", { a: { n: 7n } }, '{"a":{"n":7}}'],
    ["a number beyond 2\\^53 in the field '0'", [1e20], '[100000000000000000000]'],
    ["an instance of a class \\('Money'\\) as value", new Money(), '{"cents":5}'],
    ["an instance of a class \\('Float64Array'\\) in the field 'v'", { v: Float64Array.of(2) }, '{"v":{"0":2}}'],
    ["undefined in the field 'name'", { name: undefined, n: 1 }, '{"n":1}'],
    ["undefined in the field '1'", [0, undefined], '[0,null]'],
    ["a function or a symbol in the field 'f'", { f: Date.now }, '{}'],
  ])('%s', (warning, value, text) => {
    it('arrives as JSON, is counted, and gives one warning', async () => {
      const [{ pairs, counters }, warnings] = await run({ map: emitting(value), reduce: first });
      expect(pairs).toEqual([['k', text]]);
      expect(counters['changed-values']).toBe(2);
      expect(warnings).toEqual(only(`^synod: warning: map emitted ${warning}`));
    });

    it('gives the warning for combine too', async () => {
      const [, warnings] = await run({
        map: emitting(1),
        combine: (key, _, emit) => emit(key, value as Value),
        reduce: first,
      });
      expect(warnings).toEqual(only(`combine emitted ${warning}`));
    });
  });

  it('gives one warning for each kind, however many tasks and fields have it', async () => {
    const job = defineJob({ map: emitting({ a: AT, b: [AT, 1n], c: 2n }), reduce: 'distinct' });
    const [, warnings] = await withWarnings(() => runJob(job, { f: 'a\nb\nc\n' }, { splitBytes: 2 }));
    expect(warnings).toEqual([...only("Date in the field 'a'"), ...only("bigint in the field 'b.1'")]);
  });

  it('may contain itself behind its toJSON', async () => {
    const value: Record<string, unknown> = { toJSON: () => 1 };
    value['self'] = value;
    expect((await run({ map: emitting(value), reduce: first }))[0].pairs).toEqual([['k', '1']]);
  });
});

it.each<[string, JobDefinition]>([
  [
    'JSON data',
    { map: emitting({ a: [1.5, 'x', null, true, 2n ** 60n, 1e300], b: Object.create(null) as object }), reduce: first },
  ],
  ['bytes as the whole value', { map: emitting(Buffer.from('x')), reduce: first }],
  ['a Date that is only counted', { map: emitting(AT), reduce: 'count' }],
  ['a Date in a file', { map: emitting({ at: AT, none: null }), output: { folder: 'o', format: 'jsonl' } }],
  ['a number as key of a file', { map: ({ emit }) => emit(1, 1), reduce: 'sum' }],
  ['a returned condition', { map: ({ value, emit }) => value !== '' || emit('k', 1) }],
  ['a returned value beside an emit', { map: ({ value, emit }) => (value === '1' ? [value] : emit('k', 1)) }],
])('%s gives no warning', async (_, job) => {
  const [{ counters }, warnings] = await run(job);
  expect([warnings, counters['changed-values']]).toEqual([[], undefined]);
});

it.each<[string, JobDefinition]>([
  ["an invalid Date in the field 'at', but the output gets null", { map: emitting({ at: new Date(NaN) }) }],
  ["map returned \\[ '1', 1 \\], and its task emitted nothing", { map: ({ value }) => [value, 1], reduce: 'sum' }],
  ["map returned '1'", { map: ({ value }) => Promise.resolve(value), concurrency: 1 }],
  ['map returned 4', { mapBatch: ({ bytes }) => bytes.length }],
  [
    "number as key, but a named reducer stores text in the field 'id'",
    { map: ({ emit }) => emit(7, 1), reduce: 'sum', output: { collection: 'c', fields: ['id', 'n'] } },
  ],
  [
    "number as key, but a named reducer stores text in the field 'key'",
    {
      mapBatch: ({ emitColumns }) => emitColumns({ length: 2, values: [7], codes: new Int32Array(2) }, 1),
      reduce: 'count',
      output: { collection: 'c' },
    },
  ],
])('a job warns: %s', async (warning, job) => {
  expect((await run(job))[1]).toEqual(only(warning));
});

it('runLocal keeps Dates, bigints and bytes from a collection into a collection', async () => {
  const record = { id: 1, at: AT, n: 7n, b: Uint8Array.of(1) };
  const places = { input: { collection: 'in' }, output: { collection: 'out' } };
  const [{ records }, warnings] = await run({ ...places, map: ({ data, emit }) => emit('', data as Value) }, [record]);
  expect([records, warnings]).toEqual([[record], []]);
});

describe('the values of a key', () => {
  const map = ({ value, emit }: JobRecord): void => emit('k', value);
  const reducing = (read: (values: Values) => unknown, records?: Value[]) =>
    run({ map, reduce: (key, values, emit) => emit(key, read(values) as Value) }, records);
  const twice = (values: Iterable<unknown>): unknown => [...values, ...values];
  const byHand = <T>(values: Iterable<T>) => values[Symbol.iterator]() as IterableIterator<T>;

  it.each<[string, (values: Values) => unknown]>([
    ['json()', (values) => twice(values.json())],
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

  it('warn about a second loop that may be meant for the rest', async () => {
    expect((await reducing((values) => twice(byHand(values))))[1]).toEqual(only('a second loop got no values'));
    const nested = (parsed: Iterable<unknown>): unknown => Array.from(parsed, () => [...parsed]);
    expect((await reducing((values) => nested(values.json())))[1]).toEqual(only('only the remaining values'));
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
    expect(await reducing(rest, ['1', '2', '3'])).toMatchObject([{ pairs: [['k', '[3]']] }, []]);
    expect(await reducing(rest, ['1'])).toMatchObject([{ pairs: [['k', '[]']] }, []]);
  });

  it.each<(values: Values) => unknown>([(values) => values, (values) => ({ all: values.json() }), byHand])(
    'cannot be emitted without a copy (%#)',
    async (read) => {
      await expect(reducing(read)).rejects.toThrow('a stream, not data; copy them');
    },
  );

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

  it('give warnings instead in a program without defineJob', async () => {
    let kept: Iterable<string> = [];
    const job: PlainJob = {
      map: ({ line }, emit) => emit(line, 1),
      reduce(key, values, emit) {
        emit(key, [...kept, ...(twice(values) as string[])].length);
        kept = values;
      },
    };
    const [{ pairs }, warnings] = await withWarnings(() => runLocal(job, ['a', 'b']));
    expect(pairs.join(' ')).toBe('a,1 b,1');
    expect(warnings).toEqual([...only('a second loop'), ...only("key 'a' were read after")]);
  });
});
