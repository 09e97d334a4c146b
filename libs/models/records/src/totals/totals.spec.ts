import { Execution } from '../queries/execution';
import type { Fields } from '../record-json';
import type { RowView } from '../row-view';
import { ArrayCollection } from '../testing/array-collection';
import { aggregationOf, isNewAggregation } from './aggregation';
import { periodCall, reportOf } from './report';
import { parseGroups, totalsTable } from './report-text';
import { Totals } from './totals';
import { totalsOf } from '../queries/totals-of';

const at = new Date('2024-01-31T20:00:00Z');
const DAY = periodCall('day', 'at', 'Asia/Shanghai');

const collectionOf = (records: Fields[]) =>
  new ArrayCollection(
    {},
    records.map((record, id) => ({ id, ...record })),
  );

/** @param misread changes each step, as a different node would read it */
async function rowsOf(things: ArrayCollection, options: Fields, misread = (step: string) => step) {
  const view: RowView = { ...things.view, delegate: (key, step) => things.view.delegate!(key, misread(step)) };
  const scope = { layout: things.layout, warn: things.warn, view };
  return totalsTable(options, await totalsOf(scope, things.plan({}), reportOf(options))).rows;
}

it('a sum is not rounded between steps', async () => {
  const things = collectionOf([{ n: 1e30 }, ...Array<Fields>(40_000).fill({ n: 0.01 }), { n: -1e30 }]);
  expect(await rowsOf(things, { sum: ['n'], avg: ['n'] })).toEqual([[40_002, 400, 400 / 40_002]]);
  expect(things.work.steps).toBeGreaterThan(1);
  expect(things.warnings).toEqual([]);
});

it('a step of totals ends after 4,096 groups, and the client joins the groups of all steps', async () => {
  const things = collectionOf(Array.from({ length: 10_000 }, (_, id) => ({ kind: id % 5_000 })));
  const execution = new Execution(things, things.plan({}), { output: aggregationOf({ by: ['kind'] }), reverse: false });
  expect((await execution.step(Number.MAX_SAFE_INTEGER)).subtotals).toHaveLength(4_096);
  expect(await rowsOf(things, { by: ['kind'] })).toEqual(Array.from({ length: 5_000 }, (_, kind) => [kind, 2]));
});

it('a million different values in one group are counted exactly, though steps repeat them', async () => {
  const valuesFrom = (first: number) => Array.from({ length: 1_200 }, (_, n) => `u${(first + n) % 1_000_000}`);
  const things = collectionOf(Array.from({ length: 1_000 }, (_, id) => ({ v: valuesFrom(1_000 * id) })));
  expect(await rowsOf(things, { distinct: ['v'] })).toEqual([[1_000, 1_000_000]]);
  expect(things.work.steps).toBeGreaterThan(20);
});

it('distinct values are refused at their limit, also where the groups have none', () => {
  const aggregation = aggregationOf({ by: ['id'], distinct: ['v'] });
  const [node, client] = [new Totals(aggregation), new Totals(aggregation, Infinity)];
  node.add({ id: 0, v: 'x'.repeat((1 << 20) - 100) });
  const mergeAs = (id: number) => client.merge({ ...node.subtotals()[0]!, by: [id] });
  for (let id = 0; id < 128; id++) mergeAs(id);
  // A known value takes no more memory.
  mergeAs(0);
  expect(() => mergeAs(128)).toThrow('the distinct values of one report exceed their limit of 128 MiB');
});

it.each<[Fields, boolean]>([
  [{ distinct: ['n'] }, true],
  [{ by: parseGroups('dayOf(a),hourOf(b)') }, true],
  [{ by: parseGroups('yearOf(a)') }, true],
  [{ by: parseGroups('dayOf(a),weekOf(b),monthOf(c)'), avg: ['n'], distinct: [] }, false],
])('only distinct counts, hours and years are new to a node of 0.5.0: case %#', (options, isNew) => {
  expect(isNewAggregation(reportOf(options))).toBe(isNew);
});

it('days follow the rules of the client, whichever rules a node has', async () => {
  for (const [zone, warningCount] of [
    ['Asia/Taipei', 0],
    ['Europe/Paris', 1],
    ['Not/Known', 1],
  ] as const) {
    const things = collectionOf([{ at }, {}]);
    expect(await rowsOf(things, { by: [DAY] }, (step) => step.replace('Asia/Shanghai', zone))).toEqual([
      [null, 1],
      ['2024-02-01', 1],
    ]);
    expect(things.warnings).toHaveLength(warningCount);
  }
});

it.each<[string, Fields, Fields[], unknown[][]]>([
  [
    'each counts a single value, and no empty array',
    { each: 'a', sum: ['a'] },
    [{ a: [1, 1, null] }, { a: 5 }, { a: [] }, { a: null }, {}],
    [[4, 7]],
  ],
  ['each reads a name with a dot', { each: 'a.b', by: ['a.b'] }, [{ 'a.b': [1, 1] }], [[1, 2]]],
  ['each finds no inherited field', { each: 'constructor' }, [{}], [[0]]],
  ['two dates of one day count once', { by: [DAY] }, [{ at: [at, new Date(+at + 1)] }], [['2024-02-01', 1]]],
  [
    'distinct tells types apart, and leaves out null',
    { distinct: ['v', 'none'] },
    [
      { v: [1, '1', 1n, true, new Date(1), Buffer.from('1'), 0, '', '\0', 'é', null] },
      { v: [-0, Uint8Array.of(0x31), 'é'] },
      {},
    ],
    [[3, 10, 0]],
  ],
  [
    'a record brings its distinct values into each of its groups',
    { by: ['tags'], distinct: ['v'], sort: { 'distinct.v': 'desc' } },
    [{ tags: ['a', 'b'], v: [1, 2] }, { tags: ['b'], v: [2, 3] }, { tags: ['c'] }],
    [
      ['b', 2, 3],
      ['a', 1, 2],
      ['c', 1, 0],
    ],
  ],
  [
    'a repeated hour sorts by time, not by its text',
    { by: parseGroups('hourOf(at,Europe/Berlin)'), sort: { 'group.at': 'asc' } },
    [{ at: new Date('2024-10-27T01:30Z') }, { at: new Date('2024-10-27T00:30Z') }],
    [
      ['2024-10-27T02:00+02:00', 1],
      ['2024-10-27T02:00+01:00', 1],
    ],
  ],
  ['an average of bigints is a number', { avg: ['n', 'none'] }, [{ n: 1n }, { n: 2n }, {}], [[3, 1.5, null]]],
  ['an average outlasts a sum that is too large', { avg: ['n'] }, [{ n: 1e308 }, { n: 1e308 }], [[2, 1e308]]],
  [
    'an empty sum sorts among bigints',
    { by: ['id'], sum: ['n'], sort: { 'sum.n': 'asc' }, limit: 2 },
    [{ n: 1n }, {}, { n: -1n }],
    [
      [2, 1, -1n],
      [1, 1, 0],
    ],
  ],
])('%s', async (_, options, records, rows) => {
  expect(await rowsOf(collectionOf(records), options)).toEqual(rows);
});

const many = Array.from({ length: 1_000 }, (_, n) => n);

it.each<[string, Fields, Fields]>([
  ['"at" is a string: dayOf takes Dates (at the record', { by: [DAY] }, { at: '2024-01-31' }],
  ['"at" is 7: dayOf takes Dates', { by: [DAY] }, { at: 7 }],
  ['which aggregate cannot compare', { distinct: ['n'] }, { n: { a: 1 } }],
  ['distinct values of one record exceed their limit of 8 MiB', { by: ['a'], distinct: ['b'] }, { a: many, b: many }],
  ['avg takes numbers', { avg: ['n'] }, { n: '7' }],
  ['too large for a number', { sum: ['n'] }, { n: [1e308, 1e308] }],
  ['"Mars/Base" is unknown', { by: parseGroups('dayOf(at,Mars/Base)') }, {}],
  ['"BST" is unknown', { by: parseGroups('dayOf(at,BST)') }, {}],
  ['the time zone of dayOf is null', { by: [periodCall('day', 'at', null as never)] }, {}],
  ['"at" twice', { by: [DAY, 'at'] }, {}],
  ['by takes up to 4', { by: Array(5).fill(DAY) }, {}],
  ['a field of by needs a name', { by: [{ 'synod.period': DAY['synod.period']() }] }, {}],
  ['a field of each needs a name', { each: ['a'] }, {}],
  ['can sort only by count, sum.n', { sum: ['n'], sort: { n: 'desc' } }, {}],
  ['the sort of totals takes', { sort: { count: -1 } }, {}],
  ['limit is 0', { limit: 0 }, {}],
  ['can mean a position', { each: 'a.0' }, { a: [[1]] }],
  ['a dot in its name', { each: 'a', sum: ['a.n'] }, { a: [{ n: 1 }, { n: 2 }], 'a.n': [1, 2] }],
  ['repeat over 4 MiB', { each: 'a', by: ['text'] }, { a: many, text: 'x'.repeat(10_000) }],
  ['over 100000 groups', { each: 'a', by: ['b'] }, { a: many, b: many }],
])('totals are refused with: %s', async (message, options, record) => {
  await expect(rowsOf(collectionOf([record]), options)).rejects.toThrow(message);
});

it.each(['quarterOf(at)', 'dayof(at)', 'dayOf(at', "dayOf('at')", 'dayOf(at)x', 'a,,b', ''])(
  'the text "%s" names no groups',
  (text) => {
    expect(() => parseGroups(text)).toThrow('cannot group by');
  },
);

it('the shape of totals has each option, but no value', async () => {
  const things = collectionOf([]);
  await rowsOf(things, {
    each: 'a',
    by: parseGroups('b, weekOf(at, Asia/Tokyo),c'),
    avg: ['a.n'],
    distinct: ['d'],
    sort: { count: 'desc' },
    limit: 7,
  });
  expect(things.latestStep?.shape).toBe(
    'aggregate each(a) by(b, weekOf(at), c) avg(a.n) distinct(d) sort(count desc) limit(?) using key',
  );
});
