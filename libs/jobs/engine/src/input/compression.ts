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
/** Largest distance of a back reference that fzstd decodes correctly. */
const ZSTD_WINDOW_BYTES_MAX = 2 ** 25;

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
  let first = true;
  for await (const piece of pieces) {
    if (first) checkFrame(name, piece);
    first = false;
    for (let at = 0; at < piece.length; at += ZSTD_STEP_BYTES) yield* push(piece.subarray(at, at + ZSTD_STEP_BYTES));
  }
  yield* push(new Uint8Array());
}

/** Fails the job at a frame that fzstd would decode wrongly. Source: RFC 8878, §3.1.1.1. */
function checkFrame(name: string, frame: Buffer): void {
  if (frame.length < 13 || frame.readUInt32LE() !== 0xfd2fb528) return;
  const [flags = 0, descriptor = 0] = frame.subarray(4);
  if ((flags & 3) !== 0) throw badInput(`${name} needs a zstd dictionary; compress it without one`);
  // The window of a single segment is its content, whose size is small unless it takes four or eight bytes.
  const contentBytes =
    flags >> 6 === 3 ? Number(frame.readBigUInt64LE(5)) : flags >> 6 === 2 ? frame.readUInt32LE(5) : 0;
  const windowBytes = flags & 0x20 ? contentBytes : 2 ** (10 + (descriptor >> 3)) * (1 + (descriptor & 7) / 8);
  if (windowBytes <= ZSTD_WINDOW_BYTES_MAX) return;
  throw badInput(`${name} has a zstd window above 32 MiB; compress it without --long and --ultra`);
}
