import { placeOfKey } from '@synod/messages';
import { orderSplit, StoreAdmin } from '@synod/metadata';
import { Layout } from '@synod/records';
import type { Client } from '@synod/sdk';
import { onCluster, type TestProcess } from '@synod/simulator';

const layout = new Layout('things');
const BY_N = { key: ['id'], indexes: { byN: ['n'] } } as const;
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const keyOf = (id: number): Buffer => layout.keyAt(layout.recordPlace(['id'], { id }));

/** Returns the number of records on each ordered shard, in the order of the spans. */
function spread({ store: { routing } }: Client, ids: readonly number[]): number[] {
  const { map } = routing;
  return map.heirsOf(map.hashedCount).map((shard) => ids.filter((id) => map.shardOf(keyOf(id)) === shard).length);
}

async function split({ synod, asOperator, sleep }: TestProcess, shard: number, cut?: Buffer): Promise<void> {
  const child = await orderSplit(asOperator(), shard, cut && placeOfKey(cut));
  while (synod.store.routing.map.spanOf(child.shard) === undefined) await sleep(10);
}

async function cutAt(process: TestProcess, ...ids: number[]): Promise<void> {
  for (const id of ids) await split(process, process.synod.store.routing.shardOf(keyOf(id)), keyOf(id));
}

it.each([
  ['growing keys leave nearly full shards behind', 1, 80],
  ['keys in any order leave shards that are at least about half full', 211, 45],
])('%s', (_name, stride, fewest) =>
  onCluster(async ({ synod, asOperator, sleep }) => {
    await new StoreAdmin(asOperator()).changeSettings({ splitBytes: 100_000 });
    const things = await synod.collection('things', { key: ['id'] });
    for (const at of range(400)) {
      await things.insert({ id: (at * stride) % 400, text: 'x'.repeat(950) });
      await sleep(200);
    }
    await sleep(20_000);
    const counts = spread(synod, range(400));
    expect(Math.min(...counts.slice(0, -1))).toBeGreaterThanOrEqual(fewest);
    expect(Math.max(...counts)).toBeLessThanOrEqual(115);
    expect(await things.find({}).count()).toBe(400);
  })(),
);

it(
  'collections that are too large together are cut apart, and each still writes with one request',
  onCluster(async ({ synod, asOperator, sleep, requests }) => {
    const all = await Promise.all(['a', 'b', 'c'].map((name) => synod.collection(name, BY_N)));
    for (const each of all) await Promise.all(range(40).map((id) => each.insert({ id, n: id, text: 'x'.repeat(950) })));
    await new StoreAdmin(asOperator()).changeSettings({ splitBytes: 60_000 });
    await sleep(30_000);
    const cuts = synod.store.routing.map.descriptors.slice(1).map(({ start }) => start);
    expect(cuts.sort()).toEqual(['b', 'c'].map((name) => placeOfKey(new Layout(name).prefix)));
    requests.length = 0;
    for (const each of all) await each.insert({ id: 40, n: 40 });
    expect(requests.filter((kind) => kind !== 'attest')).toEqual(['mutate', 'mutate', 'mutate']);
    await all[1]!.drop();
    expect(await (await synod.collection('b', BY_N)).find({}, { index: 'byN' }).count()).toBe(0);
    expect(await all[2]!.find({}, { index: 'byN' }).count()).toBe(41);
  }),
);

it(
  'old versions and deleted records cause no split',
  onCluster(async ({ synod, asOperator, sleep }) => {
    await new StoreAdmin(asOperator()).changeSettings({ splitBytes: 100_000 });
    const things = await synod.collection('things', { key: ['id'] });
    for (const round of range(12)) {
      await Promise.all(
        range(60).map((at) => things.put({ id: 30 * round + at, text: 'x'.repeat(at % 2 ? 400 : 2_000) })),
      );
      await sleep(3_000);
      await Promise.all(range(30).map((at) => things.delete({ id: 30 * round + at })));
    }
    expect(synod.store.routing.map.descriptors).toHaveLength(1);
  }),
);

it.each([
  ['a load of reads on many keys splits a shard', 50, 2],
  ['one hot key causes no split', 1, 1],
])('%s', (_name, keyCount, shardCount) =>
  onCluster(async ({ synod, asOperator, sleep }) => {
    await new StoreAdmin(asOperator()).changeSettings({ splitLoad: 80 });
    const things = await synod.collection('things', { key: ['id'] });
    await Promise.all(range(50).map((id) => things.insert({ id })));
    for (let round = 0; round < 240; round++) {
      await Promise.all(range(53).map((at) => things.get({ id: 49 - ((at * 7 + round) % keyCount) })));
      await sleep(500);
    }
    expect(spread(synod, range(50))).toHaveLength(shardCount);
  })(),
);

it(
  'a split overtakes writers of growing keys that never pause, and loses no record',
  onCluster(async ({ synod, asOperator, sleep }) => {
    const things = await synod.collection('things', { key: ['id'] });
    const { routing } = synod.store;
    const text = 'x'.repeat(200_000);
    let count = 0;
    const insertSome = () => Promise.all(range(8).map(() => things.insert({ id: count++, text })));
    for (; count < 48; await sleep(1_000)) await insertSome();
    const child = await orderSplit(asOperator(), routing.map.hashedCount, placeOfKey(keyOf(20)));
    while (routing.map.spanOf(child.shard) === undefined && count < 400) await insertSome();
    expect(spread(synod, range(count))).toEqual([20, count - 20]);
    for (const id of range(count)) expect((await things.get({ id }))?.['text']).toHaveLength(text.length);
  }),
);

it(
  'pages cross full and empty shards in both directions, and the last page has no cursor',
  onCluster(async (process) => {
    const things = await process.synod.collection('things', BY_N);
    await Promise.all(range(30).map((id) => things.insert({ id, n: id })));
    await cutAt(process, -5, 0, 10, 10.2, 10.4, 20, 99);
    for (const [index, reverse, limit] of [
      ['key', false, 10],
      ['key', true, 10],
      ['byN', false, 3],
      ['key', true, 30],
    ] as const) {
      const pages: unknown[][] = [];
      let after: string | undefined;
      do {
        const { records, cursor } = await things.find({}, { index }).page({ limit, reverse, after });
        pages.push(records.map(({ id }) => id));
        after = cursor;
      } while (after !== undefined);
      expect(pages).toHaveLength(30 / limit);
      expect(pages.flat()).toEqual(reverse ? range(30).reverse() : range(30));
    }
    process.requests.length = 0;
    const hosts = process.cluster.storage.flatMap(({ host }) => [...(host?.replicas.hosts.values() ?? [])]);
    const reads = hosts.map((host) => jest.spyOn(host.reads, 'range'));
    await things.find({}).page({ limit: 3, reverse: true });
    expect(process.requests.filter((kind) => kind === 'query')).toHaveLength(1);
    expect(reads.flatMap(({ mock }) => mock.calls)).toHaveLength(2);
  }),
);

it(
  'a list of hashed keys that has begun before two splits yields each key once',
  onCluster(async (process) => {
    const keys = range(400).map((at) => `k${1_000 + at}`);
    await Promise.all(keys.map((key) => process.synod.kv.put(key, 'v')));
    const found: string[] = [];
    for await (const { key } of process.other.kv.entries({ prefix: 'k' })) {
      if (found.push(key) !== 12) continue;
      await split(process, 0);
      await split(process, 3);
    }
    expect(found).toEqual(keys);
  }),
);

it(
  'a collection on several shards can be dropped, and declared again after its rows are collected',
  onCluster(async (process) => {
    const { synod, asOperator, sleep } = process;
    await new StoreAdmin(asOperator()).changeSettings({ retentionMs: 1_000 });
    const things = await synod.collection('things', BY_N);
    await Promise.all(range(20).map((id) => things.insert({ id, n: id })));
    await cutAt(process, 10, 99);
    await things.drop();
    await sleep(30_000);
    const again = await synod.collection('things', BY_N);
    await again.insert({ id: 100, n: 1 });
    expect((await again.find({}, { index: 'byN' }).page()).records).toEqual([{ id: 100, n: 1 }]);
  }),
);

it(
  'a child refuses the snapshots whose versions its parent has collected',
  onCluster(async (process) => {
    const { synod, asOperator, sleep } = process;
    const admin = new StoreAdmin(asOperator());
    await admin.changeSettings({ retentionMs: 1_000 });
    const things = await synod.collection('things', BY_N);
    await things.put({ id: 1, n: 1 });
    const oldTs = await synod.store.timestamps.next();
    await things.put({ id: 1, n: 2 });
    await sleep(10_000);
    // The child gets no safe point of its own for half a minute.
    await admin.changeSettings({ retentionMs: 600_000 });
    await cutAt(process, 0);
    await expect(synod.store.reader.read([keyOf(1)], oldTs, {})).rejects.toMatchObject({ kind: 'expired' });
  }),
);
