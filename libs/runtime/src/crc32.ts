import { crc32 as crc32OfNode } from 'node:zlib';

/**
 * Minimum input size, in bytes, at which Node's native CRC-32 is faster than a JavaScript loop.
 * Must be positive to keep empty buffers away from the native function: Node 20 may return 0 for them instead of the previous checksum.
 */
const NATIVE_BYTES_MIN = 64;
const POLYNOMIAL = 0xedb8_8320;

const TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL : 0);
  return crc;
});

/**
 * Returns the CRC-32 checksum of some bytes. To compute the checksum of data in several parts, call this function for each part in order.
 * @param before checksum of the previous parts; 0 for the first part
 */
export function crc32(bytes: Uint8Array, before = 0): number {
  const { length } = bytes;
  if (length >= NATIVE_BYTES_MIN) return crc32OfNode(bytes, before);
  let crc = ~before;
  for (let at = 0; at < length; at++) crc = (crc >>> 8) ^ (TABLE[(crc ^ (bytes[at] as number)) & 0xff] as number);
  return ~crc >>> 0;
}
