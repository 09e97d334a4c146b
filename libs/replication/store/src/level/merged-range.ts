import type { Entry, ForwardRange } from '@synod/runtime';
import { layeredRange } from '../layered-range';
import type { Memtable } from '../memtable';

/**
 * Reads a key range by merging frozen memtables with the entries of the engine. Returns only the newest value of each key.
 * @param tables memtables, newest first
 * @param stored entries of the engine in the same range, in batches
 */
export async function* mergedRange(
  tables: readonly Memtable[],
  stored: AsyncIterable<readonly Entry[]>,
  range: ForwardRange,
): AsyncGenerator<Entry> {
  let left = range.limit ?? Infinity;
  if (left === 0) return;
  const buffered = layeredRange(tables, [], range, () => undefined);
  let next = buffered.next();
  for await (const batch of stored) {
    for (const entry of batch) {
      for (; next.done !== true && next.value.key.compare(entry.key) <= 0; next = buffered.next()) {
        yield next.value;
        if (--left === 0) return;
      }
      if (tables.some((table) => table.get(entry.key) !== undefined)) continue; // The key was overwritten or removed.
      yield entry;
      if (--left === 0) return;
    }
  }
  for (; next.done !== true && left-- > 0; next = buffered.next()) yield next.value;
}
