import { collectionPrefix } from '@synod/messages';
import { onCluster, type TestProcess } from '@synod/simulator';
import { open } from './stock';

const DEFINITION = collectionPrefix('stock');
const FAR = { roundTripUs: 20_000, shards: 4 };
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** Writes the definition again, as a change of indexes does. Returns the number of runs. */
async function redefine({ other }: TestProcess): Promise<number> {
  let runs = 0;
  await other.store.transactions.run(async (tx) => {
    runs++;
    tx.put(DEFINITION, (await tx.get(DEFINITION))!);
  });
  return runs;
}

it.each(['whole', 'split'])(
  'slow writers and constant changes of the definition both commit within a few runs, in a collection that is %s',
  (layout) =>
    onCluster(async (process) => {
      const { synod, sleep } = process;
      const stock = await open(process, layout);
      const runs = range(12).map(() => 0);
      const insert = (id: number) =>
        synod.transaction(async (tx) => {
          runs[id]!++;
          await stock.in(tx).insert({ id, seat: id });
          await sleep(150);
        });
      let hasEnded = false;
      const writers = Promise.allSettled(runs.map((_, id) => sleep(70 * id).then(() => insert(id))));
      void writers.then(() => (hasEnded = true));
      const changes: number[] = [];
      while (changes.length < 40) {
        changes.push(await redefine(process));
        if (hasEnded) break;
      }
      await writers;
      expect(Math.max(...runs)).toBeLessThanOrEqual(3);
      expect(Math.max(...changes)).toBeLessThanOrEqual(2);
      expect(await stock.find({}).count()).toBe(runs.length);
      expect((await stock.check()).problems).toEqual([]);
    }, FAR)(),
);

it(
  'far from the shards, transactions with overlapping keys on many shards take turns without a deadlock',
  onCluster(async ({ synod, other, cluster }) => {
    const keys = range(9).map((at) => `key-${at}`);
    await Promise.all(
      range(18).map((number) =>
        (number % 2 === 0 ? synod : other).store.transactions.run(async (tx) => {
          const own = range(4).map((at) => keys[(number + 2 * at) % keys.length]!);
          for (const [at, value] of (await tx.getMany(own)).entries()) tx.put(own[at]!, String(Number(value ?? 0) + 1));
        }),
      ),
    );
    expect((await Promise.all(keys.map((key) => synod.kv.get(key)))).map(Number)).toEqual(keys.map(() => 8));
    expect(cluster.world.probes.counts().get('claim-expired')).toBeUndefined();
  }, FAR),
);

it(
  'a transaction that has waited for a counter runs again if the holder has changed what it has read',
  onCluster(async ({ synod, other, sleep }) => {
    const { routing, transactions } = synod.store;
    await synod.kv.put('counter', '0');
    const shardOf = (key: string): number => routing.shardOf(Buffer.from(key));
    const key = [...'abcdefgh'].find((each) => shardOf(each) !== shardOf('counter'))!;
    for (let sample = 0; sample < 6; sample++) await synod.kv.put(key, '0').then(() => synod.kv.get(key));
    const holder = other.transaction(async (tx) => {
      await tx.get('counter', { lock: true });
      await sleep(700);
      tx.put('counter', '10');
      tx.put(key, '10');
    });
    await sleep(400);
    let runs = 0;
    await transactions.run(async (tx) => {
      runs++;
      tx.put(key, String(Number(await tx.get(key)) + 1));
      tx.increment('counter', 1);
    });
    await holder;
    expect([runs, await synod.kv.get('counter')]).toEqual([2, '11']);
    expect(Number(await synod.kv.get(key))).toBe(11);
  }, FAR),
);

it(
  'at a round trip of 300 ms, a transaction that scans 16 shards gets its turn among writers that never pause',
  onCluster(
    async ({ synod, other, sleep }) => {
      let isBusy = true;
      const writers = range(16).map(async (index) => {
        while (isBusy) await other.kv.put(`item/${index}`, 'x');
      });
      await sleep(5_000);
      let runs = 0;
      await synod.transaction(async (tx) => {
        runs++;
        tx.put('count', String((await tx.entries('item/').toArray()).length));
      });
      isBusy = false;
      await Promise.all(writers);
      expect(runs).toBe(2);
    },
    { roundTripUs: 300_000, shards: 16, storage: 3 },
  ),
);
