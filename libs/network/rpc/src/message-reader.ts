import { status } from '@grpc/grpc-js';
import { StatusError } from './error-table';

/** Size of a gRPC message header: a 1-byte compression flag and a 4-byte length. */
export const MESSAGE_HEADER_BYTES = 5;
/**
 * Maximum number of bytes to preallocate for a message whose data has not arrived yet. Applies only to readers with the `trusting` option.
 * Large enough for one page of a scan.
 */
const ADVANCE_BYTES_MAX = 2 << 20;

interface ReaderOptions {
  /**
   * True to allocate memory for a message as soon as its header arrives. A server must not set this option, because a 5-byte header could
   * make it allocate megabytes.
   */
  readonly trusting?: boolean;
}

/**
 * Assembles the messages of a call from the chunks of its stream. Rejects compressed messages. Uses the error texts of grpc-go.
 * Source: "gRPC over HTTP2" (doc/PROTOCOL-HTTP2.md), Length-Prefixed-Message.
 */
export class MessageReader {
  /** Buffered start of a partly received message. Usually undefined, because most messages arrive in one chunk. */
  private partialMessage: Buffer | undefined;
  private bytes = 0;
  /** Number of bytes that the reader needs before it can continue. */
  private wanted = MESSAGE_HEADER_BYTES;

  constructor(
    private readonly messageBytesMax: number,
    /** Value of the header `grpc-encoding`. */
    private readonly encoding: string,
    private readonly options: ReaderOptions = {},
  ) {}

  /** Whether a message has been only partly received. */
  get partial(): boolean {
    return this.partialMessage !== undefined;
  }

  /** Size of the received part of that message. */
  get partialBytes(): number {
    return this.bytes;
  }

  /**
   * Processes a chunk of the stream.
   * @param take receives each complete message; the message may share memory with `chunk`
   * @throws {StatusError} if a message is too large or compressed
   */
  push(chunk: Buffer, take: (message: Buffer) => void): void {
    let bytes = chunk;
    if (this.partialMessage !== undefined) {
      this.append(this.partialMessage, chunk);
      if (this.bytes < this.wanted) return;
      bytes = this.partialMessage.subarray(0, this.bytes);
      this.release();
    }
    let at = 0;
    for (; at < bytes.length; at += this.wanted) {
      this.wanted = this.sizeOf(bytes, at);
      if (bytes.length - at < this.wanted) break;
      take(bytes.subarray(at + MESSAGE_HEADER_BYTES, at + this.wanted));
    }
    if (at < bytes.length) this.append(Buffer.alloc(0), bytes.subarray(at));
  }

  /** Discards the partly received message. */
  release(): void {
    this.partialMessage = undefined;
    this.bytes = 0;
  }

  /** Appends a chunk to the partially received message. One growing buffer needs less memory than many small chunks. */
  private append(beginning: Buffer, chunk: Buffer): void {
    const size = this.bytes + chunk.length;
    let buffer = beginning;
    if (buffer.length < size) {
      const advance = this.options.trusting === true ? ADVANCE_BYTES_MAX : 0;
      const room = Math.min(this.wanted, Math.max(advance, 2 * size));
      buffer = Buffer.allocUnsafeSlow(Math.max(size, room));
      beginning.copy(buffer, 0, 0, this.bytes);
    }
    chunk.copy(buffer, this.bytes);
    this.partialMessage = buffer;
    this.bytes = size;
  }

  private sizeOf(bytes: Buffer, at: number): number {
    if (bytes.length - at < MESSAGE_HEADER_BYTES) return MESSAGE_HEADER_BYTES;
    if (bytes[at] !== 0) throw this.compressed();
    const size = bytes.readUInt32BE(at + 1);
    if (size > this.messageBytesMax) {
      const details = `grpc: received message larger than max (${size} vs. ${this.messageBytesMax})`;
      throw new StatusError(status.RESOURCE_EXHAUSTED, details);
    }
    return MESSAGE_HEADER_BYTES + size;
  }

  /** Returns the error for a compressed message, as defined in gRPC's doc/compression.md. */
  private compressed(): StatusError {
    if (this.encoding === 'identity')
      return new StatusError(status.INTERNAL, 'grpc: compressed flag set with identity or empty encoding');
    const details = `grpc: Decompressor is not installed for grpc-encoding ${JSON.stringify(this.encoding)}`;
    return new StatusError(status.UNIMPLEMENTED, details);
  }
}

/** Returns a message with the gRPC header in front of it. */
export function framed(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(MESSAGE_HEADER_BYTES + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, MESSAGE_HEADER_BYTES);
  return bytes;
}

/** Returns the gRPC header of a message. */
export function headerOf({ length }: Uint8Array): Buffer {
  return Buffer.of(0, length >> 24, length >> 16, length >> 8, length);
}
