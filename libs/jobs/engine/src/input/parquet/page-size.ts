// The decoders of Snappy and LZ4 allocate whatever size a page states, before they read it. These checks compare the stated sizes first.
import type { CompressionCodec } from 'hyparquet' with { 'resolution-mode': 'import' };

/** Largest number of bytes that one compressed byte can stand for. */
export const EXPANSION_MAX = { gzip: 1_032, lz4: 255 } as const;

/** Returns false if a compressed page certainly does not have `size` bytes of content. */
export function mayHaveSize(stored: Buffer, size: number, codec: CompressionCodec): boolean {
  if (codec === 'SNAPPY') return snappySize(stored) === size;
  if (codec === 'LZ4' || codec === 'LZ4_RAW') return size <= EXPANSION_MAX.lz4 * stored.length;
  return true;
}

/** Reads the leading varint. If the decoder is asked for more than this size, it adds bytes of an earlier page. */
function snappySize(stored: Buffer): number {
  const end = stored.findIndex((byte) => byte < 0x80) + 1;
  return stored.subarray(0, end).reduceRight((sum, byte) => 0x80 * sum + (byte & 0x7f), 0);
}
