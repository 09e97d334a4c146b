import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { Decompress } from 'fzstd';
import { badInput } from '../tasks/failure';
import { BLOCK_BYTES } from './block';

export type Compression = 'gzip' | 'zstd';

/** Codes of the errors for corrupt gzip data. */
const GZIP_ERRORS = ['Z_DATA_ERROR', 'Z_BUF_ERROR'];
/** Size of one step of zstd input. Four bytes can stand for 128 KiB, so a step yields at most 64 MiB. */
const ZSTD_STEP_BYTES = 2 * 1024;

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

async function* unzstd(name: string, pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const blocks: Buffer[] = [];
  const decoder = new Decompress((block) => blocks.push(Buffer.from(block)));
  const push = (bytes: Uint8Array): Buffer[] => {
    try {
      decoder.push(bytes, bytes.length === 0);
    } catch (error) {
      throw badInput(`cannot read ${name} as zstd: ${(error as Error).message}`);
    }
    return blocks.splice(0);
  };
  for await (const piece of pieces) {
    for (let at = 0; at < piece.length; at += ZSTD_STEP_BYTES) yield* push(piece.subarray(at, at + ZSTD_STEP_BYTES));
  }
  yield* push(new Uint8Array());
}
