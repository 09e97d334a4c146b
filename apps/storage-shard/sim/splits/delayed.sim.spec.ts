import { placeOfKey } from '@synod/messages';
import { orderSplit, readStoreState, StoreAdmin } from '@synod/metadata';
import { Layout } from '@synod/records';
import { onCluster, type TestProcess } from '@synod/simulator';
import { ConsistencyChecks } from '../../src/maintenance/consistency/consistency-checks';

/** A default size of 4 GiB becomes 32 KiB, and one of 16 GiB becomes 128 KiB. */
const THREE_NODES = { storage: 3, splitSizeScale: 2 ** -17 };
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const beginningOf = (name: string): string => placeOfKey(new Layout(name).prefix);

/** Puts `count` records of about 1 KiB into each collection. */
async function fill({ synod }: TestProcess, names: readonly string[], count: number): Promise<void> {
  for (const name of names) {
    const things = await synod.collection(name, { key: ['id'], indexes: { byN: ['n'] } });
    await Promise.all(range(count).map((id) => things.put({ id, n: id, text: 'x'.repeat(900) })));
  }
}

function cutsOf({ synod }: TestProcess): string[] {
  return synod.store.routing.map.descriptors.flatMap(({ start, parent }) => (parent === undefined ? [] : start)).sort();
}

function isDivided(process: TestProcess, name: string): boolean {
  return cutsOf(process).some((cut) => cut.startsWith(beginningOf(name)) && cut !== beginningOf(name));
}

it(
  'three nodes cut only between collections, also while one is down, until a collection is too large',
  onCluster(async (process) => {
    await fill(process, ['a', 'b'], 80);
    await process.sleep(30_000);
    expect(cutsOf(process)).toEqual([beginningOf('b')]);
    process.cluster.storage[2]!.kill('power');
    await fill(process, ['a'], 100);
    await process.sleep(30_000);
    expect(cutsOf(process)).toEqual([beginningOf('b')]);
    process.cluster.storage[2]!.start();
    await fill(process, ['a'], 180);
    await process.sleep(30_000);
    expect([isDivided(process, 'a'), isDivided(process, 'b')]).toEqual([true, false]);
  }, THREE_NODES),
);

it(
  'on three nodes, a hashed shard stays whole as long as a collection does',
  onCluster(
    async ({ synod, sleep }) => {
      for (const [count, shardCount] of [
        [90, 1],
        [180, 2],
      ] as const) {
        await Promise.all(range(count).map((at) => synod.kv.put(`k${at}`, 'x'.repeat(1_000))));
        await sleep(30_000);
        expect(synod.store.routing.map.heirsOf(0)).toHaveLength(shardCount);
      }
    },
    { ...THREE_NODES, shards: 1, autoSplits: true },
  ),
);

it(
  'a fourth node starts the delayed splits one after another',
  onCluster(async (process) => {
    const names = ['a', 'b', 'c'];
    await new StoreAdmin(process.asOperator()).changeSettings({ graceMs: 10_000 });
    await fill(process, names, 40);
    await process.sleep(40_000);
    expect(cutsOf(process)).toEqual(['b', 'c'].map(beginningOf));
    process.cluster.addStorage().start();
    const { routing } = process.synod.store;
    let pendingMax = 0;
    routing.store.onChange(() => (pendingMax = Math.max(pendingMax, routing.map.pendingCount)));
    while (!names.every((name) => isDivided(process, name))) await process.sleep(1_000);
    expect(pendingMax).toBe(1);
  }, THREE_NODES),
);

it(
  'a large shard waits while another split is held up, and splits after it',
  onCluster(async (process) => {
    const { synod, asOperator, sleep } = process;
    await fill(process, ['a', 'b'], 1);
    // A split begins only after its replicas have been found equal.
    const check = jest.spyOn(ConsistencyChecks.prototype, 'findsEqual').mockResolvedValue(false);
    await orderSplit(asOperator(), 0);
    await fill(process, ['a', 'b'], 30);
    await sleep(30_000);
    expect(synod.store.routing.map.pendingCount).toBe(1);
    check.mockRestore();
    await sleep(30_000);
    expect((await readStoreState(asOperator())).descriptors.map(({ start }) => start)).toContain(beginningOf('b'));
  }, THREE_NODES),
);

it(
  'on three nodes, load cuts only between collections',
  onCluster(async (process) => {
    const { synod, cluster, sleep } = process;
    // A simulated load of 10,000 operations a second would take too long, and a setting would allow every cut.
    for (const { host } of cluster.storage) {
      const { store } = host!.routing;
      jest.spyOn(store, 'splitLimits', 'get').mockReturnValue({ ...store.splitLimits, splitLoad: 8 });
    }
    const all = await Promise.all(['a', 'b'].map((name) => synod.collection(name, { key: ['id'] })));
    for (const round of range(200))
      await Promise.all([sleep(1_000), ...range(24).map((at) => all[at % 2]!.get({ id: (7 * at + round) % 50 }))]);
    expect(cutsOf(process)).toEqual([beginningOf('b')]);
  }, THREE_NODES),
);
