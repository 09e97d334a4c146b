import { SynodError } from '@synod/runtime';
import type { Row } from './row';

const KEY_SIZE_BYTES = 2;
const HEADER_BYTES = KEY_SIZE_BYTES + 4;

/** Packs keys and values into one buffer. Each row is laid out as: key size, value size, key, value. */
export function packRows(rows: readonly Pick<Row, 'key' | 'value'>[]): Buffer {
  const bytes = Buffer.allocUnsafe(
    rows.reduce((sum, { key, value }) => sum + HEADER_BYTES + key.length + value.length, 0),
  );
  let at = 0;
  for (const { key, value } of rows) {
    at = bytes.writeUInt32BE(value.length, bytes.writeUInt16BE(key.length, at));
    bytes.set(key, at);
    bytes.set(value, at + key.length);
    at += key.length + value.length;
  }
  return bytes;
}

/** Returns four offsets for each packed row: start and end of the key, then start and end of the value. */
export function rowBounds(bytes: Buffer): number[] {
  const bounds: number[] = [];
  let at = 0;
  while (at + HEADER_BYTES <= bytes.length) {
    const keyStart = at + HEADER_BYTES;
    const keyEnd = keyStart + bytes.readUInt16BE(at);
    at = keyEnd + bytes.readUInt32BE(at + KEY_SIZE_BYTES);
    bounds.push(keyStart, keyEnd, keyEnd, at);
  }
  if (at !== bytes.length) throw new SynodError('corrupt', 'a page of packed rows ends within a row');
  return bounds;
}
