// Compares random conditions, sorts and sets of indexes with a filtered array. SYNOD_QUERY_SEEDS=100 runs more seeds.
import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { Layout } from '@synod/records';
import type { AnyRecord, Collection, RecordQuery } from '@synod/sdk';
import { type Draws, World } from '@synod/simulation';
import { onCluster, type TestProcess } from '@synod/simulator';
import { ARRAYS, KEY, RandomQueries, rankOf, sorted, sortOption, valuesOf } from './random-queries';

const SEEDS = Array.from({ length: Number(process.env['SYNOD_QUERY_SEEDS'] ?? 8) }, (_, at) => at + 1);
const QUERIES = 12;

const names = (records: readonly AnyRecord[]) => records.map(({ team, id }) => `${String(team)}/${String(id)}`);

/** Reads all pages, and then goes back from the last to the first. */
async function paged(query: RecordQuery<AnyRecord>, options: { limit: number; reverse: boolean }) {
  let page = await query.page(options);
  const forth = [...page.records];
  while (page.cursor !== undefined)
    forth.push(...(page = await query.page({ ...options, after: page.cursor })).records);
  const back = [...page.records];
  while (page.previous !== undefined)
    back.unshift(...(page = await query.page({ ...options, before: page.previous })).records);
  expect(names(back)).toEqual(names(forth));
  return options.reverse ? forth.reverse() : forth;
}

function totalsByTag(records: readonly AnyRecord[]) {
  const tags = [...new Set(records.flatMap((record) => valuesOf(record, 'tags')))].sort(
    (a, b) => rankOf(a) - rankOf(b),
  );
  return tags.map((tag) => {
    const ids = records.filter((record) => valuesOf(record, 'tags').includes(tag)).map(({ id }) => id as number);
    const [sum, min, max] = [ids.reduce((a, b) => a + b), Math.min(...ids), Math.max(...ids)].map((id) => ({ id }));
    return { group: { tags: tag }, count: ids.length, sum, min, max };
  });
}

async function compare(
  things: Pick<ReturnType<Collection['in']>, 'find'>,
  records: AnyRecord[],
  random: RandomQueries,
  draws: Draws,
) {
  let coveredCount = 0;
  for (let at = 0; at < QUERIES; at++) {
    const { condition, holds, text, sort } = random.query();
    const query = things.find(condition, { sort: sortOption(sort) });
    const matching = sorted(records.filter(holds), sort);
    const found = await query.toArray();
    const label = `${text} ${JSON.stringify([sort, await query.explain()])}`;
    const same = (actual: unknown, expected: unknown) => expect([label, actual]).toEqual([label, expected]);
    same(names(found).sort(), names(matching).sort());
    // The element at which an array sorts depends on the condition, but on no index.
    if (ARRAYS.some((field) => field in sort && text.includes(field.split('.')[0] as string)))
      same(names(found), names(await things.find(condition, { sort: sortOption(sort), index: 'key' }).toArray()));
    else if (Object.keys(sort).length > 0) same(names(found), names(matching));
    const limit = 1 + (found.length >> 3) + draws.below(4);
    same(names(await paged(query, { limit, reverse: draws.chance(1, 2) })), names(found));
    const [skip, reverse] = [1 + draws.below(found.length + 1), draws.chance(1, 2)];
    const listed = names(reverse ? found.toReversed() : found);
    const skipped = await query.page({ skip, limit, reverse });
    same([skip, names(skipped.records)], [skip, listed.slice(skip, skip + limit)]);
    if (skipped.cursor !== undefined) {
      const further = await query.page({ skip: limit, limit, reverse, after: skipped.cursor });
      same(names(further.records), listed.slice(skip + 2 * limit, skip + 3 * limit));
    }
    if (skipped.records.length > 0) {
      const earlier = await query.page({ skip: 1, limit, reverse, before: skipped.previous });
      same(names(earlier.records), listed.slice(Math.max(0, skip - 1 - limit), skip - 1));
    }
    same(await query.first({ reverse: true }), found.at(-1));
    same([await query.count(), await query.count({ limit })], [found.length, Math.min(limit, found.length)]);
    same(await query.aggregate({ by: ['tags'], sum: ['id'], min: ['id'], max: ['id'] }), totalsByTag(matching));
    if (random.kind === 'plain') continue;

    const select = [...KEY, ...random.selection()];
    const selecting = things.find(condition, { sort: sortOption(sort), select });
    const selected = await paged(selecting, { limit, reverse });
    const cut = (record: AnyRecord) =>
      Object.fromEntries(Object.entries(record).filter(([name]) => select.includes(name)));
    // Without a sort, `select` may lead to another index, and so to another order.
    const ordered = (all: AnyRecord[]) => (Object.keys(sort).length > 0 ? all : sorted(all, {}));
    same([select, ordered(selected)], [select, ordered(found).map(cut)]);
    same((await selecting.page({ skip, limit })).records, (await selecting.toArray()).slice(skip, skip + limit));
    if ((await selecting.explain()).reads.some(({ covers }) => covers !== undefined)) coveredCount++;
  }
  return coveredCount;
}

/** Cuts the collection at some of its rows, in the indexes and among the records. */
async function split({ synod, asOperator, sleep }: TestProcess, draws: Draws) {
  const { routing } = synod.store;
  const rows = (await synod.stored.kv.entries({ prefix: new Layout('things').prefix }).toArray()).slice(1);
  for (const at of new Set([1, 2, 3, 4].map(() => draws.below(rows.length)))) {
    const cut = Buffer.from(rows[at]?.keyBytes ?? []);
    const child = await orderSplit(asOperator(), routing.shardOf(cut), placeOfKey(cut));
    while (routing.map.spanOf(child.shard) === undefined) await sleep(10);
  }
}

async function compareAll(process: TestProcess, seed: number, kind: RandomQueries['kind']) {
  const { other } = process;
  const draws = new World({ seed }).draws('test', 'queries');
  const random = new RandomQueries(draws, kind);
  const things: Collection = await other.collection('things', { key: KEY, indexes: random.indexes });
  const records = Array.from({ length: 60 }, (_, at) => random.record(at));
  // The entries of an expiring record carry no fields.
  const expiry = (at: number) => (kind === 'storing' && at % 7 === 0 ? { ttlMs: 86_400_000 } : {});
  await Promise.all(records.map((record, at) => things.insert(record, expiry(at))));
  const coveredWhole = await compare(things, records, random, draws);
  await split(process, draws);
  const coveredSplit = await compare(things, records, random, draws);

  const undo = new Error('undo');
  const inTransaction = other.transaction(
    async (tx) => {
      const written = Array.from({ length: 20 }, (_, at) => random.record(50 + at));
      await Promise.all(written.map((record) => things.in(tx).put(record)));
      await Promise.all(records.slice(0, 8).map((record) => things.in(tx).delete(record)));
      await compare(things.in(tx), [...records.slice(8, 50), ...written], random, draws);
      throw undo;
    },
    { timeoutMs: 300_000 },
  );
  await expect(inTransaction).rejects.toBe(undo);

  const [updated, deleted] = [random.query(), random.query()];
  const change = (record: AnyRecord) => ({
    ...record,
    state: 2,
    tags: ['é'],
    title: 'tea, team',
    visits: Number(record['visits'] ?? 0) + 1,
  });
  await things.find(updated.condition).updateMany(change, { id: 'once' });
  await things.find(deleted.condition).deleteMany({ all: true });
  const left = records
    .map((record) => (updated.holds(record) ? change(record) : record))
    .filter((record) => !deleted.holds(record));
  expect(await things.find({}).toArray()).toEqual(sorted(left, {}));
  expect((await things.check()).problems).toEqual([]);
  if (kind === 'storing') expect(Math.min(coveredWhole, coveredSplit)).toBeGreaterThan(0);
}

describe.each(SEEDS)('seed %i', (seed) => {
  // Only several nodes send batches of records to each other.
  const shape = { storage: seed % 2 === 0 ? 3 : 1 };

  it(
    'queries agree with an array: whole, split, in a transaction and after bulk changes',
    onCluster((process) => compareAll(process, seed, 'plain'), shape),
    120_000,
  );

  it(
    'queries of indexes with stores agree with an array',
    onCluster((process) => compareAll(process, seed, 'storing'), shape),
    120_000,
  );
});
