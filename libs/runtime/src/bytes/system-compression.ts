import { promisify } from 'node:util';
import { Worker } from 'node:worker_threads';
import { constants, inflateRaw, inflateRawSync, type ZlibOptions } from 'node:zlib';
import type { BlockList, Compression } from './compression';

// A block is raw DEFLATE (RFC 1951) that ends with a flush instead of a final block. Consecutive blocks therefore form one stream.
//
// Compression has a thread of its own. Node's thread pool would take one block in each turn of the event loop, or else delay the writes
// of the log. After a block that does not shrink by an eighth, the thread stores the next 15 as they are, because zlib is slowest on those.
const THREAD = `
const { parentPort } = require('node:worker_threads');
const { constants, deflateRawSync } = require('node:zlib');
parentPort.on('message', ({ bytes, ends }) => {
  let skipped = 0;
  const blocks = ends.map((end, index) => {
    const plain = bytes.subarray(ends[index - 1] ?? 0, end);
    const level = skipped > 0 ? 0 : 1;
    const block = deflateRawSync(plain, { level, finishFlush: constants.Z_SYNC_FLUSH, chunkSize: plain.length + 64 });
    if (skipped > 0) skipped--;
    else if (8 * block.length > 7 * plain.length) skipped = 15;
    return block;
  });
  let size = 0;
  const result = { ends: blocks.map((block) => (size += block.length)), bytes: new Uint8Array(size) };
  blocks.forEach((block, index) => result.bytes.set(block, result.ends[index] - block.length));
  parentPort.postMessage(result, [result.bytes.buffer]);
});`;
/** Time without work after which the thread ends, and so frees its memory. */
const IDLE_MS = 5_000;

/** Thread that compresses lists of blocks in the order of the calls. */
class CompressionThread {
  hasEnded = false;
  private readonly worker = new Worker(THREAD, { eval: true, execArgv: [] });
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

  compress({ bytes, ends }: BlockList): Promise<BlockList> {
    this.worker.ref();
    // The bytes are copied. After the first transfer of a buffer, V8 would add a check to every access to a typed array in this thread.
    this.worker.postMessage({ bytes, ends });
    return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
  }

  private endIfIdle(): void {
    if (this.waiting.length > 0) return;
    this.hasEnded = true;
    void this.worker.terminate();
  }
}

let thread: CompressionThread | undefined;

/** `Compression` with Node's zlib. */
export const systemCompression: Compression = {
  async compress(blocks) {
    if (thread === undefined || thread.hasEnded) thread = new CompressionThread();
    return thread.compress(blocks);
  },
  decompress: (bytes, bytesMax) => promisify(inflateRaw)(bytes, optionsFor(bytesMax)).catch(ignoreMalformed),
  decompressNow(bytes, bytesMax) {
    try {
      return inflateRawSync(bytes, optionsFor(bytesMax));
    } catch (error) {
      return ignoreMalformed(error);
    }
  },
};

/** Throws every error again that says nothing about the bytes, such as a lack of memory. */
function ignoreMalformed(error: unknown): undefined {
  const { code } = error as NodeJS.ErrnoException;
  if (code !== 'Z_DATA_ERROR' && code !== 'ERR_BUFFER_TOO_LARGE') throw error;
  return undefined;
}

function optionsFor(bytesMax: number): ZlibOptions {
  // With room to spare in one chunk, zlib needs one pass and no copy.
  return {
    finishFlush: constants.Z_SYNC_FLUSH,
    maxOutputLength: bytesMax,
    chunkSize: bytesMax + constants.Z_MIN_CHUNK,
  };
}
