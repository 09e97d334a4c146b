import { scratchInstance } from './instance';

/** Number of times that become one string together. A time that user code keeps holds on to that string. */
const PIECE_TIMES = 64;

/** Returns the text of a row whose year does not have four digits. */
type Fallback = (row: number) => string;

/** Returns days since 1970 in ISO 8601. */
export function isoDays(days: Int32Array, fallback: Fallback): string[] {
  const kernel = scratchInstance();
  kernel.writeColumns(days);
  kernel.call.formatDays();
  return texts(kernel.read(), '2026-01-01'.length, fallback);
}

/** Returns times since 1970 in ISO 8601. @param digits decimal digits of the unit below a second: 3, 6 or 9 */
export function isoTimes(units: BigInt64Array, digits: number, zone: 'Z' | '', fallback: Fallback): string[] {
  const width = '2026-01-01T00:00:00.'.length + digits + zone.length;
  const kernel = scratchInstance();
  kernel.writeColumns(units);
  kernel.call.formatTimes(digits, width);
  return texts(kernel.read(), width, fallback);
}

function texts(bytes: Buffer, width: number, fallback: Fallback): string[] {
  const all = new Array<string>(bytes.length / width);
  for (let row = 0; row < all.length;) {
    const piece = bytes.toString('latin1', row * width, (row + PIECE_TIMES) * width);
    for (let at = 0; at < piece.length; at += width, row++)
      all[row] = bytes[row * width] === 0 ? fallback(row) : piece.substring(at, at + width);
  }
  return all;
}
