// Compares `has`, totals of relations and sorts by them with SQLite. SYNOD_QUERY_SEEDS=100 runs more seeds.
import { type AnyRecord, type Collection, has, many, not, type Transaction } from '@synod/sdk';
import { type Draws, World } from '@synod/simulation';
import { onCluster, type TestProcess } from '@synod/simulator';
import { type JoinQuery, RandomJoins, type Table, TABLES } from './random-joins';
import { splitAtRandom } from './random-splits';

const SEEDS = Array.from({ length: Number(process.env['SYNOD_QUERY_SEEDS'] ?? 3) }, (_, at) => at + 1);
const QUERIES = 10;

const keyOf = ({ tenant, id }: AnyRecord) => `${String(tenant)}${String(id)}`;
const rowOf = ({ tenant, id, value }: AnyRecord) => ({
  tenant,
  id,
  value: typeof value === 'object' && value !== null ? (value as AnyRecord)['n'] : value,
});

async function prepare({ other }: TestProcess, draws: Draws) {
  const collections = {} as Record<Table, Collection>;
  const joins = new RandomJoins(draws, collections);
  for (const table of TABLES) {
    collections[table] = await other.collection(table, { key: ['tenant', 'id'], indexes: RandomJoins.indexes(draws) });
    await collections[table].insertMany(joins.fill(table));
  }
  return joins;
}

/** Returns the sides that have led, for each query with matches. */
async function compare(joins: RandomJoins, tx?: Transaction) {
  const leads: string[] = [];
  for (let at = 0; at < QUERIES; at++) {
    const { table, condition, include, sort, sql } = joins.query();
    const collection = (tx ? joins.collections[table].in(tx) : joins.collections[table]) as Collection;
    const expected = joins.rows(sql);
    const same = (found: unknown, wanted: unknown) => expect([sql, found]).toEqual([sql, wanted]);
    const query = collection.find(condition.part, { include, sort, ...(at % 2 === 0 && { select: ['tenant', 'id'] }) });
    same((await query.toArray()).map(rowOf), expected);
    same((await pagesOf(query)).map(rowOf), expected);
    same(
      (await query.page({ skip: 2, limit: 3, reverse: true })).records.map(rowOf),
      expected.toReversed().slice(2, 5),
    );
    same([await query.count(), await query.count({ limit: 2 })], [expected.length, Math.min(2, expected.length)]);
    const report = `SELECT kind, count(*) AS count, coalesce(sum(n), 0) AS sum FROM ${table} p WHERE ${condition.sql} GROUP BY 1`;
    const totals = await query.aggregate({ by: ['kind'], sum: ['n'] });
    same(
      totals.map(({ group, count, sum }) => ({ kind: group.kind, count, sum: sum.n })),
      joins.rows(report),
    );
    const unsorted = collection.find(condition.part, { select: ['tenant', 'id'] });
    const keys = expected.map(({ tenant, id }) => ({ tenant, id }));
    same((await pagesOf(unsorted)).toSorted(byKey), keys.toSorted(byKey));
    if (expected.length > 0) leads.push(...((await unsorted.explain()).has ?? []).map(({ lead }) => lead));
  }
  return leads;
}

const byKey = (a: AnyRecord, b: AnyRecord) => keyOf(a).localeCompare(keyOf(b));

/** Reads all pages, and checks that each leads back to the one before. */
async function pagesOf(query: {
  page(options: object): Promise<{ records: AnyRecord[]; cursor?: unknown; previous?: unknown }>;
}) {
  let page = await query.page({ limit: 5 });
  const records = [...page.records];
  while (page.cursor !== undefined) {
    page = await query.page({ limit: 5, after: page.cursor });
    if (records.length === 5) expect((await query.page({ limit: 5, before: page.previous })).records).toEqual(records);
    records.push(...page.records);
  }
  return records;
}

async function compareLive(
  joins: RandomJoins,
  { sleep }: TestProcess,
  { table, condition, include, sort, sql }: JoinQuery,
) {
  const end = new AbortController();
  const shown: { page?: unknown; count?: number } = {};
  const query = joins.collections[table].find(condition.part, { include, sort });
  const following = Promise.all([
    (async () => {
      for await (const { records } of query.live({ limit: 4, signal: end.signal })) shown.page = records.map(rowOf);
    })(),
    (async () => {
      for await (const count of query.liveCount({ signal: end.signal })) shown.count = count;
    })(),
  ]);
  for (let at = 0; at < 2 * QUERIES; at++) {
    const written = joins.pick(TABLES);
    await joins.collections[written].put(joins.put(written));
    await sleep(1_000);
    const expected = joins.rows(sql);
    expect([sql, shown]).toEqual([sql, { page: expected.slice(0, 4), count: expected.length }]);
  }
  end.abort();
  await following;
}

/** Marks the matches in a field that no query reads, so that each still matches at its turn. */
async function compareBulk(joins: RandomJoins, mark: number, tx?: Transaction) {
  const { table, condition, sql } = joins.query();
  const collection = (tx ? joins.collections[table].in(tx) : joins.collections[table]) as Collection;
  const expected = joins.rows(sql).map(keyOf).sort();
  if (tx === undefined)
    expect((await collection.find(condition.part).updateMany({ mark }, { dryRun: true })).changed).toBe(
      expected.length,
    );
  await collection.find(condition.part).updateMany({ mark }, ...(tx ? [] : [{ id: `mark ${mark}` }]));
  expect([sql, (await collection.find({ mark }).toArray()).map(keyOf).sort()]).toEqual([sql, expected]);
}

describe.each(SEEDS)('seed %i', (seed) => {
  it(
    'queries across relations agree with SQLite: whole, split, live, in bulk changes and in a transaction',
    onCluster(
      async (process) => {
        const draws = new World({ seed }).draws('test', 'joins');
        const joins = await prepare(process, draws);
        const leads = await compare(joins);
        await compareBulk(joins, 1);
        for (const table of TABLES) await splitAtRandom(process, draws, table);
        leads.push(...(await compare(joins)));
        await compareBulk(joins, 2);
        for (let at = 0; at < 2; at++) await compareLive(joins, process, joins.query());
        const work = async (tx: Transaction) => {
          for (const table of [...TABLES, ...TABLES]) await joins.collections[table].in(tx).put(joins.put(table));
          await compare(joins, tx);
          await compareBulk(joins, 3, tx);
        };
        await process.other.transaction(work, { timeoutMs: 300_000 });
        expect(new Set(leads)).toEqual(new Set(['parent', 'related']));
      },
      // A cluster that is being upgraded has the client add up.
      { storage: seed % 2 === 0 ? 3 : 1, ...(seed % 3 === 0 && { initialStoreVersion: 7 }) },
    ),
    120_000,
  );
});

async function shop({ synod, other }: TestProcess, count: number) {
  const customers = await synod.collection('customers', { key: ['id'] });
  const orders = await synod.collection('orders', { key: ['customerId', 'id'] });
  await customers.insertMany(Array.from({ length: count }, (_, id) => ({ id })));
  const theirs = await other.collection('orders');
  const order = (customerId: number) => theirs.put({ customerId, id: 1 });
  return { customers, order, hasNoOrder: not(has(many(orders, { customerId: 'id' }))) };
}

it(
  'a transaction runs again if another client adds a record that its has has missed',
  onCluster(async (process) => {
    const { customers, order, hasNoOrder } = await shop(process, 1);
    const counts: number[] = [];
    await process.synod.transaction(async (tx) => {
      counts.push(await customers.in(tx).find(hasNoOrder).count());
      if (counts.length === 1) await order(0);
      await customers.in(tx).put({ id: 2 });
    });
    expect(counts).toEqual([1, 0]);
  }),
);

it(
  'a bulk change skips a record that gains a related record before its turn',
  onCluster(async (process) => {
    const { customers, order, hasNoOrder } = await shop(process, 3);
    let ordering: Promise<unknown> | undefined;
    await customers.find(hasNoOrder).updateMany(async (customer) => {
      await (ordering ??= order(2));
      return { ...customer, isIdle: true };
    });
    expect(await customers.find({ isIdle: true }, { select: ['id'] }).toArray()).toEqual([{ id: 0 }, { id: 1 }]);
  }),
);
