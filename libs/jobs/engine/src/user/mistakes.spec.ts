import { defineJob } from '../api/define-job';
import type { JobDefinition } from '../api/job';
import { runLocal } from '../local/run-local';
import { describeJob } from '../settings/definition';
import { runJob } from '../testing/local-engine';
import { sample } from '../testing/read-records';
import { describeThrown } from '../values/errors';

type Row = Record<string, string>;
const CSV = { 'a.csv': 'city,cents\nOslo,5\n' };
const COLUMNS = 'the row has the columns \\["city","cents"\\]';

it.each<[string, JobDefinition<Row>, string[] | Record<string, string | Buffer>]>([
  [`as key, not undefined; ${COLUMNS}`, { map: ({ data, emit }) => emit(data['town']!, 1) }, CSV],
  [`not NaN; ${COLUMNS}`, { map: ({ data, emit }) => emit('', Number(data['cent'])), reduce: 'sum' }, CSV],
  [`undefined \\(reading 'trim'\\); ${COLUMNS}`, { map: ({ data }) => data['town']!.trim() }, CSV],
  [`not undefined; ${COLUMNS}`, { mapBatch: ({ vectors, emitColumns }) => emitColumns(vectors['town']!, 1) }, CSV],
  [
    'the row has the columns \\["id","city"',
    { map: ({ data, emit }) => emit(data['town']!, 1) },
    { f: sample('snappy.parquet') },
  ],
  ["not '5'; convert text.* with Number", { map: ({ data, emit }) => emit('', data['cents']!), reduce: 'sum' }, CSV],
  ['not JSON \\(.*\\); use value for its text, or set input.format', { map: ({ data }) => data }, { 'a.txt': 'a,b' }],
  ['not JSON \\(.*\\); use value for its text', { input: { store: 'p/' }, map: ({ data }) => data }, ['text']],
  ['as key, not 1970.*; convert it to text', { map: ({ emit }) => emit(new Date(0) as never, 1) }, CSV],
  [
    "values.json\\(\\) got 'Oslo', which was emitted as a string; loop over values itself",
    { map: ({ data, emit }) => emit('', data['city']!), reduce: (key, values, emit) => emit(key, [...values.json()]) },
    CSV,
  ],
  [
    'Maximum call stack size exceeded; the key has at least 2000000 values, so loop',
    {
      mapBatch: ({ emitColumns }) => emitColumns(new Array<string>(2_000_000).fill('k'), 1),
      reduce: (key, values, emit) => emit(key, Math.max(...[...values].map(Number))),
    },
    CSV,
  ],
])('a natural mistake fails with /%s/ and its line', async (message, job, records) => {
  await expect(runLocal(defineJob(job), records)).rejects.toThrow(new RegExp(`${message}.*mistakes\\.spec\\.ts:\\d+`));
});

it.each<JobDefinition['map'] & {}>([
  ({ emit }) => Promise.all([1].map(async (value) => emit('k', value))),
  () => Promise.reject(new Error('unseen')),
])('a map that returns a promise is told to be async, and is not skipped (%#)', async (map) => {
  await expect(runLocal(defineJob({ map, onError: 'skip' }), ['a'])).rejects.toThrow(
    /map returned a promise.*write `async map/,
  );
});

it('a named reducer whose record is refused names the option for its fields', async () => {
  const job = defineJob({ map: ({ emit }) => emit('a', 1), reduce: 'sum' });
  const settings = { ...describeJob(job).settings, outputCollection: { collection: 'totals' } };
  const done = (): Promise<void> => Promise.resolve();
  const sink = {
    resumed: undefined,
    format: 'store',
    due: false,
    add() {},
    save: done,
    finish: done,
    close: done,
  } as const;
  const openSink = () => ({ ...sink, refusal: () => 'the field "id" is missing' });
  await expect(runJob(job, CSV, { settings, openSink })).rejects.toThrow(
    `"id" is missing; the reducer 'sum' fills only the fields 'key' and 'value', which output.fields names`,
  );
});

describe('the text of a thrown error', () => {
  const refused = (port: number): Error => new Error(`connect ECONNREFUSED ::1:${port}`);
  const circle = new Error('circle');
  circle.cause = circle;

  it.each<[string, Error]>([
    [
      'TypeError: fetch failed: first of 2 errors: connect ECONNREFUSED ::1:1',
      new TypeError('fetch failed', { cause: new AggregateError([refused(1), refused(2)]) }),
    ],
    ['AggregateError: none worked: 503', new AggregateError(['503'], 'none worked')],
    ['Error: a: b: c', new Error('a', { cause: new Error('b', { cause: new Error('c') }) })],
    ['Error: lookup: { status: 503 }', new Error('lookup', { cause: { status: 503 } })],
    ['Error: cannot load: gone', new Error('cannot load: gone', { cause: new Error('gone') })],
    ['Error: circle', circle],
    [`Error: ${'x'.repeat(143)}…: the cause`, new Error('x'.repeat(999), { cause: new Error('the cause') })],
  ])('is %s', (text, error) => {
    expect(describeThrown(error).text).toBe(text);
  });
});
