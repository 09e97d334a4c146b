import type { IncomingMessage, ServerResponse } from 'node:http';
import { ErrorCode, headerBlock } from '../http2/frames';
import { peerOf } from '../http2/socket';
import type { Http2Stream, Peer } from '../http2/stream';

/** Non-gRPC HTTP request and its response. */
export interface HttpExchange {
  readonly method: string;
  /** Path and query string of the URL. */
  readonly url: string;
  readonly peer: Peer;
  /** Returns the value of a request header. The name must be in lower case. */
  header(name: string): string | undefined;
  /** Starts streaming the request body to `reader`. */
  receive(reader: { data(chunk: Buffer): void; ended(): void }): void;
  pause(): void;
  resume(): void;
  /** Calls `listener` when the response is complete or the client is gone. */
  onClosed(listener: () => void): void;
  /** Adds a header to the response, before `respond` is called. */
  addHeader(name: string, value: string): void;
  /** Sends the status and the headers of the response. */
  respond(status: number, headers: Readonly<Record<string, string>>): void;
  /**
   * Writes a chunk of the response body.
   * @param left callback to run once the chunk is sent
   */
  write(bytes: Buffer, left?: () => void): void;
  end(): void;
  /** Aborts the HTTP request and its response. */
  destroy(): void;
}

export type ServeHttp = (exchange: HttpExchange) => void;

/** Sends a short text as the whole response. */
export function answerText(exchange: HttpExchange, status: number, body: string): void {
  exchange.respond(status, { 'content-type': 'text/plain; charset=utf-8', 'content-length': String(body.length) });
  exchange.write(Buffer.from(body));
  exchange.end();
}

/** One HTTP/1.1 request and its response. */
export class Http1Exchange implements HttpExchange {
  constructor(
    private readonly request: IncomingMessage,
    private readonly response: ServerResponse,
  ) {}

  get method(): string {
    return this.request.method ?? '';
  }

  get url(): string {
    return this.request.url ?? '';
  }

  get peer(): Peer {
    return peerOf(this.request.socket);
  }

  header(name: string): string | undefined {
    return this.request.headers[name]?.toString();
  }

  receive(reader: { data(chunk: Buffer): void; ended(): void }): void {
    this.request.on('data', (chunk: Buffer) => reader.data(chunk)).on('end', () => reader.ended());
  }

  pause(): void {
    this.request.pause();
  }

  resume(): void {
    this.request.resume();
  }

  onClosed(listener: () => void): void {
    this.response.once('close', listener);
  }

  addHeader(name: string, value: string): void {
    this.response.setHeader(name, value);
  }

  respond(status: number, headers: Readonly<Record<string, string>>): void {
    this.response.writeHead(status, headers);
  }

  write(bytes: Buffer, left?: () => void): void {
    this.response.write(bytes, left);
  }

  end(): void {
    this.response.end();
  }

  destroy(): void {
    this.response.destroy();
  }
}

/** HTTP request and its response, carried by one HTTP/2 stream. */
export class Http2Exchange implements HttpExchange {
  private readonly added: Record<string, string> = {};

  constructor(private readonly stream: Http2Stream) {}

  get method(): string {
    return this.header(':method') ?? '';
  }

  get url(): string {
    return this.header(':path') ?? '';
  }

  get peer(): Peer {
    return this.stream.peer;
  }

  header(name: string): string | undefined {
    return this.stream.headers.get(name === 'host' ? ':authority' : name);
  }

  receive(reader: { data(chunk: Buffer): void; ended(): void }): void {
    this.stream.receive(reader);
  }

  pause(): void {
    this.stream.pause();
  }

  resume(): void {
    this.stream.resume();
  }

  onClosed(listener: () => void): void {
    this.stream.onClosed(listener);
  }

  addHeader(name: string, value: string): void {
    this.added[name] = value;
  }

  respond(status: number, headers: Readonly<Record<string, string>>): void {
    this.stream.sendHeaders(headerBlock({ ':status': status, ...this.added, ...headers }));
  }

  write(bytes: Buffer, left?: () => void): void {
    this.stream.write(bytes, left);
  }

  end(): void {
    this.stream.discard();
    this.stream.end(headerBlock({}));
  }

  destroy(): void {
    this.stream.reset(ErrorCode.cancel);
  }
}
