// The decoders allocate whatever size a page states, before they read it. These checks compare the stated sizes first.
import type { CompressionCodec } from 'hyparquet' with { 'resolution-mode': 'import' };

/** Largest number of bytes that one compressed byte can stand for. */
export const EXPANSION_MAX = { gzip: 1_032, lz4: 255 } as const;
const ZSTD_MAGIC = 0xfd2fb528;
const ZSTD_RUN_BLOCK = 1;
/** Window of zstd's highest level. */
const ZSTD_WINDOW_BYTES_MAX = 2 ** 27;

/** Returns false if a compressed page certainly does not have `size` bytes of content. */
export function mayHaveSize(stored: Buffer, size: number, codec: CompressionCodec): boolean {
  if (codec === 'SNAPPY') return snappySize(stored) === size;
  if (codec === 'LZ4' || codec === 'LZ4_RAW') return size <= EXPANSION_MAX.lz4 * stored.length;
  return codec !== 'ZSTD' || zstdFramesFit(stored, size);
}

/** Reads the leading varint. If the decoder is asked for more than this size, it adds bytes of an earlier page. */
function snappySize(stored: Buffer): number {
  const end = stored.findIndex((byte) => byte < 0x80) + 1;
  return stored.subarray(0, end).reduceRight((sum, byte) => 0x80 * sum + (byte & 0x7f), 0);
}

/** Walks through the headers of frames and blocks. Source: RFC 8878, §3.1. */
function zstdFramesFit(stored: Buffer, size: number): boolean {
  let at = 0;
  const take = (count: number): number =>
    stored.subarray(at, (at += count)).reduceRight((sum, byte) => 256 * sum + byte, 0);
  for (let left = size; at < stored.length;) {
    if (take(4) !== ZSTD_MAGIC) {
      // The decoder accepts no other frame than a skippable one.
      const skipped = take(4);
      at += skipped;
      continue;
    }
    const flags = take(1);
    const isSingleSegment = (flags & 0x20) !== 0;
    const windowBytes = isSingleSegment ? 0 : 2 ** (10 + (take(1) >> 3));
    at += [0, 1, 2, 4][flags & 3]!; // id of a dictionary
    const contentBytes = take([Number(isSingleSegment), 2, 4, 8][flags >> 6]!);
    left -= contentBytes;
    if (left < 0 || (contentBytes === 0 && windowBytes > ZSTD_WINDOW_BYTES_MAX)) return false;
    for (let isLast = false; !isLast;) {
      const header = take(3);
      isLast = (header & 1) === 1;
      at += ((header >> 1) & 3) === ZSTD_RUN_BLOCK ? 1 : header >> 3;
      if (at > stored.length) return false;
    }
    if (flags & 0x04) at += 4; // checksum
  }
  return at === stored.length;
}
