import { collectionPrefix, spanHolds } from '@synod/messages';
import { readRange } from '@synod/runtime';
import { MemoryStore } from '@synod/runtime/testing';
import * as fc from 'fast-check';
import { keyText } from '../../state/rows/key-text';
import { RowKeys, ROWS } from '../../state/rows/shard-rows';
import { spanOf } from '../../state/rows/timestamps';
import { movingKeyOf } from '../../state/splits/journal';
import { MovingRows } from './moving-rows';

const keys = new RowKeys(Buffer.of(2, 0, 16));
/** Keys 0 and 100 are the definitions of two collections. */
const keyOf = (id: number) =>
  Buffer.concat([collectionPrefix(id < 100 ? 'a' : 'b'), id % 100 === 0 ? Buffer.alloc(0) : Buffer.of(id)]);

/** Applies writes, and walks through the rows with a seek before each. */
async function walk(writes: readonly { id: number; size: number | undefined; afterMs: number }[], cut: number) {
  const store = new MemoryStore();
  let ts = 0n;
  for (const { id, size, afterMs } of writes) {
    ts += spanOf(afterMs);
    store.transaction((tx) => keys.versions.put(tx, keyOf(id), ts, size === undefined ? size : Buffer.alloc(size)));
  }
  const span = { start: keyText(keyOf(cut)), end: keyText(collectionPrefix('z')) };
  const rows = (await readRange(store, keys.all(ROWS.versions))).map(({ key }) => keys.inShard(key));
  const moving = new MovingRows(store.snapshot(), keys, span, () => Promise.resolve());
  const visited: Buffer[] = [];
  let target: Buffer | undefined = Buffer.alloc(0);
  for (const row of rows) {
    if (target !== undefined && target.compare(row) <= 0) target = await moving.seek(row);
    if (target?.equals(row) === true) visited.push(row);
  }
  return { visited, wanted: rows.filter((row) => spanHolds(span, movingKeyOf(row)!)) };
}

it('a walk meets every moving row, with old versions, large values and the definition', () => {
  const id = fc.constantFrom(0, 1, 2, 3, 100, 101, 102, 103);
  const write = fc.record({ id, size: fc.constantFrom(undefined, 1, 600), afterMs: fc.constantFrom(1, 1_024, 3_000) });
  return fc.assert(
    fc.property(fc.array(write, { maxLength: 30, size: 'max' }), id, async (writes, cut) => {
      const { visited, wanted } = await walk(writes, cut);
      expect(wanted.filter((row) => !visited.includes(row))).toEqual([]);
    }),
    { numRuns: 500 },
  );
});

it('a walk through growing keys meets no row that stays', async () => {
  const { visited, wanted } = await walk(
    Array.from({ length: 100 }, (_, id) => ({ id, size: 600, afterMs: 2_000 })),
    90,
  );
  expect(wanted).toHaveLength(22);
  expect(visited).toEqual(wanted);
});
