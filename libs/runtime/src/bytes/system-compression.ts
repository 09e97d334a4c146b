import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import { constants, inflateRaw, inflateRawSync, type ZlibOptions, zstdDecompress, zstdDecompressSync } from 'node:zlib';
import type { BlockList, BlockCodec, Compression } from './compression';

// A block is a Zstandard frame (RFC 8878), or raw DEFLATE (RFC 1951) that ends with a flush instead of a final block. Consecutive blocks
// therefore form one stream.
//
// Compression has a thread of its own. Node's thread pool would take one block in each turn of the event loop, or else delay the writes
// of the log. After a block that DEFLATE does not shrink by an eighth, the thread stores the next 15 as they are, because zlib is slowest
// on those.
const THREAD = `
const { parentPort } = require('node:worker_threads');
const { constants, deflateRawSync, zstdCompressSync } = require('node:zlib');
const params = { [constants.ZSTD_c_compressionLevel]: 1 };
parentPort.on('message', ({ bytes, ends, codec }) => {
  let skipped = 0;
  const blocks = ends.map((end, index) => {
    const plain = bytes.subarray(ends[index - 1] ?? 0, end);
    const chunkSize = plain.length + 64;
    if (codec === 'zstd') return zstdCompressSync(plain, { params, chunkSize });
    const block = deflateRawSync(plain, { level: skipped > 0 ? 0 : 1, finishFlush: constants.Z_SYNC_FLUSH, chunkSize });
    if (skipped > 0) skipped--;
    else if (8 * block.length > 7 * plain.length) skipped = 15;
    return block;
  });
  let size = 0;
  const result = { ends: blocks.map((block) => (size += block.length)), bytes: new Uint8Array(size) };
  blocks.forEach((block, index) => result.bytes.set(block, result.ends[index] - block.length));
  parentPort.postMessage(result, [result.bytes.buffer]);
});`;
/** Small young generation, whose frequent collections free the thread's dead buffers. That saves about 40 MB. */
const THREAD_LIMITS = { maxYoungGenerationSizeMb: 2 };
/** Time without work after which the thread ends, and so frees its memory. */
const IDLE_MS = 5_000;
/** Codes of the errors that bytes can cause. */
const MALFORMED = /^(Z_DATA_ERROR|Z_BUF_ERROR|ERR_BUFFER_TOO_LARGE|ZSTD_error_(?!memory_allocation).*)$/;

/** Thread that compresses lists of blocks in the order of the calls. */
class CompressionThread {
  hasEnded = false;
  private readonly worker = new Worker(THREAD, { eval: true, execArgv: [], resourceLimits: THREAD_LIMITS });
  private readonly waiting: { resolve(blocks: BlockList): void; reject(error: unknown): void }[] = [];
  private readonly idleTimer = setTimeout(() => this.endIfIdle(), IDLE_MS).unref();

  constructor() {
    this.worker.on('message', ({ bytes, ends }: { bytes: Uint8Array; ends: number[] }) => {
      this.waiting.shift()?.resolve({ bytes: Buffer.from(bytes.buffer), ends });
      if (this.waiting.length === 0) this.worker.unref();
      this.idleTimer.refresh();
    });
    this.worker.on('error', (error) => {
      this.hasEnded = true;
      for (const call of this.waiting.splice(0)) call.reject(error);
    });
  }

  compress({ bytes, ends }: BlockList, codec: BlockCodec): Promise<BlockList> {
    this.worker.ref();
    // The bytes are copied. After the first transfer of a buffer, V8 would add a check to every access to a typed array in this thread.
    this.worker.postMessage({ bytes, ends, codec });
    return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
  }

  private endIfIdle(): void {
    if (this.waiting.length > 0) return;
    this.hasEnded = true;
    void this.worker.terminate();
  }
}

let thread: CompressionThread | undefined;

const DECOMPRESS = { deflate: promisify(inflateRaw), zstd: promisify(zstdDecompress) };

/** `Compression` with `node:zlib`. */
export const systemCompression: Compression = {
  async compress(blocks, codec) {
    if (thread === undefined || thread.hasEnded) thread = new CompressionThread();
    return thread.compress(blocks, codec);
  },
  decompress: (bytes, bytesMax, codec) => DECOMPRESS[codec](bytes, optionsFor(bytesMax, codec)).catch(ignoreMalformed),
  decompressNow(bytes, bytesMax, codec) {
    try {
      if (codec === 'deflate') return inflateRawSync(bytes, optionsFor(bytesMax, codec));
      if (bytesMax >= constants.Z_DEFAULT_CHUNK) return zstdDecompressSync(bytes, optionsFor(bytesMax, codec));
      // With any option, Node builds a stream, which takes as long as decompressing a block.
      const result = zstdDecompressSync(bytes);
      return result.length > bytesMax ? undefined : result;
    } catch (error) {
      return ignoreMalformed(error);
    }
  },
};

/** Throws every error again that says nothing about the bytes, such as a lack of memory. */
function ignoreMalformed(error: unknown): undefined {
  const { code = '' } = error as NodeJS.ErrnoException;
  if (!MALFORMED.test(code)) throw error;
  return undefined;
}

function optionsFor(
  bytesMax: number,
  codec: BlockCodec,
): Pick<ZlibOptions, 'finishFlush' | 'maxOutputLength' | 'chunkSize'> {
  // With room to spare in one chunk, the codec needs one pass and no copy.
  return {
    finishFlush: codec === 'deflate' ? constants.Z_SYNC_FLUSH : constants.ZSTD_e_end,
    maxOutputLength: bytesMax,
    chunkSize: bytesMax + constants.Z_MIN_CHUNK,
  };
}
