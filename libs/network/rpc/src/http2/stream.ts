import { type ErrorCode, Flag, Frame, type FrameWriter, PAYLOAD_BYTES_MAX, WINDOW_MAX } from './frames';
import type { Headers } from './hpack-decoder';
import type { CertifiedIdentity } from '../tls/certified-identity';

/** Flow-control window for receiving on one stream, in bytes. */
export const STREAM_WINDOW = 1024 * 1024;

/** Target chunk size for buffered incoming data. Smaller chunks are concatenated until they reach this size. */
const HELD_CHUNK_BYTES = 4_096;

/** Information about the peer of a connection. */
export interface Peer extends CertifiedIdentity {
  readonly address: string;
  /** Whether the connection uses TLS. */
  readonly encrypted: boolean;
}

/** Interface through which streams use their connection. */
export interface StreamConnection {
  readonly peer: Peer;
  readonly writer: FrameWriter;
  /** Remaining flow-control window for sending on the connection, in bytes. */
  sendWindow: number;
  /** Adds `bytes` to the connection's count of buffered input: data that was received, but that stream handlers have not consumed yet. */
  hold(bytes: number): void;
  /** Total number of bytes that the streams have queued but not yet written to the connection's output. */
  unsentBytes: number;
  /** Number of frames received since the connection last carried a request or data. Used to detect floods of control frames. */
  idleFrames: number;
  /** Whether the output buffer is full, so that streams must wait before they write more data. */
  readonly outputIsFull: boolean;
  /** Registers a blocked stream, to be resumed when the connection's flow-control window or output buffer has room again. */
  wait(stream: Http2Stream): void;
  /** Replenishes a stream's flow-control window, so that the peer can send more data. */
  credit(stream: number, bytes: number): void;
  /** Sends a RST_STREAM frame with the given error code. */
  reset(stream: number, code: ErrorCode): void;
  /** Prepares a header block for sending. The first block on a connection gets a prefix that disables the HPACK dynamic table. */
  encoded(block: Buffer): Buffer;
  /** Removes a closed stream. */
  forget(stream: Http2Stream): void;
}

/** Receiver of a stream's incoming data. */
export interface StreamReader {
  /** Receives the response headers, and later the trailers. Called only on the client side. */
  headers?(headers: Headers): void;
  data(chunk: Buffer): void;
  /** Called when the peer has finished sending. Not called if the stream is aborted. */
  ended(): void;
}

interface Piece {
  readonly bytes: Buffer;
  at: number;
  readonly left: (() => void) | undefined;
}

/** One end of a stream (RFC 9113 §5). */
export class Http2Stream {
  private reader: StreamReader | undefined;
  /** Received data, buffered until the reader is ready. The sender gets no flow-control credit for data that is still buffered. */
  private held: Buffer[] = [];
  private heldBytes = 0;
  private flows = false;
  private discards = false;
  private remoteIsDone = false;
  private localIsDone = false;
  private isClosed = false;
  /** Whether the stream is still waiting for response headers. Client side only. */
  awaitsResponse = false;
  /** Size of the data sent and received so far. */
  movedBytes = 0;
  /** HTTP/2 error code if the stream was aborted. */
  errorCode: ErrorCode | undefined;
  /** Remaining flow-control window for receiving on this stream, in bytes. */
  private receiveWindow = STREAM_WINDOW;
  private uncredited = 0;
  private pieces: Piece[] = [];
  private trailers: Buffer | undefined;
  private readonly whenClosed: (() => void)[] = [];

  constructor(
    private readonly connection: StreamConnection,
    readonly id: number,
    /** Request headers. Empty on a client. */
    readonly headers: Headers,
    /** Remaining flow-control window for sending on this stream, in bytes. */
    private sendWindow: number,
  ) {}

  get peer(): Peer {
    return this.connection.peer;
  }

  /** Whether the sending side is closed. */
  get isOver(): boolean {
    return this.isClosed || this.localIsDone || this.trailers !== undefined;
  }

  /** Calls `listener` when both sides have finished sending, or when the stream is aborted. */
  onClosed(listener: () => void): void {
    this.whenClosed.push(listener);
  }

  /** Starts delivering incoming data to `reader`. */
  receive(reader: StreamReader): void {
    this.reader = reader;
    this.resume();
  }

  /** Pauses the delivery of received data. Flow control then soon blocks the sender. */
  pause(): void {
    this.flows = false;
  }

  resume(): void {
    this.flows = true;
    while (this.flows && !this.discards && this.held.length > 0) {
      const chunk = this.held.shift() as Buffer;
      this.release(chunk.length);
      this.reader?.data(chunk);
    }
    this.finishReading();
  }

  /** Ignores everything that the other end still sends. */
  discard(): void {
    this.discards = true;
    this.held = [];
    this.release(this.heldBytes);
  }

  /** Sends headers, before any data. Does nothing after the end of the stream. */
  sendHeaders(block: Buffer): void {
    if (!this.isOver) this.headerFrames(block, Flag.none);
  }

  /**
   * Sends data on the stream.
   * @param left called once the data is sent or discarded
   */
  write(bytes: Buffer, left?: () => void): void {
    if (this.isOver) return left?.();
    this.pieces.push({ bytes, at: 0, left });
    this.connection.unsentBytes += bytes.length;
    this.pump();
  }

  /**
   * Half-closes the stream once all written data has been sent.
   * @param trailers encoded header block; empty for no trailers
   */
  end(trailers: Buffer): void {
    if (this.isOver) return;
    this.trailers = trailers;
    this.pump();
  }

  // The connection calls the methods below.

  /**
   * Handles data received on this stream.
   * @returns false if the peer has exceeded the stream's flow-control window
   */
  take(chunk: Buffer, frameBytes: number): boolean {
    this.receiveWindow -= frameBytes;
    this.movedBytes += chunk.length;
    if (this.receiveWindow < 0) return false;
    if (this.flows || this.discards) {
      this.credit(frameBytes);
      if (!this.discards) this.reader?.data(chunk);
    } else {
      this.credit(frameBytes - chunk.length); // Padding is never held.
      // Copy the chunk, because it is part of a larger buffer. Join small chunks, because each buffer needs memory of its own.
      const last = this.held.at(-1);
      const joins = last !== undefined && last.length < HELD_CHUNK_BYTES;
      this.held[this.held.length - Number(joins)] = heldCopy(joins ? Buffer.concat([last, chunk]) : chunk);
      this.heldBytes += chunk.length;
      this.connection.hold(chunk.length);
    }
    return true;
  }

  takeHeaders(headers: Headers): void {
    this.awaitsResponse = false;
    this.reader?.headers?.(headers);
  }

  remoteEnded(): void {
    if (this.remoteIsDone) return;
    this.remoteIsDone = true;
    this.finishReading();
    if (this.localIsDone) this.closed();
  }

  /**
   * Adjusts the stream's flow-control window.
   * @returns false if the window exceeds its maximum size
   */
  grow(bytes: number): boolean {
    this.sendWindow += bytes;
    return this.sendWindow <= WINDOW_MAX;
  }

  /** Whether the peer has finished sending. */
  get isRead(): boolean {
    return this.remoteIsDone;
  }

  /** Writes as much queued data as the flow-control windows and the output buffer allow. */
  pump(): void {
    const { connection, pieces } = this;
    while (pieces.length > 0) {
      const piece = pieces[0] as Piece;
      const size = Math.min(piece.bytes.length - piece.at, PAYLOAD_BYTES_MAX, this.sendWindow, connection.sendWindow);
      if ((size <= 0 && piece.bytes.length > 0) || connection.outputIsFull) return connection.wait(this);
      connection.writer.frame(Frame.data, Flag.none, this.id, piece.bytes.subarray(piece.at, piece.at + size));
      piece.at += size;
      this.movedBytes += size;
      this.sendWindow -= size;
      connection.sendWindow -= size;
      connection.unsentBytes -= size;
      connection.idleFrames = 0;
      if (piece.at < piece.bytes.length) continue;
      pieces.shift();
      if (piece.left !== undefined) connection.writer.onLeft(piece.left);
    }
    if (this.trailers === undefined || this.localIsDone || this.isClosed) return;
    if (connection.outputIsFull) return connection.wait(this);
    if (this.trailers.length > 0) this.headerFrames(this.trailers, Flag.endStream);
    else this.connection.writer.frame(Frame.data, Flag.endStream, this.id);
    this.localIsDone = true;
    if (this.remoteIsDone) this.closed();
  }

  /**
   * Closes the stream in any state, and discards its buffered data.
   * @param code HTTP/2 error code if the stream was reset
   */
  closed(code?: ErrorCode): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.errorCode = code;
    this.discard();
    for (const { bytes, at, left } of this.pieces.splice(0)) {
      this.connection.unsentBytes -= bytes.length - at;
      left?.();
    }
    this.connection.forget(this);
    for (const listener of this.whenClosed.splice(0)) listener();
  }

  /** Resets the stream (RFC 9113 §5.4.2). */
  reset(code: ErrorCode): void {
    if (this.isClosed) return;
    this.connection.reset(this.id, code);
    this.closed(code);
  }

  private finishReading(): void {
    if (!this.remoteIsDone || !this.flows || this.discards || this.held.length > 0) return;
    const { reader } = this;
    this.reader = undefined;
    reader?.ended();
  }

  private release(bytes: number): void {
    if (bytes === 0) return;
    this.heldBytes -= bytes;
    this.connection.hold(-bytes);
    this.credit(bytes);
  }

  private credit(bytes: number): void {
    this.uncredited += bytes;
    if (this.remoteIsDone || this.isClosed || this.uncredited < STREAM_WINDOW / 4) return;
    this.connection.credit(this.id, this.uncredited);
    this.receiveWindow += this.uncredited;
    this.uncredited = 0;
  }

  /** Writes a header block. A long block is split into several frames (RFC 9113 §6.10). */
  private headerFrames(fields: Buffer, flags: number): void {
    const block = this.connection.encoded(fields);
    const { writer } = this.connection;
    for (let at = 0; at === 0 || at < block.length; at += PAYLOAD_BYTES_MAX) {
      const isLast = at + PAYLOAD_BYTES_MAX >= block.length;
      const part = block.length <= PAYLOAD_BYTES_MAX ? block : block.subarray(at, at + PAYLOAD_BYTES_MAX);
      const type = at === 0 ? Frame.headers : Frame.continuation;
      writer.frame(type, (at === 0 ? flags : Flag.none) | (isLast ? Flag.endHeaders : Flag.none), this.id, part);
    }
  }
}

/** Copies a chunk. One that is no longer joined gets memory of its own, because a part of Node's pool keeps the whole pool alive. */
function heldCopy(chunk: Buffer): Buffer {
  const copy =
    chunk.length < HELD_CHUNK_BYTES ? Buffer.allocUnsafe(chunk.length) : Buffer.allocUnsafeSlow(chunk.length);
  chunk.copy(copy);
  return copy;
}
