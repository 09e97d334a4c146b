// Writes the content of the table as blocks. A map task orders the keys by partition only. A reduce task sorts the keys.
import { BLOCK_BYTES, BlockReader, writePair } from './block';
import { equal, partitionHash } from './bytes';
import { Fold, fold, foldsNumbers, looseKeys, numberSize } from './fold';
import { input, output, Region } from './memory';
import { prefetch, PREFETCH_COUNT } from './prefetch';
import { countUpTo, Item, ITEM_BYTES, itemAt, rankFrom, setItem, sortByBytes, sortByRank } from './sort';
import { keyCount, slotAt, slotCount, Value } from './table';

/** Sort items, one for each key. An item's rank is the key's partition, and its payload is the key's list of values. */
let keys = changetype<Region>(0);
/** Sort items, one for each value of the current key. Each item's payload is the value's repeat count. */
let values = changetype<Region>(0);
let scratch = changetype<Region>(0);
/** Offsets of the next key and the next value to write, in `keys` and `values`. */
let nextKey: usize = 0;
let nextValue: usize = 0;

/** Sorts the keys, and puts them all into partition 0. */
export function orderByKey(): void {
  listKeys();
  sortByBytes(keys, scratch);
  for (let at = keys.start; at < keys.start + keys.size; at += ITEM_BYTES) itemAt(at).rank = 0;
}

/**
 * Assigns the keys to partitions. If the `input` buffer is empty, partitions by hash. Otherwise partitions by range, using the keys of the
 * block in `input` as the boundaries.
 */
export function orderByPartition(count: u32): void {
  const boundaries = Region.create();
  const reader = BlockReader.create();
  reader.open(input);
  while (reader.next()) setItem(boundaries.extend(ITEM_BYTES), reader.key, reader.keySize, 0);
  for (let at: usize = 0; at < boundaries.size; at += ITEM_BYTES) rankFrom(itemAt(boundaries.start + at), 0);
  listKeys();
  for (let at = keys.start; at < keys.start + keys.size; at += ITEM_BYTES) {
    const key = itemAt(at);
    prefetchKeys(at - keys.start);
    key.rank = boundaries.size > 0 ? countUpTo(key, boundaries) : partitionHash(key.start, key.size) % count;
  }
  sortByRank(keys, scratch, count);
}

/** Writes the next block of a partition to `output`. Returns the number of pairs, which is 0 at the end of the partition. */
export function drainBlock(partition: u32): u32 {
  let pairs: u32 = 0;
  for (output.size = 0; nextKey < keys.size && output.size < BLOCK_BYTES; pairs++) {
    const key = itemAt(keys.start + nextKey);
    if (key.rank != partition) break;
    if (nextValue == 0) listValues(changetype<Value>(key.payload));
    writeNextValue(key);
    if (nextValue < values.size) continue;
    nextKey += ITEM_BYTES;
    nextValue = 0;
    prefetchKeys(nextKey);
  }
  return pairs;
}

function listKeys(): void {
  keys = looseKeys;
  values = Region.create();
  scratch = Region.create();
  nextKey = nextValue = 0;
  let item = keys.extend(keyCount * ITEM_BYTES);
  for (let index: u32 = 0; index < slotCount; index++) {
    const slot = slotAt(index);
    if (slot.isFree) continue;
    setItem(item, slot.key, slot.keySize, changetype<u32>(slot.values));
    item += ITEM_BYTES;
  }
}

/** Prefetches the next batch of keys and their hash-table slots. Does nothing unless `offset` is the start of a batch. */
function prefetchKeys(offset: usize): void {
  const batchBytes: usize = PREFETCH_COUNT * ITEM_BYTES;
  if (offset % batchBytes != 0) return;
  const end = keys.start + min(offset + batchBytes, keys.size);
  for (let at = keys.start + offset; at < end; at += ITEM_BYTES) {
    const key = itemAt(at);
    prefetch(key.payload);
    prefetch(key.start);
    prefetch(key.start + key.size / 2);
    prefetch(key.start + key.size);
  }
}

/** Fills `values` with a key's values, sorted by their bytes. The sort starts from insertion order, which is often sorted already. */
function listValues(newest: Value): void {
  let size: usize = 0;
  for (let value: Value | null = newest; value != null; value = value.next) size += ITEM_BYTES;
  let item = values.renew(size) + size;
  for (let value: Value | null = newest; value != null; value = value.next) {
    item -= ITEM_BYTES;
    if (foldsNumbers()) setItem(item, changetype<usize>(value), numberSize(value), 1);
    else setItem(item, value.start, value.size, value.repeats);
  }
  if (size > ITEM_BYTES) sortByBytes(values, scratch);
}

/** Writes the next value of a key. Equal string values are merged into one pair with a repeat count. */
function writeNextValue(key: Item): void {
  const value = itemAt(values.start + nextValue);
  let repeats = value.payload;
  for (nextValue += ITEM_BYTES; nextValue < values.size && !foldsNumbers(); nextValue += ITEM_BYTES) {
    const other = itemAt(values.start + nextValue);
    if (!equal(value.start, value.size, other.start, other.size) || repeats > u32.MAX_VALUE - other.payload) break;
    repeats += other.payload;
  }
  writePair(key.start, key.size, value.start, value.size, fold == Fold.Distinct ? 1 : repeats);
}
