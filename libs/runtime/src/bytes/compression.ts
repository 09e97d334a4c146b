/** Blocks that lie end to end in one buffer. */
export interface BlockList {
  readonly bytes: Buffer;
  /** Offset after each block. */
  readonly ends: readonly number[];
}

/** Compression of blocks. Each block can be decompressed alone, and consecutive blocks can be decompressed in one call. */
export interface Compression {
  /** Compresses each block, outside the event loop. */
  compress(blocks: BlockList): Promise<BlockList>;
  /** Decompresses blocks outside the event loop. Returns undefined if they are malformed, or would exceed `bytesMax`. */
  decompress(bytes: Buffer, bytesMax: number): Promise<Buffer | undefined>;
  /** Like `decompress`, but blocks the event loop. Meant for a few kilobytes, for which another thread would cost more. */
  decompressNow(bytes: Buffer, bytesMax: number): Buffer | undefined;
}
