import { KEY_BYTES_MAX, rangeAfter, SCAN_ROWS_MAX, type ScanRange } from '@synod/messages';
import { prefixEnd, SynodError } from '@synod/runtime';
import type { Bytes } from '../limits';

/** Options that select the rows for one page of a scan. */
export interface RangeOptions {
  /** Prefix of the keys to return; by default all keys. Cannot be combined with `start` and `end`. */
  readonly prefix?: Bytes;
  /** First key of the range, included. */
  readonly start?: Bytes;
  /** End of the range, excluded. */
  readonly end?: Bytes;
  /** Last key of the previous page. The scan continues after this key. */
  readonly after?: Bytes;
  /** Whether to read from the last key to the first. */
  readonly reverse?: boolean;
  /** Whether the values may be left out. */
  readonly keysOnly?: boolean;
  /** Ranges whose stored rows to leave out; see `KeyPrefix.hidden`. */
  readonly hidden?: readonly ScanRange[];
  /** Maximum number of rows in this page; 1,000 by default, at most 10,000. A page also ends at 8 MiB. */
  readonly limit?: number;
}

const LIMIT_DEFAULT = 1_000;

/**
 * Converts the options of a scan into a key range.
 * @throws {SynodError} `invalid-argument` if there is a prefix together with a start or an end, or if a bound is too long
 */
export function rangeOf({ prefix, start, end, after, reverse = false }: RangeOptions): ScanRange {
  if (prefix !== undefined && (start !== undefined || end !== undefined)) {
    throw new SynodError('invalid-argument', 'a scan takes a prefix, or a start and an end, not both');
  }
  const from = Buffer.from(prefix ?? start ?? '');
  const stop = prefix === undefined ? Buffer.from(end ?? '') : (prefixEnd(Buffer.from(prefix)) ?? Buffer.alloc(0));
  const whole = { start: from, end: stop };
  const range = after === undefined ? whole : rangeAfter(whole, Buffer.from(after), { reverse });
  checkScanBounds(range);
  return range;
}

/**
 * Checks the length of a scan's bounds. A bound may be one byte longer than the longest key, so that it can point just after that key.
 * @throws {SynodError} `invalid-argument`
 */
export function checkScanBounds({ start, end }: ScanRange): void {
  const bytes = Math.max(start.length, end.length);
  if (bytes <= KEY_BYTES_MAX + 1) return;
  throw new SynodError(
    'invalid-argument',
    `a bound of the scan has ${bytes} bytes: keys have at most ${KEY_BYTES_MAX}`,
  );
}

/**
 * Returns the maximum number of rows in a page.
 * @throws {SynodError} `invalid-argument` if the limit is out of range
 */
export function limitOf({ limit = LIMIT_DEFAULT }: RangeOptions): number {
  if (Number.isInteger(limit) && limit >= 1 && limit <= SCAN_ROWS_MAX) return limit;
  throw new SynodError('invalid-argument', `the limit is ${limit}: 1 to ${SCAN_ROWS_MAX}`);
}
