// Every key has a place on one line, and a shard owns a span of that line. The place of an ordered key is the key itself. The place of a
// hashed key is `#` and the five digits of its slot, which sorts after all ordered keys. One mechanism therefore splits both kinds of shards.
import type { ScanRange } from './scan-range';
import { hashTag, SLOT_COUNT, slotOf } from '@synod/consistent-hashing';
import { prefixEnd } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import { definitionKeyOf, isDefinitionKey, isOrderedKey, ORDERED_PREFIX } from '../rows/ordered-keys';

/** Places from `start` up to, but without, `end`. Each character stands for one byte. */
export interface Span {
  readonly start: string;
  readonly end: string;
}

/**
 * Epochs that the sender of a request for a range assumes: that of `shard`, then those of the other shards that it reads. The epoch of a
 * shard is the number of its splits. A shard refuses any other, so a split cannot make an answer partial (invariant `ranges-name-their-epoch`).
 */
export interface Epochs {
  /** Absent if all are 0. */
  readonly epochs?: readonly number[] | undefined;
}

const SLOT_MARK = '#';

export const ORDERED_SPAN: Span = spanOfPrefix(ORDERED_PREFIX);

export function placeOfSlot(slot: number): string {
  return SLOT_MARK + String(slot).padStart(5, '0');
}

export function placeOfKey(key: Uint8Array): string {
  if (!isOrderedKey(key)) return placeOfSlot(slotOf(key));
  return (Buffer.isBuffer(key) ? key : Buffer.from(key)).toString('latin1');
}

/** Returns the first slot of a span and the slot after its last; undefined for a span of ordered keys. */
export function slotsOf({ start, end }: Span): readonly [number, number] | undefined {
  return start.startsWith(SLOT_MARK) ? [Number(start.slice(1)), Number(end.slice(1))] : undefined;
}

/** Returns the first span of a root, which is a shard that no split has made. The ordered root follows the hashed ones. */
export function spanOfRoot(root: ShardId, hashedCount: number): Span {
  const width = SLOT_COUNT / hashedCount;
  return root < hashedCount ? { start: placeOfSlot(root * width), end: placeOfSlot((root + 1) * width) } : ORDERED_SPAN;
}

export function spanOwns({ start, end }: Span, key: Uint8Array): boolean {
  const place = placeOfKey(key);
  return start <= place && place < end;
}

/**
 * Reports whether the shard of a span stores a key. Beside its own keys, it stores the definition of the collection in which it begins.
 * Every shard can thus check the definition for its writers (invariant `definitions-reach-every-shard`).
 */
export function spanHolds(span: Span, key: Buffer): boolean {
  return spanOwns(span, key) || (isDefinitionKey(key) && span.start.startsWith(key.toString('latin1')));
}

/** Returns the span of the collection that a key belongs to; undefined if there is none. */
export function spanOfCollection(key: Buffer): Span | undefined {
  const prefix = definitionKeyOf(key);
  return prefix && spanOfPrefix(prefix.toString('latin1'));
}

/**
 * Reports whether a range lies within one hash tag: all its keys share a prefix with a complete tag, such as `cart/{ada}`. Such a range is
 * stored in a single shard.
 */
export function isWithinOneTag({ start, end }: ScanRange): boolean {
  if (hashTag(start).length === start.length || end.length === 0) return false;
  const tagEnd = prefixEnd(start.subarray(0, start.indexOf('}', start.indexOf('{')) + 1));
  return tagEnd !== undefined && end.compare(tagEnd) <= 0;
}

/** @param prefix text that ends with a slash, which `0` follows in ASCII */
function spanOfPrefix(prefix: string): Span {
  return { start: prefix, end: `${prefix.slice(0, -1)}0` };
}
