/** Blocks that lie end to end in one buffer. */
export interface BlockList {
  readonly bytes: Buffer;
  /** Offset after each block. */
  readonly ends: readonly number[];
}

export type BlockCodec = 'deflate' | 'zstd';

/** Compression of blocks. Each block can be decompressed alone, and consecutive blocks can be decompressed in one call. */
export interface Compression {
  /** Compresses each block, outside the event loop. */
  compress(blocks: BlockList, codec: BlockCodec): Promise<BlockList>;
  /** Decompresses blocks outside the event loop. Returns undefined if they are malformed, or would exceed `bytesMax`. */
  decompress(bytes: Buffer, bytesMax: number, codec: BlockCodec): Promise<Buffer | undefined>;
  /** Like `decompress`, but blocks the event loop. Meant for amounts for which another thread would cost more. */
  decompressNow(bytes: Buffer, bytesMax: number, codec: BlockCodec): Buffer | undefined;
}
