import type { Entry } from '@synod/runtime';
import { simulatedCompression, World } from '@synod/simulation';
import { ModelRows } from '../testing/model-rows';
import { TableStore } from './table-store';

const SIZES = {
  memtableBytes: 2 << 10,
  tableBytes: 1 << 10,
  blockBytes: 256,
  stepBytes: 1 << 10,
  residentBytes: 2 << 10,
  cacheBytes: 16 << 10,
  largeTables: 4,
};
const KEYS = 150;
const NUMBER = Buffer.from('number');

/** Returns the changes of a transaction, as pairs of a key's number and its version. */
const changesOf = (number: number) =>
  Array.from(
    { length: 6 },
    (_, i) => [(number * 37 + i * i * 11) % KEYS, (number + i) % 4 === 0 ? 0 : number] as const,
  );

const textOf = (entries: Iterable<Entry>) =>
  Array.from(entries, ({ key, value }) => `${String(key)}=${String(value)}`).join();

function expectStateAfter(store: TableStore, last: number) {
  const model = new ModelRows(new Uint32Array(KEYS));
  for (let number = 1; number <= last; number++)
    for (const [index, version] of changesOf(number)) model.versions[index] = version;
  const { range, entries } = model.scan(0, KEYS, false);
  const snapshot = store.snapshot();
  expect(textOf(snapshot.range(range))).toBe(textOf({ [Symbol.iterator]: () => entries }));
  snapshot.release();
}

it.each([1, 2, 3, 4, 5, 6])(
  'after kills, power cuts and failed writes, the store holds a prefix with every flushed transaction (seed %i)',
  async (seed) => {
    const world = new World({ seed });
    const draws = world.draws('test', 'n');
    let [durable, starts, compressedStarts] = [0, 0, 0];
    const node = world.addNode('n', async ({ disk, timers }) => {
      // The store begins to compress in the middle of its life, as after an upgrade.
      const compressing = { compression: simulatedCompression(timers), mayCompress: starts >= 20 };
      const store = await TableStore.open({ disk, timers, folder: 't', sizes: SIZES, ...compressing }).catch(
        (error: Error) => {
          if (!error.message.includes('EIO')) throw error;
        },
      );
      if (store === undefined) return;
      starts++;
      if (store.usage.storedBytes < store.usage.recordBytes) compressedStarts++;
      let number = Number(store.get(NUMBER) ?? 0);
      expect(number).toBeGreaterThanOrEqual(durable);
      expectStateAfter(store, number);
      const commitForever = async () => {
        for (;;) {
          const committed = ++number;
          store.transaction((tx) => {
            tx.put(NUMBER, Buffer.from(String(committed)));
            for (const [index, version] of changesOf(committed)) {
              if (version === 0) tx.remove(ModelRows.key(index));
              else tx.put(ModelRows.key(index), ModelRows.value(index, version));
            }
          });
          if (draws.chance(1, 4)) await store.flush().then(() => (durable = committed));
          else await new Promise<void>((resolve) => timers.after(200, resolve));
        }
      };
      commitForever().catch((error: Error) => {
        if (!error.message.includes('EIO')) world.fail(error);
      });
    });
    for (let life = 0; life < 60; life++) {
      node.start();
      await world.run(() => false, draws.between(1_000, 150_000));
      if (draws.chance(1, 4)) node.disk.failNext(draws.pick(['write', 'sync'] as const), 'EIO');
      await world.run(() => false, draws.between(1, 20_000));
      node.kill(draws.pick(['power', 'process'] as const));
      node.disk.mend();
    }
    expect(starts).toBeGreaterThan(30);
    expect(compressedStarts).toBeGreaterThan(5);
    expect(durable).toBeGreaterThan(100);
  },
);
