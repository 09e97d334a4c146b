import { prefixEnd, successor } from '@synod/runtime';

/** Key range `[start, end)`. An undefined `end` means no upper bound. */
export interface Span {
  readonly start: Buffer;
  readonly end: Buffer | undefined;
}

const FROM_KEY = Buffer.from([0]);

/**
 * Converts the fields `key` and `range_end` of a request to a range of keys. `range_end` has three forms:
 * - empty: the range contains only `key`;
 * - one zero byte: the range contains all keys from `key` on;
 * - any other value: the range contains the keys from `key` up to, but not including, `range_end`. It is empty if `range_end` is not above
 * `key`.
 */
export function spanOf(key: Buffer, rangeEnd: Buffer): Span {
  if (rangeEnd.length === 0) return { start: key, end: successor(key) };
  if (rangeEnd.equals(FROM_KEY)) return { start: key, end: undefined };
  return { start: key, end: rangeEnd };
}

/** Returns the `range_end` for a prefix query. The query must use the prefix itself as its `key`. */
export function prefixRangeEnd(prefix: Buffer): Buffer {
  return prefixEnd(prefix) ?? FROM_KEY;
}

export function spanIncludes(span: Span, key: Buffer): boolean {
  return compare(key, span.start) >= 0 && (span.end === undefined || compare(key, span.end) < 0);
}

/** Compares two keys bytewise. A fast path on the first byte often avoids the native `Buffer.compare` call. */
function compare(a: Buffer, b: Buffer): number {
  return (a[0] ?? -1) - (b[0] ?? -1) || Buffer.compare(a, b);
}

/** Reports whether `outer` contains every key of `inner`. */
export function spanWithin(inner: Span, outer: Span): boolean {
  return subtract(inner, outer).length === 0;
}

/** Returns the range of keys that two ranges have in common, or undefined if there is none. */
export function intersect(a: Span, b: Span): Span | undefined {
  const start = Buffer.compare(a.start, b.start) >= 0 ? a.start : b.start;
  const end = a.end === undefined ? b.end : b.end === undefined || Buffer.compare(a.end, b.end) <= 0 ? a.end : b.end;
  return end !== undefined && Buffer.compare(start, end) >= 0 ? undefined : { start, end };
}

/** Returns the parts of `span` that lie outside `hole`. There are at most two. */
export function subtract(span: Span, hole: Span): Span[] {
  const before = intersect(span, { start: Buffer.alloc(0), end: hole.start });
  const after = hole.end === undefined ? undefined : intersect(span, { start: hole.end, end: undefined });
  return [before, after].filter((part) => part !== undefined);
}
