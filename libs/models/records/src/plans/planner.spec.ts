import type { Fields } from '../record-json';
import { ArrayCollection, type Indexes } from '../testing/array-collection';
import { explain } from './explain';
import { placesOf } from './runs';

function explained(indexes: Indexes, where: Fields, options?: object) {
  const things = new ArrayCollection(indexes);
  return explain(things.layout, things.plan(where, options));
}

const BY_TIME = { sort: { time: 'desc' } };

it('a plan merges the ranges of oneOf in the order of the sort, and filters the rest', () => {
  const where = {
    team: 'web',
    status: { $oneOf: ['open', 'new'] },
    owner: { $not: null },
    time: { $gte: new Date(0) },
  };
  expect(explained({ byStatus: ['team', 'status', 'time'] }, where, BY_TIME)).toEqual({
    reads: [
      {
        index: 'byStatus',
        ranges: ['team = "web"', 'status = "new" or = "open"', 'time >= 1970-01-01T00:00:00.000Z'],
        rangeCount: 2,
        filter: '{"owner":{"$not":null}}',
      },
    ],
    sortedInMemory: [],
  });
});

it.each<[string, Indexes, Fields, object?]>([
  [
    'a unique look-up to more values',
    { other: ['a', 'b'], best: { fields: ['c'], unique: true } },
    { a: 1, b: 1, c: 1 },
  ],
  ['more values to a range', { other: ['a', 'c'], best: ['a', 'b'] }, { a: 1, b: 1, c: { $gt: 1 } }],
  ['a range to the order', { other: ['time'], best: ['a'] }, { a: { $gt: 1 } }, BY_TIME],
  ['the order to an exclusion', { other: ['a'], best: ['time'] }, { a: { $not: null } }, BY_TIME],
  ['an exclusion to all records', { best: ['a'] }, { a: { $not: null } }],
  [
    'a partial index to a whole one',
    { other: ['a'], best: { fields: ['a'], where: '{"b":{"$gt":0}}' } },
    { a: 1, b: 2 },
  ],
  [
    'a sorted partial index to the same value',
    { other: ['a'], best: { fields: ['time'], where: '{"a":1}' } },
    { a: 1 },
    BY_TIME,
  ],
  ['an exclusion within anyOf to all records', { best: ['a'] }, { $not: { $anyOf: [{ a: 1 }, { b: 1 }] } }],
  ['the exact case to any case', { other: { fields: ['a'], ignoreCase: ['a'] }, best: ['a'] }, { a: 'x' }],
  ['the older of two equal indexes', { best: ['a'], other: ['b'] }, { a: 1, b: 1 }],
  ['the index that the query names', { other: ['a'], best: ['b'] }, { a: 1 }, { index: 'best' }],
])('the planner prefers %s', (_, indexes, where, options = {}) => {
  expect(explained(indexes, where, options).reads.map(({ index }) => index)).toEqual(['best']);
});

it('anyOf reads an index for each branch only if each has one', () => {
  const where = { $anyOf: [{ a: 1 }, { b: 1 }] };
  expect(explained({ a: ['a'], b: ['b'] }, where).reads.map(({ index }) => index)).toEqual(['a', 'b']);
  expect(explained({ a: ['a'] }, where)).toMatchObject({
    reads: [{ index: 'key' }],
    advice: 'declare the index byB: ["b"]',
  });
});

it('a partial index serves no condition that may match records outside it', () => {
  const indexes = { live: { fields: ['a'], where: '{"b":{"$gt":0}}' } };
  for (const rest of [{}, { b: { $gte: 0 } }, { b: { $oneOf: [1, null] } }, { $anyOf: [{ b: 1 }, { c: 1 }] }])
    expect(explained(indexes, { a: 1, ...rest }).reads).toMatchObject([{ index: 'key' }]);
  expect(() => explained(indexes, { a: 1 }, { index: 'live' })).toThrow('has only the records that match');
});

it.each<[Indexes, Fields, object, string | undefined]>([
  [{}, { b: { $oneOf: [1, 2] }, c: 1 }, BY_TIME, 'declare the index byCBTime: ["c", "b", "time"]'],
  [{}, { a: { $equals: 'x', $ignoreCase: true } }, {}, 'declare the index byA: { fields: ["a"], ignoreCase: ["a"] }'],
  [{ a: ['a'], time: ['time'] }, { a: { $gt: 1 } }, BY_TIME, "pass { index: 'time' } to find"],
  [{ a: ['a'], time: ['time'] }, { a: { $gt: 1 } }, { ...BY_TIME, index: 'time' }, undefined],
  [{}, { a: { $contains: 'x' } }, {}, undefined],
])('with the indexes %j, the advice for %j %j is: %s', (indexes, where, options, advice) => {
  expect(explained(indexes, where, options).advice).toBe(advice);
});

it('a branch with most of the values still gets its ranges', () => {
  const where = { $anyOf: [{ id: { $oneOf: Array.from({ length: 9_000 }, (_, id) => id) } }, { a: 1 }] };
  expect(explained({ a: ['a'] }, where).reads.map(({ rangeCount }) => rangeCount)).toEqual([9_000, 1]);
});

it('no range holds a copy of a long value', () => {
  const { sources } = new ArrayCollection({ ab: ['a', 'b'] }).plan({ a: 'x'.repeat(100_000), b: { $oneOf: [1, 2] } });
  expect(JSON.stringify(sources.map((source) => placesOf(source))).length).toBeLessThan(5_000);
});
