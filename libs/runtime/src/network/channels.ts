import type { NodeRole } from './certified-node';
import type { SynodError } from '../errors';

/** Description of a gRPC method for clients: its path, and the codecs for its messages. */
export interface CalledMethod<Request, Response> {
  /** Full name of the method, in the form `/package.Service/Method`. */
  readonly path: string;
  readonly requestSerialize: (request: Request) => Buffer;
  readonly responseDeserialize: (bytes: Buffer) => Response;
}

export interface CallOptions {
  /** gRPC metadata to send with the request. */
  readonly metadata?: Readonly<Record<string, string>>;
  /** Whether the call is idempotent. If so, a broken connection is reported as `unavailable`, and the caller may retry. */
  readonly idempotent?: boolean;
  /** Signal that cancels the call. */
  readonly signal?: AbortSignal | undefined;
  /** Role that the server's certificate must name. Only for unary methods that nodes of several roles serve. */
  readonly serverRole?: NodeRole;
  /**
   * Whether a stream takes the built-in HTTP/2 engine, which costs less for each message. The stream then shares no connection with other
   * calls, so their answers say nothing about it.
   */
  readonly frequent?: boolean;
  /** Whether a unary call opens a connection of its own, and closes it afterwards. */
  readonly travelsAlone?: boolean;
}

/** Client callbacks for a stream's message and end events. */
export interface StreamHandler<T> {
  receive(message: T): void;
  /**
   * Called once when the stream ends, unless the client itself called `close`. No messages follow.
   * @param error absent if the stream ended normally
   */
  closed(error: SynodError | undefined): void;
}

/** Bidirectional gRPC stream that a client has opened. */
export interface ClientStream<T> {
  /**
   * Queues a message for the server.
   * @returns false if the message was not sent, because the stream is closed or its queue is full
   */
  send(message: T): boolean;
  /** Closes the stream without notifying the local handler. Idempotent. */
  close(): void;
}

/** Interface for gRPC calls to other nodes. An address is `host:port`, or a `relayedAddress`. */
export interface Channels {
  /**
   * Calls a unary method once, without retries.
   * @throws {SynodError} the error that the server returned. If no answer arrives: `unavailable` if a retry is safe, otherwise
   * `outcome-unknown`
   */
  callUnary<Request, Response>(
    address: string,
    method: CalledMethod<Request, Response>,
    request: NoInfer<Request>,
    options: CallOptions & { readonly deadlineMs: number },
  ): Promise<Response>;
  /** Calls a server-streaming method and yields its responses. Ending the iteration cancels the call. Throws the errors of `callUnary`. */
  callServerStream<Request, Response>(
    address: string,
    method: CalledMethod<Request, Response>,
    request: NoInfer<Request>,
    options: CallOptions,
  ): AsyncGenerator<Response, void, undefined>;
  /** Opens a bidirectional stream and returns immediately. Messages wait in a queue until the connection is open. */
  openStream<Request, Response>(
    address: string,
    method: CalledMethod<Request, Response>,
    handler: StreamHandler<Response>,
    options?: CallOptions,
  ): ClientStream<Request>;
}
