import { asBuffer } from '../as-buffer';

/** Types of frames (RFC 9113 §6). */
export const enum Frame {
  data = 0,
  headers = 1,
  priority = 2,
  resetStream = 3,
  settings = 4,
  pushPromise = 5,
  ping = 6,
  goAway = 7,
  windowUpdate = 8,
  continuation = 9,
}

/** Acknowledgement flag of SETTINGS and PING frames. */
export const ACK = 1;
/** Flags of the HTTP/2 frames DATA, HEADERS and CONTINUATION. */
export const enum Flag {
  none = 0,
  endStream = 1,
  endHeaders = 4,
  padded = 8,
  priority = 0x20,
}

/** Error codes (RFC 9113 §7). */
export const enum ErrorCode {
  none = 0,
  protocol = 1,
  internal = 2,
  flowControl = 3,
  streamClosed = 5,
  frameSize = 6,
  refusedStream = 7,
  cancel = 8,
  compression = 9,
  enhanceYourCalm = 11,
}

/** Settings that this implementation reads or sends (RFC 9113 §6.5.2). */
export const enum Setting {
  enablePush = 2,
  maxConcurrentStreams = 3,
  initialWindowSize = 4,
  maxFrameSize = 5,
  maxHeaderListSize = 6,
}

export const FRAME_HEADER_BYTES = 9;
/** Maximum frame payload size, for sending and receiving. This is the HTTP/2 default. */
export const PAYLOAD_BYTES_MAX = 16_384;
/** Default size of a flow-control window, before any SETTINGS frame is received. */
export const INITIAL_WINDOW = 65_535;
export const WINDOW_MAX = 2 ** 31 - 1;
/** First bytes that a client sends on every connection (RFC 9113 §3.4). */
export const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

const BUFFER_BYTES = 64 * 1024;

/** Outgoing bytes, and the callbacks to run once they are sent. */
export interface Output {
  readonly chunks: Buffer[];
  readonly left: readonly (() => void)[];
}

/** Buffers frames, so that all frames from one event-loop turn are sent together. */
export class FrameWriter {
  /** Buffer for outgoing frames. It has length zero while the connection is idle. */
  private buffer = Buffer.alloc(0);
  private at = 0;
  /** Full buffers waiting to be sent. */
  private full: Buffer[] = [];
  private fullBytes = 0;
  private left: (() => void)[] = [];

  /**
   * Creates a frame writer.
   * @param begun called each time the output buffer becomes non-empty
   */
  constructor(private readonly begun: () => void) {}

  /** Number of buffered bytes that `take` has not returned yet. */
  get pendingBytes(): number {
    return this.fullBytes + this.at;
  }

  /**
   * Writes a frame. A payload of the maximum size is queued without a copy, so the caller must not modify such a payload until it is sent.
   */
  frame(type: Frame, flags: number, stream: number, payload: Uint8Array = NOTHING): void {
    const { length } = payload;
    const copiedBytes = length < PAYLOAD_BYTES_MAX ? length : 0;
    this.reserve(FRAME_HEADER_BYTES + copiedBytes);
    const { buffer } = this;
    let { at } = this;
    buffer[at++] = length >> 16;
    buffer[at++] = length >> 8;
    buffer[at++] = length;
    buffer[at++] = type;
    buffer[at++] = flags;
    buffer[at++] = stream >> 24;
    buffer[at++] = stream >> 16;
    buffer[at++] = stream >> 8;
    buffer[at++] = stream;
    this.at = at + copiedBytes;
    // A loop is faster than `set` for the few bytes of most frames.
    if (length < 64) for (let index = 0; index < length; index++) buffer[at + index] = payload[index] as number;
    else if (copiedBytes > 0) buffer.set(payload, at);
    else this.link(asBuffer(payload));
  }

  /** Writes the client connection preface (RFC 9113 §3.4). */
  preface(): void {
    this.reserve(PREFACE.length);
    this.at += PREFACE.copy(this.buffer, this.at);
  }

  /** Writes a frame whose payload is one number of 32 bits. */
  frame32(type: Frame, stream: number, value: number): void {
    this.frame(type, Flag.none, stream, Uint8Array.of(value >> 24, value >> 16, value >> 8, value));
  }

  /** Registers a callback that runs when the buffered data has been sent or the connection closes. */
  onLeft(left: () => void): void {
    this.left.push(left);
  }

  /** Returns everything that was written since the last call. */
  take(): Output {
    const chunks = this.full;
    if (this.at > 0) chunks.push(this.buffer.subarray(0, this.at));
    const output = { chunks, left: this.left };
    // The rest of the buffer is for the next frames.
    this.buffer = this.buffer.subarray(this.at);
    this.at = 0;
    this.full = [];
    this.fullBytes = 0;
    this.left = [];
    return output;
  }

  /** Appends bytes to the output without copying them. */
  private link(bytes: Buffer): void {
    this.full.push(this.buffer.subarray(0, this.at), bytes);
    this.fullBytes += this.at + bytes.length;
    this.buffer = this.buffer.subarray(this.at);
    this.at = 0;
  }

  private reserve(bytes: number): void {
    if (this.pendingBytes === 0) this.begun();
    if (this.at + bytes <= this.buffer.length) return;
    if (this.at > 0) this.full.push(this.buffer.subarray(0, this.at));
    this.fullBytes += this.at;
    this.buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
    this.at = 0;
  }
}

const NOTHING = new Uint8Array(0);

/** Encodes header fields without the dynamic table and without Huffman codes (RFC 7541 §6.2.2). */
export function headerBlock(fields: Readonly<Record<string, string | number>>): Buffer {
  let bytes = 0;
  // One byte at the start of each field, and at most six for the length of each text.
  for (const name in fields) bytes += name.length + String(fields[name]).length + 13;
  const block = Buffer.allocUnsafe(bytes);
  let at = 0;
  for (const name in fields) {
    block[at++] = 0;
    at = writeText(block, at, name);
    at = writeText(block, at, String(fields[name]));
  }
  return block.subarray(0, at);
}

/** Writes a length-prefixed string (RFC 7541 §5.2). Returns the offset after the string. */
function writeText(block: Buffer, start: number, text: string): number {
  let at = start;
  let rest = text.length;
  if (rest < 0x7f) block[at++] = rest;
  else {
    block[at++] = 0x7f;
    for (rest -= 0x7f; rest >= 0x80; rest >>>= 7) block[at++] = (rest & 0x7f) | 0x80;
    block[at++] = rest;
  }
  // A loop is faster than `write` for the few characters of most fields.
  if (text.length >= 64) return at + block.write(text, at, 'latin1');
  for (let index = 0; index < text.length; index++) block[at++] = text.charCodeAt(index);
  return at;
}
