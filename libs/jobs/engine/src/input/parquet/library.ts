// The parts of hyparquet that the reader uses. They load on first use, because every executor would pay for them at its start.
import { brotliDecompressSync, gunzipSync, zstdDecompressSync } from 'node:zlib';
import type { CompressionCodec } from 'hyparquet' with { 'resolution-mode': 'import' };
import { EXPANSION_MAX, mayHaveSize } from './page-size';

export type Library = Awaited<ReturnType<typeof loadLibrary>>;

/** Decoder of the usual codec. The package of all codecs takes much longer to load. */
let snappy: ((stored: Uint8Array, size: number) => Uint8Array) | undefined;

export async function loadLibrary() {
  const { parquetMetadata, parquetSchema } = await import('hyparquet/src/metadata.js');
  const { parquetHeader } = await import('hyparquet/src/column.js');
  const { readDataPage } = await import('hyparquet/src/datapage.js');
  const { readPlain } = await import('hyparquet/src/plain.js');
  const { deltaBinaryUnpack } = await import('hyparquet/src/delta.js');
  const { readVarInt } = await import('hyparquet/src/thrift.js');
  const { DEFAULT_PARSERS: parsers, parseFloat16 } = await import('hyparquet/src/convert.js');
  return {
    parquetMetadata,
    parquetSchema,
    parquetHeader,
    readDataPage,
    readPlain,
    deltaBinaryUnpack,
    readVarInt,
    parsers,
    parseFloat16,
  };
}

/** Returns the content of a page. @throws {Error} unless the content has the given size */
export async function decompress(stored: Buffer, size: number, codec: CompressionCodec): Promise<Buffer> {
  // Writers disagree on the compressed form of nothing.
  if (size === 0) return Buffer.alloc(0);
  if (!mayHaveSize(stored, size, codec)) throw new Error(`a compressed page does not hold its ${size} bytes`);
  const { buffer, byteOffset, length } = await contentOf(stored, size, codec);
  if (length !== size) throw new Error(`a page has ${length} bytes instead of ${size}`);
  return Buffer.from(buffer, byteOffset, length);
}

async function contentOf(stored: Buffer, size: number, codec: CompressionCodec): Promise<Uint8Array> {
  if (codec === 'UNCOMPRESSED') return stored;
  // With room for the whole page, zlib joins no pieces.
  const limits = { maxOutputLength: size, chunkSize: Math.min(size, EXPANSION_MAX.gzip * stored.length) + 64 };
  if (codec === 'GZIP') return gunzipSync(stored, limits);
  if (codec === 'BROTLI') return brotliDecompressSync(stored, limits);
  if (codec === 'ZSTD') return zstdDecompressSync(stored, { ...limits, rejectGarbageAfterEnd: true });
  if (codec === 'SNAPPY') return (snappy ??= (await import('hysnappy')).snappyUncompressor())(stored, size);
  const decode = (await import('hyparquet-compressors')).compressors[codec];
  if (decode === undefined) throw new Error(`the codec ${codec} is not read; write the file with Snappy or zstd`);
  return decode(new Uint8Array(stored.buffer, stored.byteOffset, stored.length), size);
}
