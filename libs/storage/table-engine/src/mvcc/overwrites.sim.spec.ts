import { World } from '@synod/simulation';
import { TableStore } from '../tables/table-store';
import { Dice } from '../testing/model-rows';
import { SmallDisk } from '../testing/small-disk';
import { removeVersion } from './garbage';
import { Versions } from './versions';

// A storage node with two million keys, at 1/128 of all sizes.
const KEYS = 16_000;
const TABLE = 32 << 10;
const SIZES = {
  memtableBytes: TABLE,
  tableBytes: TABLE,
  blockBytes: 4 << 10,
  stepBytes: TABLE / 4,
  residentBytes: 12 * TABLE,
  cacheBytes: 0,
};
const BACKLOG_BYTES = 4 * TABLE;
const SHARDS = 16;
const BATCH_PUTS = 40;
/** Number of later puts for which a replaced version stays. */
const RETAINED_PUTS = 1_000;
const VALUE = Buffer.alloc(100);
const keyOf = (number: number): Buffer => Buffer.from(`key/${1e6 + number}`);

it('a writer that is faster than the merges does not grow the store beyond twice its keys and values', async () => {
  const world = new World({ seed: 1 });
  const liveBytes = KEYS * (keyOf(0).length + VALUE.length);
  let peakBytes: number | undefined;
  const node = world.addNode('n', async ({ disk: inner, timers }) => {
    const disk = new SmallDisk(inner);
    disk.capacityBytes = 100 * liveBytes;
    const store = await TableStore.open({ disk: disk.disk, timers, folder: 't', sizes: SIZES });
    const shards = Array.from({ length: SHARDS }, (_, shard) => new Versions(Buffer.from([0, 0, shard])));
    const dice = new Dice(1);
    const newest: bigint[] = [];
    const replaced: { number: number; version: bigint }[] = [];
    for (let put = 0; put < 6 * KEYS; put++) {
      const number = put < KEYS ? put : dice.below(KEYS);
      if (put >= KEYS) replaced.push({ number, version: newest[number]! });
      newest[number] = BigInt(put + 1);
      const old = replaced.length > RETAINED_PUTS ? replaced.shift() : undefined;
      store.transaction((tx) => {
        shards[number % SHARDS]!.put(tx, keyOf(number), newest[number]!, VALUE);
        if (old)
          removeVersion(shards[old.number % SHARDS]!, tx, {
            key: keyOf(old.number),
            version: old.version,
            kind: 'plain',
          });
      });
      if (put % BATCH_PUTS > 0) continue;
      await (store.pendingBytes >= BACKLOG_BYTES ? store.flush() : new Promise<void>((go) => timers.after(0, go)));
    }
    peakBytes = disk.capacityBytes - disk.leastFreeBytes;
    return {};
  });
  node.start();
  await world.run(() => peakBytes !== undefined, 3_600_000_000);
  expect(peakBytes! / liveBytes).toBeLessThan(2);
});
