import type { Expiry, Row } from '@synod/messages';
import { checkCollection } from './check';
import { CollectionReader } from './collection-reader';
import { encodeDefinition } from './definition';
import { encodeDraft } from './draft';
import { withIndexOptions } from './index-options';
import { ENTRIES, recordOf, RECORDS } from './layout';
import { type Plan, planOf } from './plans/planner';
import { withoutVersions } from './plans/query';
import { countMatches, explainQuery } from './queries/execution';
import { readPage } from './queries/page';
import { totalsOf } from './queries/totals-of';
import type { Fields } from './record-json';
import type { RowView } from './row-view';
import { withDeclaration } from './rules/declaring';
import { ArrayCollection, type Indexes } from './testing/array-collection';
import { aggregationOf, pathsOf } from './totals/aggregation';
import { packed } from './tuple';
import { planRows } from './write-plan';

const BY_STATUS = { byStatus: { fields: ['status'], stores: ['cents', 'title'] } };
const OPEN = { status: 'open' };
const ORDERS = Array.from({ length: 20 }, (_, id) => ({
  id,
  status: id % 2 === 0 ? 'open' : 'paid',
  cents: id,
  body: 'x'.repeat(2_000),
}));

/** Collection whose queries run in this process, so that a test sees which rows they read. */
function collectionOf(indexes: Indexes, records: readonly Fields[], change = (row: Row): Row => row) {
  const things = new ArrayCollection(indexes, records);
  const { layout, definition } = things;
  const read = { records: 0 };
  const seen = (row: Row): Row => {
    if (layout.placeOf(row.key).startsWith(RECORDS)) read.records++;
    return change(row);
  };
  const view: RowView = {
    read: async (keys) => (await things.view.read(keys)).map((row) => row && seen(row)),
    async scan(range, limit) {
      const { rows, after } = await things.view.scan(range, limit);
      return { rows: rows.map(seen), after };
    },
  };
  const scope = { view, layout };
  const plan = (where: Fields, options?: object): Plan =>
    planOf(layout, definition, withoutVersions(things.plan(where, options).query));
  return {
    things,
    scope,
    read,
    plan,
    async find(where: Fields, options?: object, within: Partial<RowView> = {}) {
      const request = { limit: 100, reverse: false, bytesMax: Infinity };
      const { rows } = await readPage({ layout, view: { ...view, ...within } }, plan(where, options), request);
      return rows.map(recordOf);
    },
    totals(where: Fields, options: Fields) {
      const aggregation = aggregationOf(options);
      const query = { ...things.plan(where).query, uses: pathsOf(aggregation) };
      return totalsOf(scope, planOf(layout, definition, query), aggregation);
    },
  };
}

describe('a query of an index with stores', () => {
  it('reads no record for a filter, a sort, a select or a total that needs no other field', async () => {
    const { find, totals, plan, scope, read } = collectionOf({ plain: ['status'], ...BY_STATUS }, ORDERS);
    const where = { ...OPEN, cents: { $gte: 15 } };
    expect(await find(where, { sort: { cents: 'desc' }, select: ['id', 'status'] })).toEqual([
      { id: 18, ...OPEN },
      { id: 16, ...OPEN },
    ]);
    expect(await countMatches(scope, plan(where))).toBe(2);
    expect(await totals({}, { by: ['status'], sum: ['cents'] })).toMatchObject([
      { sum: { cents: 90 } },
      { sum: { cents: 100 } },
    ]);
    expect(read.records).toBe(0);
  });

  it('reads only the records that pass the filter, if it needs other fields', async () => {
    const { find, read } = collectionOf(BY_STATUS, ORDERS);
    expect(await find({ ...OPEN, cents: { $gte: 15 } })).toEqual([ORDERS[16], ORDERS[18]]);
    expect(read.records).toBe(2);
  });

  it('reads the records for a field that the index lacks', async () => {
    const records = [2, 1].map((rank, id) => ({ id, ...OPEN, rank }));
    const { find, totals } = collectionOf(BY_STATUS, records);
    expect(await find(OPEN, { select: ['rank'] })).toEqual([{ rank: 2 }, { rank: 1 }]);
    expect(await find({ ...OPEN, rank: 1 }, { select: ['id'] })).toEqual([{ id: 1 }]);
    expect(await find(OPEN, { sort: { rank: 'asc' }, select: ['id'] })).toEqual([{ id: 1 }, { id: 0 }]);
    expect(await totals(OPEN, { sum: ['rank'] })).toMatchObject([{ sum: { rank: 3 } }]);
  });

  it('returns exact values, and keeps a missing field apart from null', async () => {
    const values = [null, [], 1n, new Date(5), Uint8Array.of(1), { $date: 'x' }, [[1], { a: null }], 'É\0😀'];
    const records = [
      { id: 'A', status: 'Open' },
      ...values.map((title, id) => ({ id: `b${id}`, status: 'oPen', title })),
    ];
    const { find, read } = collectionOf({ byStatus: { ...BY_STATUS.byStatus, ignoreCase: ['status'] } }, records);
    expect(await find({}, { select: ['id', 'status', 'title'] })).toStrictEqual(records);
    expect(read.records).toBe(0);
  });

  it('counts a record with several entries once', async () => {
    const records = [{ id: 1, tags: ['a', 'b', 'c'], cents: 5 }];
    const { totals, read } = collectionOf({ byTag: { fields: ['tags'], stores: ['cents'] } }, records);
    for (const tags of [{ $oneOf: ['a', 'c'] }, { $gte: 'b' }])
      expect(await totals({ tags }, { sum: ['cents'] })).toMatchObject([{ count: 1, sum: { cents: 5 } }]);
    expect(read.records).toBe(0);
  });

  it('needs no record for a field that the where of a partial index settles, unless a union tests it', async () => {
    const indexes = {
      byA: { fields: ['a'], stores: ['b'], where: '{"live":true}' },
      byB: { fields: ['b'], stores: ['a'], where: '{"live":true}' },
    };
    const { find, read } = collectionOf(indexes, [{ id: 1, a: 1, b: 1, live: true }]);
    expect(await find({ a: 1, live: true }, { select: ['b'] })).toEqual([{ b: 1 }]);
    expect(read.records).toBe(0);
    expect(await find({ $anyOf: [{ a: 1 }, { b: 1 }], live: true }, { select: ['b'] })).toEqual([{ b: 1 }]);
  });

  it('reads a nested path as in the record, also where it has two readings', async () => {
    const indexes = { byStatus: { fields: ['status'], stores: ['lines.cents', 'to'] } };
    const lines = [{ cents: 1, text: 'x'.repeat(10_000) }, { cents: 2 }, null];
    const plain = collectionOf(indexes, [{ id: 1, ...OPEN, lines, 'to.zip': 7 }]);
    expect(await plain.totals(OPEN, { sum: ['lines.cents', 'to.zip'] })).toMatchObject([
      { sum: { 'lines.cents': 3, 'to.zip': 7 } },
    ]);
    expect(plain.read.records).toBe(0);
    const unclear = collectionOf(indexes, [{ id: 1, ...OPEN, to: { zip: 1 }, 'to.zip': 2 }]);
    await expect(unclear.totals(OPEN, { sum: ['to.zip'] })).rejects.toThrow(/dot in its name.*"id":1/);
  });

  it('returns the records themselves in a transaction, which may have changed them since its scan', async () => {
    const { find, read } = collectionOf(BY_STATUS, ORDERS);
    expect(await find(OPEN, { select: ['cents'] }, { isWritable: true })).toHaveLength(10);
    expect(read.records).toBe(10);
  });
});

describe('the plan of a query', () => {
  const explained = (indexes: Indexes, records: readonly Fields[], where: Fields, options?: object) => {
    const { scope, plan } = collectionOf(indexes, records);
    return explainQuery(scope.view, scope.layout, plan(where, options));
  };

  it('shows what the stored fields cover', async () => {
    const coverage = async (where: Fields, options?: object) =>
      (await explained(BY_STATUS, [], where, options)).reads[0]?.covers;
    expect(await coverage(OPEN, { select: ['cents'] })).toBe('query');
    expect(await coverage({ ...OPEN, cents: 1 })).toBe('filter');
    expect(await coverage(OPEN)).toBeUndefined();
  });

  it('prefers a narrower index to one with stores, and the key for whole records', async () => {
    const indexes = { ...BY_STATUS, byBoth: ['status', 'cents'] };
    expect((await explained(indexes, [], { ...OPEN, cents: 1 }, { select: ['id'] })).reads[0]?.index).toBe('byBoth');
    expect((await explained(indexes, [], { title: 'a' })).reads[0]?.index).toBe('key');
  });

  it('advises stores only for large records whose used fields fit', async () => {
    const advice = async (records: readonly Fields[], select: string[]) =>
      (await explained({ byStatus: ['status'] }, records, OPEN, { select })).advice;
    expect(await advice(ORDERS, ['id', 'cents'])).toBe(
      'declare the index byStatusWithCents: { fields: ["status"], stores: ["cents"] }',
    );
    expect(await advice(ORDERS, ['body'])).toBeUndefined();
    expect(await advice([{ id: 1, ...OPEN, cents: 1 }], ['cents'])).toBeUndefined();
    const unfit = [...ORDERS, { id: 99, ...OPEN, cents: 'x'.repeat(8_200) }];
    expect(await advice(unfit, ['cents'])).toBeUndefined();
  });

  it('advises no path that lies within another', async () => {
    const indexes = { byStatus: { fields: ['status'], stores: ['buyer.city'] } };
    const { advice } = await explained(indexes, ORDERS, OPEN, { select: ['buyer'] });
    expect(advice).toContain('stores: ["buyer"]');
  });
});

describe('a write', () => {
  const EXPIRES = { ttlMs: 1_000 };

  /** Returns the entries after some writes of one record, as text. */
  function entriesAfter(indexes: Indexes, ...writes: [Fields, Expiry?][]): string[] {
    const { layout, definition } = new ArrayCollection(indexes);
    const rows = new Map<string, Row>();
    for (const [fields, expiry = {}] of writes) {
      const draft = encodeDraft(layout, definition, { id: 1, ...OPEN, ...fields });
      const row = rows.get(draft.place);
      const plan = planRows(layout, definition, draft.place, row && recordOf(row), { draft, expiry }, row);
      for (const { key, value } of plan.writes)
        if (value === undefined) rows.delete(layout.placeOf(key));
        else rows.set(layout.placeOf(key), { key, value, version: 1n });
    }
    return [...rows].filter(([place]) => place.startsWith(ENTRIES)).map(([, { value }]) => packed(value));
  }

  it('of a stored field alone changes the entry', () => {
    expect(entriesAfter(BY_STATUS, [{ cents: 1 }], [{ cents: 2 }])).toEqual([expect.stringContaining('"cents":2')]);
  });

  it('with a deadline leaves no copy, which would outlive the deadline', () => {
    expect(entriesAfter(BY_STATUS, [{ cents: 1 }], [{ cents: 1 }, EXPIRES])).toEqual([
      expect.not.stringContaining('cents'),
    ]);
  });

  it('that ends a deadline adds the copy', () => {
    expect(entriesAfter(BY_STATUS, [{ cents: 1 }, EXPIRES], [{ cents: 1 }])).toEqual([
      expect.stringContaining('"cents":1'),
    ]);
  });

  it('is refused if the carried fields are too large', () => {
    expect(() => entriesAfter(BY_STATUS, [{ title: 'é'.repeat(4_096) }])).toThrow(
      'the fields that the index byStatus carries (id, status, cents, title) have 8227 bytes: at most 8192',
    );
    const status = Array.from({ length: 300 }, (_, at) => at);
    expect(() => entriesAfter(BY_STATUS, [{ status }])).toThrow('in each of 300 entries: at most 262144 in all');
  });
});

it('a check finds a wrong carried value', async () => {
  const falsified = (row: Row): Row =>
    row.value.includes('body')
      ? row
      : { ...row, value: Buffer.from(packed(row.value).replace(':7}', ':8}'), 'latin1') };
  const { things, scope } = collectionOf(BY_STATUS, ORDERS, falsified);
  const { layout, definition } = things;
  const collection = { layout, reader: new CollectionReader(layout), declared: definition };
  expect((await checkCollection(collection, { ...scope.view, readTs: 1n }, 100)).problems).toEqual([
    'the index byStatus carries wrong values of the record {"id":7}',
  ]);
});

describe('a declaration', () => {
  const indexWith = (options: object) => withIndexOptions({ name: 'byN', fields: ['n'], unique: false }, options);

  it('may reorder stores, but not change them', () => {
    const stored = withDeclaration('things', undefined, { key: ['id'], indexes: [indexWith({ stores: ['a', 'b'] })] });
    const declare = (options: object) =>
      withDeclaration('things', stored, { key: ['id'], indexes: [indexWith(options)] });
    expect(declare({ stores: ['b', 'a'] })).toBe(stored);
    for (const options of [{ stores: ['a'] }, {}]) expect(() => declare(options)).toThrow('another name');
  });

  it('with stores gets a format that no writer without them accepts', () => {
    expect(String(encodeDefinition(new ArrayCollection(BY_STATUS).definition))).toContain('"format":6');
  });

  it.each([[{ stores: [] }], [{ stores: 'a' }], [{ stores: [1] }], [{ stores: ['a'], words: ['b'] }]])(
    'refuses %j',
    (options) => {
      expect(() => indexWith(options)).toThrow('stores');
    },
  );
});
