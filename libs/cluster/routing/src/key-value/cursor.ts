import { ByteWriter, crc32, SynodError } from '@synod/runtime';
import { contains, type ScanRange } from './scan-range';

/** Range and direction of a list. A cursor belongs to one of these. */
export interface ListOrder extends ScanRange {
  readonly reverse: boolean;
}

const FORMAT = 1;
const HEADER_BYTES = 5;

/**
 * Returns the position after `key` as text that is safe in a URL: a format byte, a checksum and the key, in base64url. The checksum covers
 * the range and the direction. It detects mistakes, and is no signature.
 */
export function cursorAfter(order: ListOrder, key: Buffer): string {
  return new ByteWriter().byte(FORMAT).uint32(checksumOf(order, key)).raw(key).finish().toString('base64url');
}

/**
 * Returns the key after which a cursor continues. The key lies within the range, even if the cursor was forged.
 * @param field name of the argument in the error message
 * @throws {SynodError} `invalid-argument`
 */
export function keyOfCursor(order: ListOrder, cursor: string, field: string): Buffer {
  const key = Buffer.from(cursor, 'base64url').subarray(HEADER_BYTES);
  if (key.length > 0 && contains(order, key) && cursorAfter(order, key) === cursor) return key;
  throw new SynodError(
    'invalid-argument',
    `${field} is not a cursor of this list: pass the cursor of the previous page unchanged, with the same range and direction`,
  );
}

function checksumOf({ start, end, reverse }: ListOrder, key: Buffer): number {
  return crc32(new ByteWriter().blob(start).blob(end).byte(Number(reverse)).raw(key).finish());
}
