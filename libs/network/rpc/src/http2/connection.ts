import {
  ACK,
  ErrorCode,
  Flag,
  Frame,
  FRAME_HEADER_BYTES,
  FrameWriter,
  INITIAL_WINDOW,
  type Output,
  PAYLOAD_BYTES_MAX,
  PREFACE,
  Setting,
  WINDOW_MAX,
} from './frames';
import { Headers, HpackDecoder, HpackError } from './hpack-decoder';
import { Http2Stream, type Peer, STREAM_WINDOW, type StreamConnection } from './stream';

/** Maximum number of open streams on one connection. */
const STREAMS_MAX = 4_096;
/** Maximum size of a header block. Applies both before and after HPACK decoding. */
const HEADERS_MAX = 64 * 1024;
/** Flow-control window for receiving on the whole connection, in bytes. */
const CONNECTION_WINDOW = 16 * 1024 * 1024;
/**
 * Maximum number of received bytes that are buffered for slow handlers. Above this limit, the connection stops replenishing the peer's
 * connection-level flow-control window.
 */
const HELD_MAX = 64 * 1024 * 1024;
/** Limit for a connection's unsent data, in bytes. Above it, the connection refuses new streams. */
const UNSENT_MAX = 64 * 1024 * 1024;
/** High-water mark of the output buffer, in bytes. At this size, streams wait for the buffer to drain to the socket. */
const OUTPUT_MAX = 128 * 1024;

// Limits against clients that cause work without any use. A normal client stays far below them.
/**
 * Maximum number of queued control frames: PING and SETTINGS acknowledgements, and resets of refused streams. Go's HTTP/2 server has the
 * same limit.
 */
const REPLIES_MAX = 10_000;
/**
 * Limit on stream resets, to stop HTTP/2 "rapid reset" attacks (CVE-2023-44487). The connection counts each reset that the client sends or
 * causes. Each completed stream lowers the count by one. Sending a ping clears the count.
 */
const CANCELLED_MAX = 10_000;
/**
 * Maximum number of consecutive control frames that the peer may send, to stop floods. Receiving a request or data clears the count.
 * Sending data or a ping also clears it. Incoming pings have their own limit, `REPLIES_MAX`.
 */
const IDLE_MAX = 10_000;

/** Callbacks and settings of an HTTP/2 connection. */
export interface ConnectionPorts {
  /** Called for each incoming stream, and must start serving it synchronously. Set on server connections only. */
  readonly opened?: (stream: Http2Stream) => void;
  /** Optional limit on a client's concurrent streams, capped at `STREAMS_MAX`. */
  readonly streamsMax?: number;
  /** Called when the connection has new bytes to send. The owner should then fetch them with `takeOutput`. */
  readonly output: () => void;
  readonly peer: Peer;
}

const NO_HEADERS = new Headers([], 0);
/** HPACK instruction that sets the dynamic table size to 0 (RFC 7541 §6.3). */
const NO_TABLE = Buffer.of(0x20);

/** Error that ends the connection (RFC 9113 §5.4.1). */
class ConnectionError extends Error {
  constructor(
    readonly code: ErrorCode,
    message: string,
  ) {
    super(message);
  }
}

/**
 * One end of an HTTP/2 connection, for gRPC. Does no I/O: pass received bytes to `receive`, and send what `takeOutput` returns.
 * Supports no server push and no priorities.
 * Source: RFC 9113. The section numbers below refer to it.
 */
export class Http2Connection implements StreamConnection {
  /** Currently open streams. Excludes refused and closed streams. */
  readonly streams = new Map<number, Http2Stream>();
  readonly writer: FrameWriter;
  sendWindow = INITIAL_WINDOW;
  heldBytes = 0;
  unsentBytes = 0;
  idleFrames = 0;

  private readonly hpack = new HpackDecoder();
  /** Beginning of a frame that has not arrived completely. */
  private partial: Buffer[] = [];
  private partialBytes = 0;
  private wantedBytes = PREFACE.length;
  /** Whether the client's HTTP/2 connection preface has arrived. */
  private greeted: boolean;
  private configured = false;
  /** Incomplete header block that is waiting for a CONTINUATION frame. */
  private block:
    { readonly stream: number; readonly flags: number; readonly parts: Buffer[]; bytes: number } | undefined;
  /** Highest stream id that the client has opened, whether or not the server accepted the stream. */
  private openedStream = -1;
  private lastStream = 0;
  private streamWindow = INITIAL_WINDOW;
  /** Number of bytes received since the connection's last WINDOW_UPDATE frame. */
  private uncredited = 0;
  private readonly blocked = new Set<Http2Stream>();
  private socketIsFull = false;
  private replies = 0;
  private cancelled = 0;
  private closing = false;
  private over = false;
  private pong: (() => void) | undefined;
  /** Whether a flow-control window may have grown. If true, blocked streams should try to send again. */
  private hasMoreRoom = false;
  private hasSentHeaders = false;
  private readonly streamsMax: number;
  /** Number of concurrent streams that the peer accepts. Unlimited until the peer's settings arrive (RFC 9113 §6.5.2). */
  private peerStreamsMax = Infinity;

  constructor(private readonly ports: ConnectionPorts) {
    this.streamsMax = Math.min(ports.streamsMax ?? STREAMS_MAX, STREAMS_MAX);
    this.writer = new FrameWriter(ports.output);
    const isClient = ports.opened === undefined;
    this.greeted = isClient;
    if (isClient) this.writer.preface();
    const settings = Buffer.alloc(18);
    settings.writeUInt16BE(isClient ? Setting.enablePush : Setting.maxConcurrentStreams, 0);
    settings.writeUInt32BE(isClient ? 0 : this.streamsMax, 2);
    settings.writeUInt16BE(Setting.initialWindowSize, 6);
    settings.writeUInt32BE(STREAM_WINDOW, 8);
    settings.writeUInt16BE(Setting.maxHeaderListSize, 12);
    settings.writeUInt32BE(HEADERS_MAX, 14);
    this.writer.frame(Frame.settings, Flag.none, 0, settings);
    this.writer.frame32(Frame.windowUpdate, 0, CONNECTION_WINDOW - INITIAL_WINDOW);
  }

  get peer(): Peer {
    return this.ports.peer;
  }

  /** Whether the connection is closed, or will close once its buffered output is sent. */
  get isOver(): boolean {
    return this.over || (this.closing && this.streams.size === 0);
  }

  /**
   * Opens a stream to the server. The caller must attach its receiver in the same event-loop turn.
   * @param headers header block of the request
   */
  open(headers: Buffer): Http2Stream {
    this.openedStream += 2;
    const stream = new Http2Stream(this, this.openedStream, NO_HEADERS, this.streamWindow);
    stream.awaitsResponse = true;
    this.streams.set(stream.id, stream);
    stream.sendHeaders(headers);
    return stream;
  }

  /** Number of streams that the client has opened since the start of the connection. */
  get openedCount(): number {
    return (this.openedStream + 1) / 2;
  }

  /** Whether new streams can still be opened on this connection. */
  get isOpen(): boolean {
    return !this.closing && !this.over;
  }

  /** Whether another stream would exceed the server's limit on concurrent streams (RFC 9113 §5.1.2). */
  get isFull(): boolean {
    return this.streams.size >= this.peerStreamsMax;
  }

  /** Processes received bytes. Closes the connection if they violate the protocol. */
  receive(chunk: Buffer): void {
    if (this.over) return;
    this.heard();
    try {
      // Complete a partial frame first, so that the frames after it need no copy.
      const missing = this.partialBytes === 0 ? Infinity : this.wantedBytes - this.partialBytes;
      if (missing < chunk.length) {
        this.read(chunk.subarray(0, missing));
        this.read(chunk.subarray(missing));
      } else this.read(chunk);
      if (this.hasMoreRoom) this.unblock();
    } catch (error) {
      if (error instanceof ConnectionError) this.fail(error.code, error.message);
      else if (error instanceof HpackError) this.fail(ErrorCode.compression, error.message);
      else throw error;
    }
  }

  /** Drains the output buffer. Call `sent` after writing the returned bytes to the socket. */
  takeOutput(): Output {
    return this.writer.take();
  }

  /**
   * Updates the backpressure state after a socket write.
   * @param isFull whether the socket's send buffer is full
   */
  sent(isFull: boolean): void {
    this.socketIsFull = isFull;
    if (isFull) return;
    this.replies = 0;
    this.unblock();
  }

  /** Begins a period of the liveness check. Calls `heard` when the next data arrive. */
  listen(heard: () => void): void {
    this.pong = heard;
    this.cancelled = 0;
    this.idleFrames = 0;
  }

  /** Sends a PING frame (RFC 9113 §6.7). */
  ping(): void {
    this.writer.frame(Frame.ping, Flag.none, 0, new Uint8Array(8));
  }

  /**
   * Records that data has arrived from the peer. Any data counts as the reply to a pending ping, because the real reply may be delayed on a
   * slow connection.
   */
  heard(): void {
    this.pong?.();
    this.pong = undefined;
  }

  /** Starts a graceful shutdown: refuses new streams, and closes the connection once the open streams have finished (RFC 9113 §6.8). */
  close(): void {
    if (this.closing || this.over) return;
    this.closing = true;
    this.sayGoodbye(ErrorCode.none, '');
  }

  /** Handles a half-close: the peer has stopped sending, but may still read. Closes the streams that are still waiting for data. */
  remoteEnded(): void {
    this.close();
    for (const stream of [...this.streams.values()]) if (!stream.isRead) stream.closed();
  }

  /** Closes all streams because the connection is lost. */
  lost(): void {
    this.over = true;
    for (const stream of [...this.streams.values()]) stream.closed();
    for (const left of this.writer.take().left) left();
  }

  /** Grants the peer flow-control credit for bytes received on a stream (RFC 9113 §6.9). */
  credit(stream: number, bytes: number): void {
    if (bytes > 0) this.writer.frame32(Frame.windowUpdate, stream, bytes);
  }

  reset(stream: number, code: ErrorCode): void {
    this.writer.frame32(Frame.resetStream, stream, code);
  }

  get outputIsFull(): boolean {
    return this.socketIsFull || this.writer.pendingBytes > OUTPUT_MAX;
  }

  hold(bytes: number): void {
    this.heldBytes += bytes;
    if (bytes < 0) this.creditConnection();
  }

  wait(stream: Http2Stream): void {
    this.blocked.add(stream);
  }

  encoded(block: Buffer): Buffer {
    if (this.hasSentHeaders) return block;
    this.hasSentHeaders = true;
    // Turn the dynamic table off, because it is not used. The other end may insist on a small table (RFC 7541 §4.2).
    return Buffer.concat([NO_TABLE, block]);
  }

  forget(stream: Http2Stream): void {
    this.streams.delete(stream.id);
    this.blocked.delete(stream);
    if (this.cancelled > 0) this.cancelled--;
    if (this.isOver) this.ports.output();
  }

  private fail(code: ErrorCode, reason: string): void {
    this.sayGoodbye(code, reason);
    this.over = true;
    for (const stream of [...this.streams.values()]) stream.closed();
  }

  private sayGoodbye(code: ErrorCode, reason: string): void {
    const text = Buffer.from(reason);
    const payload = Buffer.alloc(8 + text.length);
    payload.writeUInt32BE(this.lastStream, 0);
    payload.writeUInt32BE(code, 4);
    text.copy(payload, 8);
    this.writer.frame(Frame.goAway, Flag.none, 0, payload);
  }

  private unblock(): void {
    this.hasMoreRoom = false;
    if (this.blocked.size === 0) return;
    const waiting = [...this.blocked];
    this.blocked.clear();
    for (const stream of waiting) stream.pump();
  }

  private read(chunk: Buffer): void {
    let bytes = chunk;
    if (this.partialBytes > 0) {
      this.partial.push(chunk);
      this.partialBytes += chunk.length;
      if (this.partialBytes < this.wantedBytes) return;
      bytes = Buffer.concat(this.partial, this.partialBytes);
    }
    let at = this.greeted ? 0 : this.greet(bytes);
    while (!this.over && this.greeted) {
      const left = bytes.length - at;
      this.wantedBytes = FRAME_HEADER_BYTES + (left < FRAME_HEADER_BYTES ? 0 : lengthAt(bytes, at));
      if (left < this.wantedBytes) break;
      this.frame(bytes, at, at + this.wantedBytes);
      at += this.wantedBytes;
    }
    this.partialBytes = bytes.length - at;
    this.partial = this.partialBytes === 0 ? [] : [at === 0 ? bytes : Buffer.from(bytes.subarray(at))];
    this.creditConnection();
  }

  /** Checks the HTTP/2 connection preface (RFC 9113 §3.4). Returns the number of bytes consumed. */
  private greet(bytes: Buffer): number {
    const length = Math.min(bytes.length, PREFACE.length);
    if (PREFACE.compare(bytes, 0, length, 0, length) !== 0) {
      throw new ConnectionError(ErrorCode.protocol, 'the connection does not begin with the preface of HTTP/2');
    }
    this.greeted = length === PREFACE.length;
    return this.greeted ? length : 0;
  }

  private frame(bytes: Buffer, start: number, end: number): void {
    const type: Frame = bytes[start + 3] as number;
    const flags = bytes[start + 4] as number;
    const stream = bytes.readUInt32BE(start + 5) & WINDOW_MAX;
    const at = start + FRAME_HEADER_BYTES;
    if (this.block !== undefined && (type !== Frame.continuation || stream !== this.block.stream)) {
      throw new ConnectionError(ErrorCode.protocol, 'a header block is not continued');
    }
    if (!this.configured) {
      if (type !== Frame.settings || flags & ACK)
        throw new ConnectionError(ErrorCode.protocol, 'the first frame is not SETTINGS');
      this.configured = true;
    }
    if (isUseful(type, flags, end - at)) this.idleFrames = 0;
    else if (type !== Frame.ping && ++this.idleFrames > IDLE_MAX)
      throw new ConnectionError(ErrorCode.enhanceYourCalm, 'too many frames without a request or data');
    switch (type) {
      case Frame.data:
        return this.data(bytes, at, end, flags, stream);
      case Frame.headers:
        return this.headers(bytes, at, end, flags, stream);
      case Frame.continuation:
        return this.continuation(bytes.subarray(at, end), flags);
      case Frame.resetStream:
        sized(end - at === 4);
        return this.cancel(stream, bytes.readUInt32BE(at));
      case Frame.settings:
        return this.settings(bytes, at, end, flags, stream);
      case Frame.ping:
        sized(end - at === 8);
        ofConnection(stream);
        return this.pinged(bytes.subarray(at, end), flags);
      case Frame.windowUpdate:
        sized(end - at === 4);
        return this.windowUpdate(stream, bytes.readUInt32BE(at) & WINDOW_MAX);
      case Frame.goAway:
        sized(end - at >= 8);
        ofConnection(stream);
        return this.leave(bytes.readUInt32BE(at) & WINDOW_MAX);
      case Frame.pushPromise:
        throw new ConnectionError(ErrorCode.protocol, 'push is not permitted');
      case Frame.priority: // Obsolete (§5.3.2), but still checked.
        sized(end - at === 5);
        return ofStream(stream);
      default: // Unknown types are ignored (§4.1).
    }
  }

  /**
   * Handles a GOAWAY frame (RFC 9113 §6.8). A client stops opening streams, and fails any stream with an id above `lastStream`. A server
   * ignores the frame.
   */
  private leave(lastStream: number): void {
    if (this.ports.opened !== undefined) return;
    this.closing = true;
    for (const stream of [...this.streams.values()]) if (stream.id > lastStream) stream.closed(ErrorCode.refusedStream);
    if (this.isOver) this.ports.output();
  }

  /** Handles a RST_STREAM frame (RFC 9113 §6.4). */
  private cancel(id: number, code: ErrorCode): void {
    this.active(id);
    this.breakOff(id, code);
  }

  /**
   * Closes a stream that the peer has cancelled, or on which it has violated the protocol. Fails the whole connection if too many streams
   * end this way.
   */
  private breakOff(id: number, code: ErrorCode): void {
    const stream = this.streams.get(id);
    if (stream === undefined) return;
    // The stream itself takes one off again when it closes.
    if (!stream.isOver) this.cancelled += 2;
    stream.closed(code);
    if (this.cancelled > CANCELLED_MAX)
      throw new ConnectionError(ErrorCode.enhanceYourCalm, 'too many cancelled streams');
  }

  /** Handles a DATA frame (RFC 9113 §6.1). */
  private data(bytes: Buffer, start: number, end: number, flags: number, id: number): void {
    this.active(id);
    this.uncredited += end - start;
    // The window of the connection only shrinks by what the client may not have received credit for.
    if (this.uncredited > CONNECTION_WINDOW)
      throw new ConnectionError(ErrorCode.flowControl, 'more data than the window of the connection');
    const stream = this.streams.get(id);
    if (stream === undefined) return; // Sent before the client knew that the stream was closed.
    if (stream.isRead) return this.refuse(id, ErrorCode.streamClosed); // §5.1
    if (stream.awaitsResponse) return this.refuse(id, ErrorCode.protocol); // §8.1
    const [from, to] = unpadded(bytes, start, end, flags);
    if (!stream.take(bytes.subarray(from, to), end - start)) this.refuse(id, ErrorCode.flowControl);
    else if (flags & Flag.endStream) stream.remoteEnded();
  }

  /** Handles a HEADERS frame (RFC 9113 §6.2). */
  private headers(bytes: Buffer, start: number, end: number, flags: number, id: number): void {
    if (id % 2 === 0) throw new ConnectionError(ErrorCode.protocol, 'the number of a client stream is odd');
    const [first, to] = unpadded(bytes, start, end, flags);
    const from = flags & Flag.priority ? first + 5 : first;
    sized(from <= to);
    if (flags & Flag.endHeaders) return this.decoded(this.hpack.decode(bytes, from, to), flags, id);
    this.block = { stream: id, flags, parts: [], bytes: 0 };
    this.continuation(bytes.subarray(from, to), Flag.none);
  }

  /** Handles a CONTINUATION frame (RFC 9113 §6.10). */
  private continuation(part: Buffer, flags: number): void {
    const { block } = this;
    if (block === undefined) throw new ConnectionError(ErrorCode.protocol, 'there is no header block to continue');
    block.parts.push(Buffer.from(part));
    block.bytes += part.length;
    if (block.bytes > HEADERS_MAX) throw new ConnectionError(ErrorCode.enhanceYourCalm, 'a header block is too long');
    if (!(flags & Flag.endHeaders)) return;
    this.block = undefined;
    const whole = Buffer.concat(block.parts);
    this.decoded(this.hpack.decode(whole, 0, whole.length), block.flags, block.stream);
  }

  private decoded(headers: Headers, flags: number, id: number): void {
    const { opened } = this.ports;
    if (opened === undefined || id <= this.openedStream) return this.responseOrTrailers(headers, flags, id);
    this.openedStream = id;
    // A refused stream was certainly not served, so that the client can open it again elsewhere (§8.7).
    if (this.closing || this.streams.size >= this.streamsMax || this.unsentBytes > UNSENT_MAX)
      return this.refuse(id, ErrorCode.refusedStream);
    this.lastStream = id;
    if (headers.size > HEADERS_MAX || !headers.isRequest) return this.refuse(id, ErrorCode.protocol);
    const stream = new Http2Stream(this, id, headers, this.streamWindow);
    this.streams.set(id, stream);
    opened(stream);
    if (flags & Flag.endStream) stream.remoteEnded();
  }

  /** Handles response headers or trailers on an existing stream (RFC 9113 §8.1). */
  private responseOrTrailers(headers: Headers, flags: number, id: number): void {
    this.active(id);
    const stream = this.streams.get(id);
    if (stream === undefined) return; // The other end did not know yet that the stream was closed.
    if (stream.isRead) return this.refuse(id, ErrorCode.streamClosed); // §5.1
    const ends = (flags & Flag.endStream) !== 0;
    const isValid =
      headers.size <= HEADERS_MAX && (stream.awaitsResponse ? headers.isResponse : ends && headers.areTrailers);
    // An interim response, such as "100 Continue", only announces the real response.
    const isInterim = headers.get(':status')?.startsWith('1') === true;
    if (!isValid || (isInterim && ends)) return this.refuse(id, ErrorCode.protocol);
    if (!isInterim) stream.takeHeaders(headers);
    if (ends) stream.remoteEnded();
  }

  /** Handles a SETTINGS frame (RFC 9113 §6.5). */
  private settings(bytes: Buffer, start: number, end: number, flags: number, stream: number): void {
    ofConnection(stream);
    if (flags & ACK) return sized(end === start);
    sized((end - start) % 6 === 0);
    // Only a client may enable push (§6.5.2).
    const enablePushMax = this.ports.opened === undefined ? 0 : 1;
    let window = this.streamWindow;
    for (let at = start; at < end; at += 6) {
      const [setting, value]: [Setting, number] = [bytes.readUInt16BE(at), bytes.readUInt32BE(at + 2)];
      if (setting === Setting.initialWindowSize) window = value;
      if (setting === Setting.maxConcurrentStreams) this.peerStreamsMax = value;
      const isWrong =
        (setting === Setting.enablePush && value > enablePushMax) ||
        (setting === Setting.maxFrameSize && (value < PAYLOAD_BYTES_MAX || value >= 2 ** 24));
      if (isWrong) throw new ConnectionError(ErrorCode.protocol, `setting ${setting} cannot be ${value}`);
    }
    if (window > WINDOW_MAX) throw new ConnectionError(ErrorCode.flowControl, 'the initial window is too large');
    const more = window - this.streamWindow;
    this.streamWindow = window;
    for (const each of more === 0 ? [] : this.streams.values()) {
      if (!each.grow(more)) throw new ConnectionError(ErrorCode.flowControl, 'the window of a stream is too large');
    }
    this.reply(Frame.settings);
    this.hasMoreRoom = true;
  }

  /** Resets a stream after a stream error caused by the peer (RFC 9113 §5.4.2). */
  private refuse(stream: number, code: ErrorCode): void {
    this.countReply();
    this.reset(stream, code);
    this.breakOff(stream, code);
  }

  private pinged(payload: Buffer, flags: number): void {
    if (!(flags & ACK)) this.reply(Frame.ping, payload);
  }

  private reply(type: Frame, payload?: Buffer): void {
    this.countReply();
    this.writer.frame(type, ACK, 0, payload);
  }

  private countReply(): void {
    if (++this.replies > REPLIES_MAX) throw new ConnectionError(ErrorCode.enhanceYourCalm, 'too many unread answers');
  }

  /** Handles a WINDOW_UPDATE frame (RFC 9113 §6.9). */
  private windowUpdate(id: number, more: number): void {
    if (id !== 0) {
      this.active(id);
      const stream = this.streams.get(id);
      if (stream === undefined) return;
      if (more === 0) this.refuse(id, ErrorCode.protocol);
      else if (stream.grow(more)) stream.pump();
      else this.refuse(id, ErrorCode.flowControl);
      return;
    }
    this.sendWindow += more;
    if (more === 0) throw new ConnectionError(ErrorCode.protocol, 'the window cannot grow by 0');
    if (this.sendWindow > WINDOW_MAX)
      throw new ConnectionError(ErrorCode.flowControl, 'the window of the connection is too large');
    this.hasMoreRoom = true;
  }

  /** Throws a protocol error if the client has never opened the stream with this id (RFC 9113 §5.1). */
  private active(stream: number): void {
    if (stream % 2 === 0 || stream > this.openedStream)
      throw new ConnectionError(ErrorCode.protocol, `stream ${stream} is not open`);
  }

  private creditConnection(): void {
    if (this.over || this.uncredited < CONNECTION_WINDOW / 4 || this.heldBytes > HELD_MAX) return;
    this.credit(0, this.uncredited);
    this.uncredited = 0;
  }
}

/** Returns the payload length of the frame that starts at offset `at`. */
function lengthAt(bytes: Buffer, at: number): number {
  const length = bytes.readUIntBE(at, 3);
  if (length > PAYLOAD_BYTES_MAX) throw new ConnectionError(ErrorCode.frameSize, `a frame has ${length} bytes`);
  return length;
}

/** Reports whether a frame makes progress on a stream: it carries headers or data, or ends the stream. */
function isUseful(type: Frame, flags: number, payloadBytes: number): boolean {
  switch (type) {
    case Frame.headers:
      return true;
    case Frame.data:
      return payloadBytes > 0 || (flags & Flag.endStream) !== 0;
    case Frame.continuation:
      return payloadBytes > 0;
    default:
      return false;
  }
}

/** Returns the start and end offsets of a frame's payload, excluding padding (RFC 9113 §6.1). */
function unpadded(bytes: Buffer, start: number, end: number, flags: number): [from: number, to: number] {
  if (!(flags & Flag.padded)) return [start, end];
  const to = end - (bytes[start] as number);
  if (start === end || start + 1 > to)
    throw new ConnectionError(ErrorCode.protocol, 'a frame has more padding than bytes');
  return [start + 1, to];
}

function sized(hasRightSize: boolean): void {
  if (!hasRightSize) throw new ConnectionError(ErrorCode.frameSize, 'a frame has the wrong size');
}

function ofStream(stream: number): void {
  if (stream === 0) throw new ConnectionError(ErrorCode.protocol, 'the frame belongs to a stream');
}

function ofConnection(stream: number): void {
  if (stream !== 0)
    throw new ConnectionError(ErrorCode.protocol, 'the frame belongs to the connection, not to a stream');
}
