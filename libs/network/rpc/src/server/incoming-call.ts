import { status } from '@grpc/grpc-js';
import { NAMESPACE_HEADER } from '@synod/messages';
import { failedStatus, StatusError } from '../error-table';
import { ErrorCode, headerBlock } from '../http2/frames';
import type { Http2Stream } from '../http2/stream';
import { asBuffer } from '../as-buffer';
import type { HeldCall } from '../memory/byte-budget';
import { PartialRequest } from '../memory/partial-request';
import type { RouteMemory } from '../memory/port-memory';
import { framed, headerOf, MessageReader } from '../message-reader';
import type { CertifiedIdentity } from '../tls/certified-identity';

/** Size threshold for messages, in bytes. A large message and its gRPC header are written separately, to avoid copying the message. */
const COPIED_BYTES_MAX = 64 * 1024;

/** Final status of a call. */
export interface FinalStatus {
  readonly code: status;
  readonly details: string;
  /** Additional gRPC trailers for the client. If a name ends in `-bin`, its value is base64. */
  readonly metadata: Readonly<Record<string, string>>;
}

/** Receiver of the client's messages on one call. Messages arrive in order. */
export interface MessageSink {
  message(bytes: Buffer): void;
  /** Called again and again while a message is coming in, or waits for room. */
  arriving?(): void;
  /** Called when the client has sent its last message. Not called if the client is gone. */
  ended(): void;
}

const RESPONSE_HEADERS = headerBlock({ ':status': 200, 'content-type': 'application/grpc+proto' });
/** Response header that tells the client not to compress its messages. */
const ENCODINGS = { 'grpc-accept-encoding': 'identity' };
const TIMEOUT = /^(\d{1,8})([HMSmun])$/;
const TIMEOUT_UNIT_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 };

/** Latest status that was sent without a message, with its header block. The refused calls of a flood share one status. */
let lastRefusal: { readonly final: FinalStatus; readonly block: Buffer } | undefined;

/**
 * Server side of one gRPC call: receives complete request messages, sends responses, and ends with a status. Each HTTP/2 engine has its own
 * implementation.
 */
export interface IncomingCall extends HeldCall {
  /** Client's deadline as Unix time in milliseconds; Infinity if there is none. */
  readonly deadlineAtMs: number;
  /** Whether the call was closed before the server had sent the final status. */
  readonly cancelled: boolean;
  /** Node or user named in the client's verified certificate; empty if there is no certificate. */
  readonly certified: CertifiedIdentity;
  /** Returns the value of a metadata key. The key must be in lower case. */
  metadata(key: string): string | undefined;
  /** Starts to deliver messages to `sink` as they arrive. Must be called exactly once. */
  receive(sink: MessageSink): void;
  /** Waits for the single message of a unary request and passes it to `run`. Only grpc-js also waits for the end of the client's stream. */
  receiveOne(run: (request: Buffer) => void): void;
  /** Yields the client's messages. Ends without an error even if the client disconnects. A slow consumer applies backpressure to the client. */
  messages(): AsyncGenerator<Buffer, void, undefined>;
  /** Sends the response headers immediately, before the first message. */
  respond(): void;
  /**
   * Sends a message.
   * @param left callback to run when the message leaves the send queue
   */
  write(message: Uint8Array, left: () => void): void;
  /** Sends the single message of a unary response, with the final status. */
  answer(message: Uint8Array, metadata: FinalStatus['metadata']): void;
  /** Ends the call with a status, after all queued messages have been sent. */
  finish(final: FinalStatus): void;
}

/** Incoming gRPC call, implemented with Synod's own HTTP/2 layer. Source: "gRPC over HTTP2" (doc/PROTOCOL-HTTP2.md). */
export class Http2IncomingCall implements IncomingCall {
  private responded = false;
  private finished = false;
  private closed = false;
  private sink: MessageSink | undefined;
  private partial: PartialRequest | undefined;
  private readonly whenClosed: (() => void)[] = [];

  constructor(
    private readonly stream: Http2Stream,
    private readonly messageBytesMax: number,
    readonly deadlineAtMs: number,
    private readonly route?: RouteMemory,
  ) {
    stream.onClosed(() => this.close());
  }

  get cancelled(): boolean {
    return this.closed && !this.finished;
  }

  get peer(): string {
    return this.stream.peer.address;
  }

  get movedBytes(): number {
    return this.stream.movedBytes;
  }

  get certified(): CertifiedIdentity {
    return this.stream.peer;
  }

  metadata(key: string): string | undefined {
    const { headers } = this.stream;
    const first = headers.get(key);
    // Two namespaces must not pass as the first one. Node joins them in the same way for grpc-js.
    if (first === undefined || key !== NAMESPACE_HEADER) return first;
    return headers.fields.flatMap(([name, value]) => (name === key ? [value] : [])).join(', ');
  }

  onClosed(listener: () => void): void {
    if (this.closed) listener();
    else this.whenClosed.push(listener);
  }

  receive(sink: MessageSink): void {
    this.sink = sink;
    const reader = new MessageReader(this.messageBytesMax, this.metadata('grpc-encoding') ?? 'identity');
    const take = (message: Buffer): void => {
      this.partial?.fits(0);
      this.sink?.message(message);
    };
    this.stream.receive({
      data: (chunk) => {
        if (this.sink === undefined) return; // A unary call has only one message.
        try {
          reader.push(chunk, take);
          if (!reader.partial) return;
          this.count(reader);
          this.sink?.arriving?.();
        } catch (error) {
          if (!(error instanceof StatusError)) throw error;
          this.breakOff({ code: error.code, details: error.details, metadata: ENCODINGS });
        }
      },
      ended: () => {
        if (this.sink === undefined) return;
        if (!reader.partial) return this.sink.ended();
        const details = 'the request stream ended in the midst of a message';
        this.breakOff({ code: status.INTERNAL, details, metadata: {} });
      },
    });
  }

  receiveOne(run: (request: Buffer) => void): void {
    this.receive({
      message: (bytes) => {
        this.sink = undefined;
        run(bytes);
      },
      ended: () => {
        this.finish({ code: status.UNIMPLEMENTED, details: 'the call has no request message', metadata: {} });
      },
    });
  }

  messages(): AsyncGenerator<Buffer, void, undefined> {
    return messagesOf(this, this.stream);
  }

  respond(): void {
    if (this.responded || this.isOver) return;
    this.responded = true;
    this.stream.sendHeaders(RESPONSE_HEADERS);
  }

  write(message: Uint8Array, left: () => void): void {
    if (this.isOver) return;
    this.respond();
    if (message.length < COPIED_BYTES_MAX) return this.stream.write(framed(message), left);
    this.stream.write(headerOf(message));
    this.stream.write(asBuffer(message), left);
  }

  answer(message: Uint8Array, metadata: FinalStatus['metadata']): void {
    if (this.isOver) return;
    this.respond();
    if (message.length < COPIED_BYTES_MAX) this.stream.write(framed(message));
    else this.write(message, () => undefined);
    this.end(headerBlock({ 'grpc-status': status.OK, ...metadata }));
  }

  finish(final: FinalStatus): void {
    if (this.isOver) return;
    if (this.responded) return this.end(trailersOf(final));
    // Without a message, a single header block contains everything.
    if (lastRefusal?.final !== final)
      lastRefusal = { final, block: Buffer.concat([RESPONSE_HEADERS, trailersOf(final)]) };
    this.end(lastRefusal.block);
  }

  reset(): void {
    this.stream.reset(ErrorCode.internal);
  }

  /** Counts a partly received message, and ends the call if it has no room. Pausing would save little: a client may send 1 MiB ahead. */
  private count(reader: MessageReader): void {
    if (this.route === undefined) return;
    const { memory, requestStream } = this.route;
    this.partial ??= new PartialRequest(memory.requests, this);
    if (this.partial.fits(reader.partialBytes)) return;
    reader.release();
    // A unary call that has its message is running already.
    if (requestStream || this.sink === undefined) this.reset();
    else this.breakOff(failedStatus(memory.full, ''));
  }

  private get isOver(): boolean {
    return this.finished || this.closed;
  }

  private end(trailers: Buffer): void {
    this.finished = true;
    this.sink = undefined;
    this.stream.discard();
    this.stream.end(trailers);
  }

  /** Ends the call because the client has sent malformed bytes, and notifies the handler. */
  private breakOff(final: FinalStatus): void {
    this.finish(final);
    this.close();
  }

  private close(): void {
    if (this.closed) return;
    this.closed = true;
    for (const listener of this.whenClosed.splice(0)) listener();
  }
}

/** Yields the incoming messages of a call. Applies backpressure by pausing `flow` while the consumer is busy. */
export async function* messagesOf(
  call: Pick<IncomingCall, 'receive' | 'onClosed'>,
  flow: { pause(): void; resume(): void },
): AsyncGenerator<Buffer, void, undefined> {
  const waiting: Buffer[] = [];
  let over = false;
  let wake = (): void => undefined;
  const end = (): void => {
    over = true;
    wake();
  };
  call.receive({
    message: (bytes) => {
      waiting.push(bytes);
      flow.pause();
      wake();
    },
    ended: end,
  });
  call.onClosed(end);
  for (;;) {
    const message = waiting.shift();
    if (message !== undefined) yield message;
    else if (over) return;
    else {
      const woken = new Promise<void>((resolve) => (wake = resolve));
      flow.resume();
      await woken;
    }
  }
}

/**
 * Parses the request header `grpc-timeout`.
 * @returns the timeout in milliseconds; Infinity if there is no header; undefined if the header is malformed
 */
export function timeoutMs(header: string | string[] | undefined): number | undefined {
  if (header === undefined) return Infinity;
  const [, amount, unit = ''] = TIMEOUT.exec(String(header)) ?? [];
  const unitMs = TIMEOUT_UNIT_MS[unit];
  return unitMs === undefined ? undefined : Math.ceil(Number(amount) * unitMs);
}

function trailersOf({ code, details, metadata }: FinalStatus): Buffer {
  const message: Record<string, string> = details === '' ? {} : { 'grpc-message': percentEncoded(details) };
  return headerBlock({ 'grpc-status': code, ...message, ...metadata });
}

/** Percent-encodes text for the `grpc-message` trailer. Escapes `%` and every UTF-8 byte that is not printable ASCII. */
function percentEncoded(text: string): string {
  if (/^[ -$&-~]*$/.test(text)) return text;
  let encoded = '';
  for (const byte of Buffer.from(text)) {
    const plain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += plain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encoded;
}
