import { STATUS_CODES } from 'node:http';
import { status } from '@grpc/grpc-js';
import { type JsonCodec, JsonError, NAMESPACE_HEADER } from '@synod/messages';
import { failedStatus } from '../error-table';
import type { HttpExchange } from '../http/http-exchange';
import { PartialRequest } from '../memory/partial-request';
import type { PortMemory } from '../memory/port-memory';
import { type FinalStatus, type IncomingCall, type MessageSink, messagesOf } from '../server/incoming-call';
import { JsonSplitter } from './json-splitter';
import type { CertifiedIdentity } from '../tls/certified-identity';
import { TRACE_ID_KEY } from '../trace';

/** HTTP status for each gRPC status. Source: grpc-gateway 1, `HTTPStatusFromCode`. */
const HTTP_STATUS: Readonly<Record<status, number>> = {
  [status.OK]: 200,
  [status.CANCELLED]: 408,
  [status.UNKNOWN]: 500,
  [status.INVALID_ARGUMENT]: 400,
  [status.DEADLINE_EXCEEDED]: 504,
  [status.NOT_FOUND]: 404,
  [status.ALREADY_EXISTS]: 409,
  [status.PERMISSION_DENIED]: 403,
  [status.RESOURCE_EXHAUSTED]: 429,
  [status.FAILED_PRECONDITION]: 412,
  [status.ABORTED]: 409,
  [status.OUT_OF_RANGE]: 400,
  [status.UNIMPLEMENTED]: 501,
  [status.INTERNAL]: 500,
  [status.UNAVAILABLE]: 503,
  [status.DATA_LOSS]: 500,
  [status.UNAUTHENTICATED]: 401,
};

/**
 * Time limit for a client to send its first message, and also for it to read the response. The limit allows for large values on slow
 * connections.
 */
const PATIENCE_MS = 60_000;
/** Assumed ratio of a message's JSON size to its protobuf size. Base64 alone makes byte fields a third larger. */
const JSON_GROWTH = 1.5;

/** gRPC method that is also exposed through the JSON gateway. */
export interface JsonMethod {
  readonly request: JsonCodec;
  readonly response: JsonCodec;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  /** Whether the request stream stays open after the HTTP request body ends. If false, the call is half-closed at that point. */
  readonly outlivesRequest: boolean;
  /** Maximum size of an encoded request. */
  readonly messageBytesMax: number;
  readonly memory: PortMemory;
}

/**
 * Incoming gRPC call whose messages are encoded as JSON. A streamed response has one message per line. Source:
 * github.com/grpc-ecosystem/grpc-gateway, version 1.
 */
export class JsonIncomingCall implements IncomingCall {
  private responded = false;
  private finished = false;
  private closed = false;
  private sink: MessageSink | undefined;
  private readonly whenClosed: (() => void)[] = [];
  private patience: NodeJS.Timeout | undefined;

  constructor(
    private readonly exchange: HttpExchange,
    private readonly method: JsonMethod,
    readonly deadlineAtMs: number,
  ) {
    exchange.onClosed(() => {
      clearTimeout(this.patience);
      this.close();
    });
    this.limitTime();
  }

  get cancelled(): boolean {
    return this.closed && !this.finished;
  }

  get peer(): string {
    return this.exchange.peer.address;
  }

  get certified(): CertifiedIdentity {
    return this.exchange.peer;
  }

  /** Reads a gRPC metadata value from the HTTP header `Grpc-Metadata-<key>`. `Authorization`, `X-Trace-Id` and `Synod-Namespace` need no prefix. */
  metadata(key: string): string | undefined {
    const isPlain = key === 'authorization' || key === TRACE_ID_KEY || key === NAMESPACE_HEADER;
    return this.exchange.header(`grpc-metadata-${key}`) ?? (isPlain ? this.exchange.header(key) : undefined);
  }

  onClosed(listener: () => void): void {
    if (this.closed) listener();
    else this.whenClosed.push(listener);
  }

  receive(sink: MessageSink): void {
    this.sink = sink;
    const values = new JsonSplitter();
    const { messageBytesMax, memory, requestStream } = this.method;
    const partial = new PartialRequest(memory.requests, this);
    this.exchange.receive({
      data: (chunk) => {
        if (this.sink === undefined) return;
        values.push(chunk, (json) => {
          partial.fits(0);
          this.take(json);
        });
        if (values.pendingBytes > JSON_GROWTH * messageBytesMax + 1024)
          return this.refuse(tooLarge(values.pendingBytes, messageBytesMax));
        if (partial.fits(values.pendingBytes)) return;
        if (requestStream || this.sink === undefined) this.reset();
        else this.refuse(failedStatus(memory.full, ''));
      },
      ended: () => {
        const rest = values.rest();
        if (rest !== '') this.take(rest);
        if (!this.finished) clearTimeout(this.patience);
        if (!this.method.outlivesRequest) this.sink?.ended();
      },
    });
  }

  receiveOne(run: (request: Buffer) => void): void {
    const first = (bytes: Buffer): void => {
      this.sink = undefined;
      run(bytes);
    };
    // A request without a body is an empty message.
    this.receive({ message: first, ended: () => first(Buffer.alloc(0)) });
  }

  messages(): AsyncGenerator<Buffer, void, undefined> {
    return messagesOf(this, this.exchange);
  }

  /** Does nothing, because the HTTP status cannot be chosen until the first response message is ready. */
  respond(): void {}

  write(message: Uint8Array, left: () => void): void {
    if (this.isOver) return;
    this.send(status.OK, `{"result":${this.method.response.decode(message)}}\n`, left);
  }

  answer(message: Uint8Array): void {
    if (this.isOver) return;
    this.send(status.OK, this.method.response.decode(message));
    this.end();
  }

  finish({ code, details }: FinalStatus): void {
    if (this.isOver) return;
    if (code !== status.OK) {
      const http = HTTP_STATUS[code];
      const error = this.method.responseStream
        ? { error: { grpc_code: code, http_code: http, message: details, http_status: STATUS_CODES[http] } }
        : { error: details, message: details, code };
      this.send(code, JSON.stringify(error));
    } else if (!this.responded) this.send(code, '');
    this.end();
  }

  reset(): void {
    this.exchange.destroy();
  }

  private get isOver(): boolean {
    return this.finished || this.closed;
  }

  private take(json: string): void {
    if (this.sink === undefined) return;
    try {
      const message = this.method.request.encode(json);
      const { messageBytesMax } = this.method;
      if (message.length > messageBytesMax) return this.refuse(tooLarge(message.length, messageBytesMax));
      clearTimeout(this.patience);
      this.sink.message(message);
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      // grpc-gateway has this status for streams of requests.
      const code = this.method.requestStream ? status.UNKNOWN : status.INVALID_ARGUMENT;
      this.refuse({ code, details: error.message, metadata: {} });
    }
  }

  /** Ends the call because of a malformed request, and notifies the handler. */
  private refuse(final: FinalStatus): void {
    if (this.isOver) return;
    const { details: message, code } = final;
    if (this.responded) this.finish(final);
    else {
      this.send(code, JSON.stringify({ error: message, message, code }));
      this.end();
    }
    this.close();
  }

  private send(code: status, text: string, left?: () => void): void {
    if (!this.responded) this.exchange.respond(HTTP_STATUS[code], { 'content-type': 'application/json' });
    this.responded = true;
    this.exchange.write(Buffer.from(text), left);
  }

  private end(): void {
    this.finished = true;
    this.sink = undefined;
    this.limitTime();
    this.exchange.end();
  }

  private limitTime(): void {
    clearTimeout(this.patience);
    this.patience = setTimeout(() => this.exchange.destroy(), PATIENCE_MS);
  }

  private close(): void {
    if (this.closed) return;
    this.closed = true;
    for (const listener of this.whenClosed.splice(0)) listener();
  }
}

function tooLarge(bytes: number, bytesMax: number): FinalStatus {
  const details = `grpc: received message larger than max (${bytes} vs. ${bytesMax})`;
  return { code: status.RESOURCE_EXHAUSTED, details, metadata: {} };
}
