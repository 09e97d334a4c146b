import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { badInput } from '../attempt/failure';
import { BLOCK_BYTES } from './block';
import { unzstd } from './zstd';

export type Compression = 'gzip' | 'zstd';

/** Codes of the errors for corrupt gzip data. */
const GZIP_ERRORS = ['Z_DATA_ERROR', 'Z_BUF_ERROR'];

/** Returns the compression that the name of a file promises. */
export function namedCompression(name: string): Compression | undefined {
  return /\.gz$/i.test(name) ? 'gzip' : /\.zstd?$/i.test(name) ? 'zstd' : undefined;
}

export function decompressed(name: string, kind: Compression, pieces: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  return kind === 'gzip' ? gunzipped(name, pieces) : unzstd(name, pieces);
}

async function* gunzipped(name: string, pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const source = Readable.from(pieces, { objectMode: false });
  try {
    // The reader of the result receives the errors of both streams, so the callback has nothing to do.
    yield* pipeline(source, createGunzip({ chunkSize: BLOCK_BYTES }), () => undefined);
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    throw GZIP_ERRORS.includes(code) ? badInput(`cannot read ${name} as gzip: ${message}`) : error;
  }
}
