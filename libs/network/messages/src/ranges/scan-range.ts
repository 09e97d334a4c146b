import { successor } from '@synod/runtime';
import { KEY_BYTES_MAX } from '../limits';

/** Range of keys in byte order. */
export interface ScanRange {
  readonly start: Buffer;
  /** End of the range, excluded. An empty buffer means no upper limit. */
  readonly end: Buffer;
}

/** Returns the part of a range that follows a key in the direction of the read. */
export function rangeAfter(
  { start, end }: ScanRange,
  key: Buffer,
  { reverse }: { readonly reverse: boolean },
): ScanRange {
  if (reverse) return { start, end: end.length === 0 || key.compare(end) < 0 ? key : end };
  return { start: key.compare(start) >= 0 ? successor(key) : start, end };
}

export function contains({ start, end }: ScanRange, key: Buffer): boolean {
  return key.compare(start) >= 0 && (end.length === 0 || key.compare(end) < 0);
}

/** Returns the keys that two ranges share; undefined if there are none. */
export function overlapOf(a: ScanRange, b: ScanRange): ScanRange | undefined {
  const start = a.start.compare(b.start) > 0 ? a.start : b.start;
  const end = b.end.length === 0 || (a.end.length > 0 && a.end.compare(b.end) < 0) ? a.end : b.end;
  return end.length === 0 || start.compare(end) < 0 ? { start, end } : undefined;
}

const FIRST_KEY = Buffer.of(0);
const AFTER_LAST_KEY = Buffer.alloc(KEY_BYTES_MAX + 1, 0xff);

/** Returns a range with the same keys and no open end. Locks and claims need both bounds. */
export function bounded({ start, end }: ScanRange): ScanRange {
  return { start: start.length === 0 ? FIRST_KEY : start, end: end.length === 0 ? AFTER_LAST_KEY : end };
}
