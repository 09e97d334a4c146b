import { crc32 as crc32OfNode } from 'node:zlib';
import { crc32InJavaScript } from './crc32-table';

/** Minimum input size, in bytes, at which Node's native CRC-32 is faster than a JavaScript loop. */
const NATIVE_BYTES_MIN = 64;

/**
 * Returns the CRC-32 checksum of some bytes. To compute the checksum of data in several parts, call this function for each part in order.
 * @param before checksum of the previous parts; 0 for the first part
 */
export function crc32(bytes: Uint8Array, before = 0): number {
  return bytes.length >= NATIVE_BYTES_MIN ? crc32OfNode(bytes, before) : crc32InJavaScript(bytes, before);
}
