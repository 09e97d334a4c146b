import { countMatches } from '../execution';
import { type PageRequest, readPage } from '../page';
import { totalsOf } from '../totals-of';
import type { Fields } from '../../record-json';
import { ArrayCollection } from '../../testing/array-collection';
import { periodCall, reportOf } from '../../totals/report';
import { decodeBatch, encodeBatch } from './batch';

type Call = (things: ArrayCollection) => Promise<unknown>;

const INDEXES = { byGroup: ['group', 'level'], byTag: ['tags'] };
const BY_GROUP = { index: 'byGroup', scan: true };
const thing = (id: number): Fields => ({
  id,
  group: id % 3,
  level: id % 4,
  tags: [id % 5, id % 7],
  rank: id % 11,
  cents: id === 0 ? 1e30 : id === 1 ? -1e30 : id / 100,
  at: new Date(id * 3_600_000),
  owner: { name: `n${id % 13}` },
  text: 'x'.repeat(200),
});

function thingsOf(count: number, more: (id: number) => Fields = () => ({})): ArrayCollection {
  return new ArrayCollection(
    INDEXES,
    Array.from({ length: count }, (_, id) => ({ ...thing(id), ...more(id) })),
  );
}

/** Reads two pages. */
function pages(where: Fields, options?: object, request?: Partial<PageRequest>): Call {
  return async (things) => {
    const read = (after?: string) =>
      readPage(things, things.plan(where, options), {
        limit: 9,
        reverse: false,
        bytesMax: Infinity,
        after,
        ...request,
      });
    const first = await read();
    return [first, await read(first.cursor)].map(({ rows, cursor, window }) => ({ rows, cursor, window }));
  };
}

function count(where: Fields, options?: object, limit?: number): Call {
  return (things) => countMatches(things, things.plan(where, options), limit);
}

function totals(report: Fields, where: Fields = {}, options: object = BY_GROUP): Call {
  return (things) => totalsOf(things, things.plan(where, options), reportOf(report));
}

const CALLS: Readonly<Record<string, Call>> = {
  'a filter': pages({ group: 1, rank: 3 }),
  'a filter in reverse, with a skip': pages({ group: 1, rank: 3 }, {}, { reverse: true, skip: 5 }),
  'a select': pages({ group: 1 }, { select: ['rank', 'none'] }),
  'a sort by a field that is not selected': pages({ group: 1 }, { select: ['rank'], sort: { 'owner.name': 'desc' } }),
  'a filter on an array with an index': pages({ tags: { $oneOf: [1, 3] }, rank: { $lt: 4 } }),
  'two indexes': pages({ $anyOf: [{ group: 1, rank: 2 }, { tags: 2 }] }, { select: ['id'] }),
  'a count': count({ group: 1, rank: { $lt: 4 } }),
  'a count with a limit': count({ group: 1, rank: { $lt: 4 } }, {}, 17),
  'a count by two indexes': count({ $anyOf: [{ group: 1 }, { tags: 2 }] }),
  'a sum': totals({ sum: ['cents'], avg: ['rank'], min: ['at'], max: ['owner.name'] }),
  'a sum with a later column of the index': totals({ sum: ['cents'] }, { group: { $lt: 2 }, level: 1 }),
  'a sum by an array with an index': totals({ by: ['tags'], sum: ['cents'] }, { tags: { $oneOf: [1, 3] } }, {}),
  'a report by days': totals({ by: [periodCall('day', 'at', 'Asia/Shanghai')], sum: ['rank'] }, { rank: { $gt: 2 } }),
};

describe.each(Object.entries(CALLS))('with %s', (_name, call) => {
  /** Returns the result of the call, and all that its caller or an operator can learn about its work. */
  async function outcomeAt(things: ArrayCollection) {
    return { result: await call(things), warnings: things.warnings, examined: things.latestStep?.spent().examined };
  }

  it('the holders give the results of a whole collection', async () => {
    const things = thingsOf(900);
    const spread = things.split();
    expect(await outcomeAt(things)).toEqual(await outcomeAt(thingsOf(900)));
    expect(spread.work.batches).toBeGreaterThan(0);
    expect(spread.work.fetched).toBe(0);
  });

  it('a holder that declines changes no result', async () => {
    const things = thingsOf(900);
    const spread = things.split();
    let asked = 0;
    spread.declines = () => asked++ % 5 === 1;
    expect(await outcomeAt(things)).toEqual(await outcomeAt(thingsOf(900)));
    expect(asked).toBeGreaterThan(1);
  });
});

it('a sum sends a few bytes for each record', async () => {
  const things = thingsOf(900);
  const spread = things.split();
  await totals({ sum: ['cents'] })(things);
  expect(spread.work.reportBytes).toBeLessThan(3 * 900);
});

it('a select sends no other field', async () => {
  const things = thingsOf(900);
  const spread = things.split();
  await pages({ group: 1 }, { select: ['rank'] })(things);
  expect(spread.work.reportBytes).toBeLessThan(20 * 40);
});

it('a holder stops at the matches that a page wants', async () => {
  const things = thingsOf(900);
  const spread = things.split();
  await pages({ group: 1, rank: { $gte: 0 } })(things);
  expect(spread.work.reportBytes).toBeLessThan(spread.work.batches * 10 * 400);
});

it('a step that fills up within a batch still passes all records of its subtotals', async () => {
  const things = thingsOf(6_000);
  things.split();
  const groups = (await totals({ by: ['id'] })(things)) as Fields[];
  expect(groups.map((group) => group['count'])).toEqual(Array(6_000).fill(1));
  expect(things.work.steps).toBeGreaterThan(1);
});

it('the subtotals of other holders do not count if one has stopped early', async () => {
  const large = (id: number): Fields => ({ text: String(id).padEnd(id % 3 === 0 ? 100_000 : 10) });
  const call = totals({ by: ['text'] });
  const things = thingsOf(300, large);
  things.split();
  const counts = ((await call(things)) as Fields[]).map((group) => group['count']);
  expect(counts).toEqual(Array(300).fill(1));
});

it('after subtotals that were too large, a step asks for smaller batches', async () => {
  const things = thingsOf(200, (id) => ({ users: Array.from({ length: 1_000 }, (_, at) => 1_000 * id + at) }));
  const spread = things.split();
  expect(await totals({ distinct: ['users'] })(things)).toEqual([
    { group: {}, count: 200, distinct: { users: 200_000 } },
  ]);
  expect(spread.work.reportBytes).toBeLessThan(32 * 200_000);
});

it('a holder that declines does not make the later batches smaller', async () => {
  const batchesWith = async (declined: number) => {
    const things = thingsOf(900);
    const spread = things.split();
    let asked = 0;
    spread.declines = () => asked++ === declined;
    await totals({ sum: ['cents'] })(things);
    return spread.work.batches;
  };
  const usual = await batchesWith(-1);
  for (const declined of [0, 1, 2]) expect(await batchesWith(declined)).toBeLessThanOrEqual(2 * usual + 4);
});

it('a holder with other rules for a time zone adds up nothing', async () => {
  const call = CALLS['a report by days'] as Call;
  const things = thingsOf(900);
  things.split().misread = (step) => step.replace('Asia/Shanghai', 'Europe/Paris');
  expect(await call(things)).toEqual(await call(thingsOf(900)));
});

it.each([0, 3, 6])('of 0 and -0, totals show the first, which the record %i has', async (first) => {
  const things = thingsOf(90, (id) => ({ level: 0, n: id < first ? null : id === first ? -0 : 0, group: id % 3 }));
  things.split();
  expect(await totals({ min: ['n'] }, { group: 0 })(things)).toEqual([{ group: {}, count: 30, min: { n: -0 } }]);
});

it('the limit on rejected records is exact, and the slow log has a sample', async () => {
  const things = thingsOf(10_010, (id) => ({ group: 0, level: 0, n: id }));
  things.split();
  const from = (n: number) =>
    readPage(things, things.plan({ group: 0, n: { $gte: n } }), { limit: 1, reverse: false, bytesMax: Infinity });
  await expect(from(10_001)).rejects.toThrow('examines over 10000 records that do not match');
  await expect(from(10_000)).resolves.toMatchObject({ rows: { length: 1 } });
  await count({ group: 0, tags: 9 }, { index: 'byGroup', scan: true })(things);
  expect(things.latestStep?.describe().advice).toContain('tags');
});

describe('a record that a query refuses', () => {
  const flawed = () => thingsOf(900, (id) => (id === 604 ? { cents: 'none', 'owner.name': 'other' } : {}));

  it('fails a sum with its key', async () => {
    const things = flawed();
    things.split();
    await expect(totals({ sum: ['cents'] })(things)).rejects.toThrow('(at the record {"id":604})');
  });

  it('does not fail a page that ends before it', async () => {
    const call = pages({ group: 1, 'owner.name': 'n6' }, {}, { limit: 1 });
    const things = flawed();
    things.split();
    await expect(call(things)).resolves.toEqual(await call(flawed()));
    await expect(pages({ group: 1, 'owner.name': 'n6' })(things)).rejects.toThrow('(at the record {"id":604})');
  });
});

it('a step ends once its records lie at another node', async () => {
  const things = thingsOf(900);
  things.split().nodeOf = () => 'another node';
  expect(await totals({ sum: ['rank'] }, {}, { index: 'key' })(things)).toMatchObject([{ count: 900 }]);
  expect(things.work.steps).toBeGreaterThan(1);
});

it.each([
  ['an unknown source', 'r1', 1],
  ['a place outside the records', 'i1', 0],
  ['an empty place', '', 0],
])('a batch with %s is refused', (_name, text, sourceNumber) => {
  const place = { bytes: Buffer.from(text), start: 0, end: text.length };
  const items = [{ place, shard: 1, sourceNumber, verdict: 'matches' } as const];
  expect(() => decodeBatch(encodeBatch({ items, needsRecords: true, wanted: 1 }), 1)).toThrow('malformed');
});
