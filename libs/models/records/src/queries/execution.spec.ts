import { readFileSync } from 'node:fs';
import path from 'node:path';
import { CollectionReader } from '../collection-reader';
import { recordOf } from '../layout';
import { parseSort } from '../query-text';
import type { Fields } from '../record-json';
import { ArrayCollection } from '../testing/array-collection';
import { countMatches } from './execution';
import { type PageRequest, readPage } from './page';
import { aggregationOf } from '../totals/aggregation';
import { totalsOf } from './totals-of';

const records = (count: number, fieldsOf: (id: number) => Fields) =>
  Array.from({ length: count }, (_, id) => ({ id, ...fieldsOf(id) }));

async function page(things: ArrayCollection, where: Fields, options: object = {}, request: Partial<PageRequest> = {}) {
  const found = await readPage(things, things.plan(where, options), {
    limit: 3,
    reverse: false,
    bytesMax: Infinity,
    ...request,
  });
  return { ...found, ids: found.rows.map((row) => recordOf(row)['id']) };
}

const totals = (things: ArrayCollection, fields: Fields, options?: object) =>
  totalsOf(things, things.plan({}, options), aggregationOf(fields));

describe('among 30,000 records', () => {
  const things = new ArrayCollection(
    { byState: ['state', 'time'] },
    records(30_000, (id) => ({
      n: id,
      text: 'x'.repeat(200),
      time: id,
      state: id % 2,
      owner: id % 2 === 0 ? null : 'ada',
    })),
  );
  beforeEach(() => {
    things.warnings.length = 0;
    Object.assign(things.work, { steps: 0, pauses: 0, rows: 0, answerBytes: 0 });
  });

  it('a query warns from 1,000 rejected records on, and fails above 10,000', async () => {
    const from = (n: number, options?: object) => page(things, { n: { $gte: n } }, options);
    await from(999);
    expect(things.warnings).toEqual([]);
    expect((await from(10_000)).ids).toEqual([10_000, 10_001, 10_002]);
    expect(things.warnings).toEqual([expect.stringContaining('declare the index byN: ["n"]')]);
    await expect(from(10_001)).rejects.toThrow(
      'examines over 10000 records that do not match; declare the index byN: ["n"]',
    );
    await expect(countMatches(things, things.plan({ owner: null }))).rejects.toMatchObject({
      kind: 'failed-precondition',
    });
    expect((await from(29_998, { scan: true })).ids).toEqual([29_998, 29_999]);
    expect(things.warnings).toHaveLength(1);
  });

  it('a full page does not fail for the records after it', async () => {
    expect(await page(things, { n: { $lt: 3 } })).toMatchObject({
      ids: [0, 1, 2],
      cursor: expect.any(String) as string,
    });
  });

  it('a sort in memory fails above 10,000 records, and with scan sends only the best of each step', async () => {
    const sort = { n: 'desc' };
    expect((await page(things, { id: { $lt: 10_000 } }, { sort })).ids).toEqual([9_999, 9_998, 9_997]);
    await expect(page(things, { id: { $lte: 10_000 } }, { sort })).rejects.toThrow(
      'sorts over 10000 records in memory',
    );
    expect((await page(things, {}, { sort, scan: true })).ids).toEqual([29_999, 29_998, 29_997]);
    expect(things.work.answerBytes / things.work.steps).toBeLessThan(2_000);
  });

  it('a merge passes a run without matches only as far as the page goes', async () => {
    const where = { state: { $oneOf: [0, 1] }, owner: { $not: null } };
    expect((await page(things, where, { sort: { time: 'desc' } })).ids).toEqual([29_999, 29_997, 29_995]);
    expect(things.work.rows).toBeLessThan(100);
  });

  it('a count reads no record, pauses, and sends only its number', async () => {
    expect(await countMatches(things, things.plan({ state: 1 }))).toBe(15_000);
    expect(things.work).toMatchObject({ steps: 1, rows: 15_001 });
    expect(things.work.pauses).toBeGreaterThan(1);
    expect(things.work.answerBytes).toBeLessThan(200);
  });

  it.each([
    [false, [20_001, 20_003, 20_005]],
    [true, [9_999, 9_997, 9_995]],
  ])('skip reads no record, and sends one position (reverse: %s)', async (reverse, ids) => {
    expect((await page(things, { state: 1 }, { sort: { time: 'asc' } }, { skip: 10_000, reverse })).ids).toEqual(ids);
    expect(things.work.steps).toBe(2);
    expect(things.work.rows).toBeLessThan(10_020);
    expect(things.work.answerBytes).toBeLessThan(3_000);
  });

  it('skip reads the records that a filter needs, but sends none of them', async () => {
    const where = { state: 1, n: { $gte: 200 } };
    expect((await page(things, where, {}, { skip: 5_000 })).ids).toEqual([10_201, 10_203, 10_205]);
    expect(things.work.answerBytes).toBeLessThan(2_000);
  });

  it('skip has the same result from a node of release 0.5.0, which returns every match', async () => {
    const delegate = (key: Buffer, step: string) =>
      things.view.delegate!(key, step.replace('"positions"', '"unknown"'));
    const scope = { layout: things.layout, view: { ...things.view, delegate } };
    const request = { skip: 1_000, limit: 1, reverse: false, bytesMax: Infinity };
    expect((await readPage(scope, things.plan({ state: 1 }), request)).rows.map(recordOf)).toMatchObject([
      { id: 2_001 },
    ]);
    expect(things.work.rows).toBeGreaterThan(2_000);
  });

  it('skip passes over a plan that is too wide for one step', async () => {
    const where = { id: { $oneOf: Array.from({ length: 3_000 }, (_, id) => id) } };
    const wide = new ArrayCollection(
      { byId: ['id', 'time'] },
      records(3_000, (id) => ({ time: -id })),
    );
    const found = await page(wide, where, { sort: { time: 'asc' }, index: 'byId' }, { skip: 2_000 });
    expect(found.ids).toEqual([999, 998, 997]);
  });

  it('totals add up over several steps', async () => {
    expect(await totals(things, { by: ['owner'], sum: ['n'], max: ['n'] })).toEqual([
      { group: { owner: null }, count: 15_000, sum: { n: 14_999 * 15_000 }, max: { n: 29_998 } },
      { group: { owner: 'ada' }, count: 15_000, sum: { n: 15_000 ** 2 }, max: { n: 29_999 } },
    ]);
    expect(things.work.steps).toBeGreaterThan(1);
    await expect(totals(things, { by: ['n'] })).rejects.toThrow('over 10000 groups');
  });
});

it('large records are sorted across steps, and select leaves their bulk at the node', async () => {
  const things = new ArrayCollection(
    { byA: ['a'] },
    records(20, (id) => ({ a: id % 2, b: id, text: 'x'.repeat(800_000) })),
  );
  const sort = { a: 'asc', b: 'desc' };
  const expected = [18, 16, 14, 12, 10, 8, 6, 4, 2, 0, 19, 17];
  expect((await page(things, {}, { sort, select: ['id', 'missing'] }, { limit: 12 })).rows.map(recordOf)).toEqual(
    expected.map((id) => ({ id })),
  );
  expect(things.work.answerBytes).toBeLessThan(2_000);
  expect((await page(things, {}, { sort }, { limit: 12 })).ids).toEqual(expected);
});

it('a record counts once, whatever number of its entries and branches match', async () => {
  const things = new ArrayCollection({ byTags: ['tags'], byA: ['a'] }, [{ id: 0, a: 1, tags: [1, 2, 3] }]);
  for (const where of [{ tags: { $oneOf: [1, 3] } }, { tags: { $gt: 1 } }, { $anyOf: [{ a: 1 }, { tags: 3 }] }])
    expect(await countMatches(things, things.plan(where))).toBe(1);
});

it('a rejected record with many entries counts once towards the limit', async () => {
  const tags = Array.from({ length: 20 }, (_, tag) => tag);
  const things = new ArrayCollection(
    { byTags: ['tags', 'n'] },
    records(600, (n) => ({ tags, n })),
  );
  expect(await countMatches(things, things.plan({ tags: { $gte: 0 }, n: { $gte: 590 } }))).toBe(10);
  expect(things.warnings).toEqual([]);
});

it('a value that is too long for an index matches nothing, and still works as a bound', async () => {
  const things = new ArrayCollection({ byA: ['a'] }, [
    { id: 0, a: 'x' },
    { id: 1, a: 'y' },
  ]);
  const long = 'x'.repeat(5_000);
  const pages = [{ a: long }, { id: long }, { a: { $gt: long } }, { a: { $lt: long } }].map((where) =>
    page(things, where),
  );
  expect((await Promise.all(pages)).map(({ ids }) => ids)).toEqual([[], [], [1], [0]]);
});

it.each([
  [[1, '2'], 'is a string: sum takes numbers, or bigints (at the record {"id":1})'],
  [[1, 2n], 'has both numbers and bigints'],
  [[1e308, 1e308], 'too large for a number'],
])('the sum of %p is refused', async (values, text) => {
  await expect(
    totals(
      new ArrayCollection(
        {},
        records(2, (id) => ({ n: values[id] })),
      ),
      { sum: ['n'] },
    ),
  ).rejects.toThrow(text);
});

it('totals without records have one row, and bigints add up exactly', async () => {
  expect(await totals(new ArrayCollection({}), { sum: ['n'], min: ['n'] })).toEqual([
    { group: {}, count: 0, sum: { n: 0 }, min: { n: null } },
  ]);
  const [total] = await totals(
    new ArrayCollection(
      {},
      records(2, (id) => ({ n: 2n ** 70n + BigInt(id) })),
    ),
    { sum: ['n'] },
  );
  expect(total?.sum?.['n']).toBe(2n ** 71n + 1n);
});

it('a query notices that its guess of the indexes is outdated', async () => {
  const things = new ArrayCollection({ byA: ['a'] }, [{ id: 0, a: 1 }]);
  const reader = new CollectionReader(things.layout);
  reader.known = { definition: new ArrayCollection({}).definition, version: 0n, value: Buffer.alloc(0) };
  const request = { limit: 1, reverse: false, bytesMax: Infinity };
  const { plan } = await reader.run(things.view, things.plan({ a: 1 }).query, (scope, best) =>
    readPage(scope, best, request),
  );
  expect(plan.sources[0]?.index?.name).toBe('byA');
});

describe('a cursor', () => {
  const all = records(6, (id) => ({ a: 1, b: 1, n: -id, secret: 'x' }));
  const [older, newer] = [
    new ArrayCollection({ one: ['a', 'n'] }, all),
    new ArrayCollection({ one: ['a', 'n'], two: ['a', 'b'] }, all),
  ];
  const where = { a: 1, b: 1 };
  const FORMS = [{}, { sort: { id: 'desc' } }];

  it.each(FORMS)('of a query with %j outlives a better index', async (options) => {
    const { ids, cursor } = await page(older, where, options);
    expect([ids, (await page(newer, where, options, { after: cursor })).ids]).toEqual([
      [5, 4, 3],
      [2, 1, 0],
    ]);
  });

  const frozenIn = (format: number): string[] =>
    readFileSync(path.join(__dirname, `../../testdata/query-cursors-${format}.txt`), 'utf8').split('\n');
  const withSecret = (cursorSecret: string | undefined): ArrayCollection => {
    const things = new ArrayCollection({ one: ['a', 'n'] }, all);
    Object.assign(things.definition, { cursorSecret });
    return things;
  };

  it('has format 2 in a collection with a secret, and format 1 without', async () => {
    for (const [at, options] of FORMS.entries()) {
      expect((await page(older, where, options)).cursor).toBe(frozenIn(2)[at]);
      expect((await page(withSecret(undefined), where, options)).cursor).toBe(frozenIn(1)[at]);
    }
  });

  it('shows no field, key or condition, and not their exact length', async () => {
    const cursorsOf = async (mail: string, options: object): Promise<Buffer[]> => {
      const people = records(6, (id) => ({ id: `private-${id}`, team: 'private', mail: mail + id }));
      const things = new ArrayCollection({ byTeam: ['team', 'mail'] }, people);
      const { cursor = '' } = await page(things, { team: 'private' }, options);
      const { previous = '' } = await page(things, { team: 'private' }, options, { after: cursor });
      return [cursor, previous].map((each) => Buffer.from(each, 'base64url'));
    };
    for (const options of [{ select: ['n'] }, { select: ['n'], sort: { mail: 'asc' } }]) {
      const [short, long] = [await cursorsOf('private', options), await cursorsOf('private-x', options)];
      expect(Buffer.concat(short).includes('private')).toBe(false);
      expect(short.map(({ length }) => length)).toEqual(long.map(({ length }) => length));
    }
  });

  it('is refused after any change, and with another secret or none', async () => {
    const { cursor = '' } = await page(older, where);
    const bytes = Buffer.from(cursor, 'base64url');
    const changed = [...bytes].flatMap((byte, at) => [bytes.with(at, byte ^ 1), bytes.subarray(0, at || 1)]);
    for (const after of [...changed.map((each) => Buffer.from(each).toString('base64url')), `${cursor}=`])
      await expect(page(older, where, {}, { after })).rejects.toThrow('not a cursor');
    for (const secret of [undefined, Buffer.alloc(64).toString('base64')])
      await expect(page(withSecret(secret), where, {}, { after: cursor })).rejects.toThrow('not a cursor');
  });

  it.each([1, 2])('of format %d still opens', async (format) => {
    const frozen = frozenIn(format);
    for (const [at, options] of FORMS.entries())
      expect((await page(newer, where, options, { after: frozen[at] })).ids).toEqual([2, 1, 0]);
  });

  it('of format 1 still opens in the orders of release 0.5.0, with an index and without', async () => {
    const frozen = readFileSync(path.join(__dirname, '../../testdata/query-cursors-1-orders.txt'), 'utf8').split('\n');
    const posts = records(6, (id) => ({ n: id % 3 || null, title: `${'bAaBcC'[id]} tea` }));
    const indexes = {
      byRank: { fields: ['n', 'title'], nullsHigh: ['n'], descending: ['title'], ignoreCase: ['title'] },
      byText: { fields: [], words: ['title'] },
    };
    const [indexed, bare] = [new ArrayCollection(indexes, posts), new ArrayCollection({}, posts)];
    const sorted = (...fields: string[]) => ({ sort: parseSort(fields.join()) });
    const queries = [
      [{}, sorted('n:asc:nulls-last', 'title:desc:ignore-case'), [indexed, bare], [2, 3, 0]],
      [{}, sorted('n:desc:nulls-first'), [indexed, bare], [2, 4, 1]],
      [{}, sorted('n:asc', 'title:desc'), [indexed, bare], [1, 2, 5]],
      [{ title: { $hasWords: 'tea' } }, {}, [indexed], [3, 4, 5]],
    ] as const;
    for (const [at, [condition, options, collections, ids]] of queries.entries())
      for (const things of collections)
        expect((await page(things, condition, options, { after: frozen[at] })).ids).toEqual(ids);
  });

  it('allows other bounds, but no other value, order or direction', async () => {
    const { cursor: after } = await page(older, where);
    expect((await page(older, { ...where, n: { $lt: 0 } }, {}, { after })).ids).toEqual([2, 1]);
    for (const [other, options, reverse] of [
      [{ a: 1, b: 2 }, {}, false],
      [where, FORMS[1], false],
      [where, {}, true],
    ] as const)
      await expect(page(older, other, options, { after, reverse })).rejects.toThrow(
        'after is not a cursor of this query',
      );
  });

  it('cannot lead a query to an unrelated index', async () => {
    const things = new ArrayCollection({ bySecret: ['secret'] }, all);
    const { cursor: after } = await page(things, {}, { index: 'bySecret' });
    await expect(page(things, {}, {}, { after })).rejects.toThrow('an index that the query can no longer read');
  });

  it('leads back from a page whose records were all deleted', async () => {
    const shorter = new ArrayCollection({}, all.slice(0, 3));
    const empty = await page(shorter, {}, {}, { after: (await page(older, {})).cursor });
    expect([empty.ids, (await page(shorter, {}, {}, { before: empty.previous })).ids]).toEqual([[], [0, 1, 2]]);
  });
});

it('a sort in memory fails above 256 MiB, but a page that ends by size keeps only what it returns', async () => {
  const text = 'x'.repeat(1_000_000);
  const things = new ArrayCollection(
    {},
    records(275, (id) => ({ n: id, text })),
  );
  const options = { sort: { n: 'desc' } };
  await expect(page(things, {}, options, { limit: 300 })).rejects.toThrow('over 256 MiB');
  const bySize = { limit: 300, bytesMax: 2 << 20 };
  const first = await page(things, {}, options, bySize);
  const second = await page(things, {}, options, { ...bySize, after: first.cursor });
  expect([...first.ids, ...second.ids]).toEqual([274, 273, 272, 271, 270, 269]);
});
