import { ByteReader, ByteWriter, crc32, FORMATS, OLDEST_FORMATS, prefixEnd, SynodError } from '@synod/runtime';
import { bounded, contains, type ScanRange } from './scan-range';

// A cursor is a format byte, a checksum and a body, in base64url. The checksum detects mistakes, and is no signature.
//   format   written for                 body              checksum also covers
//   1        a list without bounds       key               range, direction
//   2        a list whose bounds move    start, end, key   scope, direction
// A cursor shows its key, which its page has shown too. Of `start` and `end`, it shows only one byte more than that key does.
// Old data: releases up to 0.3.0 wrote format 1 for every list, and those up to 0.5.0 wrote the exact bounds.

/** Range and direction of a list. */
export interface ListOrder extends ScanRange {
  readonly reverse: boolean;
  /** Range of the list without its bounds, which may move within it from page to page. Undefined if the range is fixed, as by a prefix. */
  readonly scope?: ScanRange | undefined;
}

export const ALL_KEYS: ScanRange = { start: Buffer.alloc(0), end: Buffer.alloc(0) };

const [FIXED, MOVING] = [OLDEST_FORMATS.listCursor, FORMATS.listCursor];
const HEADER_BYTES = 5;

/** Returns the position after `key` as text that is safe in a URL. */
export function cursorAfter(order: ListOrder, key: Buffer): string {
  const { scope = order, reverse } = order;
  if (isSame(scope, order)) return encode(FIXED, order, key);
  // A narrower scope identifies the list. In the whole store, only the bounds tell one list from another.
  const { start, end } = isSame(scope, ALL_KEYS) ? widened(order, key) : ALL_KEYS;
  return encode(MOVING, { ...scope, reverse }, new ByteWriter().blob(start).blob(end).blob(key).finish());
}

/**
 * Returns the key after which a cursor continues. A bound may have moved past that key, so apply it with `rangeAfter`, which never widens
 * a range.
 * @param field name of the argument in the error message
 * @throws {SynodError} `invalid-argument`
 */
export function keyOfCursor(order: ListOrder, cursor: string, field: string): Buffer {
  const body = Buffer.from(cursor, 'base64url').subarray(HEADER_BYTES);
  const whole = { ...(order.scope ?? order), reverse: order.reverse };
  const isFixed = encode(FIXED, order, body) === cursor || encode(FIXED, whole, body) === cursor;
  const key = isFixed ? body : movingKey(order, cursor, body);
  if (key !== undefined && key.length > 0 && contains(whole, key)) return key;
  throw new SynodError(
    'invalid-argument',
    `${field} is not a cursor of this list: pass the cursor of the previous page unchanged, with the same direction, and the same prefix or an overlapping range`,
    { reason: 'invalid-cursor' },
  );
}

/** Returns a range around `range`, whose bounds end with their first byte that differs from `key`. */
function widened({ start, end }: ScanRange, key: Buffer): ScanRange {
  const shortened = (bound: Buffer): Buffer => {
    let shared = 0;
    while (shared < key.length && key[shared] === bound[shared]) shared++;
    return bound.subarray(0, shared + 1);
  };
  const last = shortened(end);
  return { start: shortened(start), end: last.equals(end) ? end : (prefixEnd(last) ?? ALL_KEYS.end) };
}

/** Returns the key of a cursor of format 2; undefined if it is no such cursor of this list. */
function movingKey(order: ListOrder, cursor: string, body: Buffer): Buffer | undefined {
  const { scope, reverse } = order;
  if (encode(MOVING, { ...(scope ?? ALL_KEYS), reverse }, body) !== cursor) return undefined;
  try {
    const reader = new ByteReader(body, 'cursor');
    const before = { start: reader.blob(), end: reader.blob() };
    return (scope === undefined ? isSame(before, order) : overlap(before, order)) ? reader.blob() : undefined;
  } catch (error) {
    if (error instanceof SynodError) return undefined;
    throw error;
  }
}

/** Reports whether two ranges share a key, or the second is empty. A start that has moved past its end thus gives an empty last page. */
function overlap(first: ScanRange, second: ScanRange): boolean {
  const [a, b] = [bounded(first), bounded(second)];
  return b.start.compare(b.end) >= 0 || (a.start.compare(b.end) < 0 && b.start.compare(a.end) < 0);
}

function isSame(a: ScanRange, b: ScanRange): boolean {
  return a.start.equals(b.start) && a.end.equals(b.end);
}

function encode(format: number, { start, end, reverse }: ListOrder, body: Buffer): string {
  // The format is part of the flags, so that a changed first letter does not make a valid cursor of the other format.
  const flags = Number(reverse) + 2 * (format - FIXED);
  const checksum = crc32(new ByteWriter().blob(start).blob(end).byte(flags).raw(body).finish());
  return new ByteWriter().byte(format).uint32(checksum).raw(body).finish().toString('base64url');
}
