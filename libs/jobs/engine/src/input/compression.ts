import { pipeline, Readable, type Transform } from 'node:stream';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import { badInput } from '../attempt/failure';
import { BLOCK_BYTES } from './block';

export type Compression = 'gzip' | 'zstd';

const DECODERS: Record<Compression, () => Transform> = {
  gzip: () => createGunzip({ chunkSize: BLOCK_BYTES }),
  // By default, the decoder ignores bytes after a frame that begin no other, so a file could lose its end.
  zstd: () => createZstdDecompress({ chunkSize: BLOCK_BYTES, rejectGarbageAfterEnd: true }),
};
/** Codes of the errors for corrupt data. */
const CORRUPT = /^(Z_DATA_ERROR|Z_BUF_ERROR|ERR_TRAILING_JUNK_AFTER_STREAM_END|ZSTD_error_(?!memory_allocation).*)$/;
/** Features of zstd that are not read, by the code of their error. */
const UNREAD: Partial<Record<string, string>> = {
  ZSTD_error_dictionary_wrong: 'needs a zstd dictionary; compress it without one',
  ZSTD_error_frameParameter_windowTooLarge: 'has a zstd window above 128 MiB; compress it with at most --long=27',
};

/** Returns the compression that the name of a file promises. */
export function namedCompression(name: string): Compression | undefined {
  return /\.gz$/i.test(name) ? 'gzip' : /\.zstd?$/i.test(name) ? 'zstd' : undefined;
}

/** Yields the content of a file. @throws {AttemptError} if the file is damaged, or needs a feature that is not read */
export async function* decompressed(
  name: string,
  kind: Compression,
  pieces: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  const source = Readable.from(pieces, { objectMode: false });
  try {
    // The reader of the result receives the errors of both streams, so the callback has nothing to do.
    yield* pipeline(source, DECODERS[kind](), () => undefined);
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    if (!CORRUPT.test(code)) throw error;
    const unread = UNREAD[code];
    throw badInput(unread === undefined ? `cannot read ${name} as ${kind}: ${message}` : `${name} ${unread}`);
  }
}
