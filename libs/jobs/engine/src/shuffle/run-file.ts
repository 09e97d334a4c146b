import { closeSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { crc32, PRIVATE_FILE, SynodError } from '@synod/runtime';

/**
 * Size of a block's header in a run file, which is a sequence of blocks from the WebAssembly kernel. The header contains the block's size
 * and its CRC-32, as two 4-byte big-endian integers.
 */
const HEADER_BYTES = 8;
/** Size of the write buffer. Buffering lets a small task write all its partitions with one system call. */
const BUFFER_BYTES = 32 * 1024;

/** Part of a run file that consists of whole blocks. */
export interface Extent {
  readonly start: number;
  readonly end: number;
}

/** New run file. The first flush creates the file. The file is never synced, because a lost map output is computed again. */
export class RunFile {
  size = 0;
  private opened: number | undefined;
  private readonly buffer = Buffer.allocUnsafe(BUFFER_BYTES);
  private buffered = 0;

  constructor(private readonly path: string) {}

  /** Entire content of the file while it is still only in the write buffer; undefined after the first flush. */
  get unwritten(): Buffer | undefined {
    return this.opened === undefined ? this.buffer.subarray(0, this.buffered) : undefined;
  }

  private get file(): number {
    return (this.opened ??= openSync(this.path, 'wx+', PRIVATE_FILE.mode));
  }

  append(block: Uint8Array): void {
    if (block.length === 0) return;
    if (this.buffered + HEADER_BYTES > BUFFER_BYTES) this.flush();
    this.buffer.writeUInt32BE(block.length, this.buffered);
    this.buffered = this.buffer.writeUInt32BE(crc32(block), this.buffered + 4);
    if (this.buffered + block.length <= BUFFER_BYTES) {
      this.buffer.set(block, this.buffered);
      this.buffered += block.length;
    } else {
      this.flush();
      writeAll(this.file, block);
    }
    this.size += storedSize(block);
  }

  flush(): void {
    writeAll(this.file, this.buffer.subarray(0, this.buffered));
    this.buffered = 0;
  }

  read(extent: Extent): Iterable<Buffer> {
    this.flush();
    return readBlocks(this.file, extent, this.path);
  }

  close(): void {
    if (this.opened !== undefined) closeSync(this.opened);
  }

  remove(): void {
    this.close();
    if (this.opened !== undefined) rmSync(this.path, { force: true });
  }
}

export function writeAll(file: number, bytes: Uint8Array): void {
  for (let done = 0; done < bytes.length;) done += writeSync(file, bytes, done);
}

/** Returns the number of bytes that a block takes in a run file. */
export function storedSize(block: Uint8Array): number {
  return HEADER_BYTES + block.length;
}

/**
 * Reads and checks the blocks in a part of an open run file. Each block is valid until the next is requested.
 * @throws {SynodError} `corrupt` if a block is damaged or incomplete
 */
export function* readBlocks(file: number, { start, end }: Extent, name: string): Generator<Buffer> {
  const decoder = new BlockDecoder(name);
  for (let at = start; at < end;) {
    const space = decoder.extend(Math.min(end - at, Math.max(decoder.missingBytes + HEADER_BYTES, BUFFER_BYTES)));
    if (readSync(file, space, 0, space.length, at) < space.length) throw damaged(name, 'the file is truncated');
    at += space.length;
    yield* decoder.blocks();
  }
  decoder.end();
}

/**
 * Parses bytes from a run file into blocks, and verifies their checksums.
 * @throws {SynodError} `corrupt` if a block is damaged or incomplete
 */
export function* decodeBlocks(bytes: Uint8Array, name: string): Generator<Buffer, void> {
  const decoder = new BlockDecoder(name);
  decoder.extend(bytes.length).set(bytes);
  yield* decoder.blocks();
  decoder.end();
}

/** Incremental parser for a run file whose bytes arrive in chunks of any size. Verifies the checksum of each block. */
export class BlockDecoder {
  private buffer = Buffer.alloc(0);
  /** Range of the buffer that is not decoded yet. */
  private start = 0;
  private filled = 0;

  /** @param name source of the bytes, for error messages */
  constructor(private readonly name: string) {}

  /** Number of bytes still needed to complete the next header or block. Zero or less means that the block is complete. */
  get missingBytes(): number {
    const present = this.filled - this.start;
    return HEADER_BYTES + (present < HEADER_BYTES ? 0 : this.buffer.readUInt32BE(this.start)) - present;
  }

  /** Returns buffer space for the next chunk, which the caller must fill. Blocks that were returned earlier become invalid. */
  extend(size: number): Buffer {
    if (this.filled + size > this.buffer.length) {
      const rest = this.buffer.subarray(this.start, this.filled);
      if (rest.length + size > this.buffer.length) this.buffer = Buffer.allocUnsafe(2 * rest.length + size);
      this.filled = rest.copy(this.buffer);
      this.start = 0;
    }
    return this.buffer.subarray(this.filled, (this.filled += size));
  }

  /**
   * Returns the blocks that are now complete.
   * @throws {SynodError} `corrupt` if a block is damaged
   */
  *blocks(): Generator<Buffer> {
    while (this.missingBytes <= 0) {
      const { buffer, start } = this;
      this.start += HEADER_BYTES + buffer.readUInt32BE(start);
      const block = buffer.subarray(start + HEADER_BYTES, this.start);
      // A range of zeros would otherwise pass as empty blocks with the right checksum.
      if (block.length === 0 || crc32(block) !== buffer.readUInt32BE(start + 4)) {
        throw damaged(this.name, 'the checksum of a block does not match');
      }
      yield block;
    }
  }

  /** @throws {SynodError} `corrupt` if the last block is incomplete */
  end(): void {
    if (this.start < this.filled) throw damaged(this.name, 'a block is cut off');
  }
}

function damaged(name: string, problem: string): SynodError {
  return new SynodError('corrupt', `${name}: ${problem}`);
}
