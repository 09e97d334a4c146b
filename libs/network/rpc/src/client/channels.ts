import {
  ChannelCredentials,
  Client,
  Metadata,
  status,
  type ClientDuplexStream,
  type ClientUnaryCall,
  type ServiceError,
  type StatusObject,
} from '@grpc/grpc-js';
import {
  type CalledMethod,
  type CallOptions,
  type Channels,
  type ClientStream,
  type NodeRole,
  onAbort,
  serverAttributes,
  type Span,
  type StreamHandler,
  SynodError,
  systemTimers,
  type Tracer,
} from '@synod/runtime';
import { parseAddress } from '../address';
import { asBuffer } from '../as-buffer';
import { callError, type CallKind, KIND_KEY } from '../error-table';
import { GrpcJsOutgoingCall } from '../grpc-js/outgoing-call';
import { DEFAULT_RPC_LIMITS, type RpcLimits } from '../limits';
import { Http2Dialler } from './http2-dialler';
import type { CallEnd, CallEvents, OutgoingCall } from './outgoing-call';
import { quietGrpc } from '../quiet-grpc';
import { OutgoingQueue } from '../outgoing-queue';
import type { GrpcEngine } from '../server/server-engine';
import { RenewedChannelCredentials } from '../tls/tls-credentials';
import type { ChannelTls } from '../tls/channel-tls';
import type { TlsMaterial } from '../tls/tls-material';
import { currentTraceId, TRACE_ID_KEY, TRACEPARENT_KEY } from '../trace';

type TimedOptions = CallOptions & { readonly deadlineMs?: number };

/** Longest time limit that a timer of Node can hold, about 24 days. A call with a longer limit is sent without one. */
const DEADLINE_MS_MAX = 2 ** 31 - 1;

const untouched = (bytes: Buffer): Buffer => bytes;

/** Manages the connections to other nodes. A broken connection opens again automatically. */
export class GrpcChannels implements Channels {
  readonly limits: RpcLimits;
  private readonly clients = new Map<string, Client>();
  private readonly dialler: Http2Dialler;
  /** Calls in progress. grpc-js keeps a connection open until its last call has ended, so `close` must cancel them. */
  private readonly calls = new Set<ClientUnaryCall>();
  private closed = false;

  /**
   * Creates a set of gRPC client channels.
   * @param tls TLS settings; without them, calls are not encrypted
   * @param engine HTTP/2 implementation for the streams of a `Transport` and for `frequent` streams. All other calls use grpc-js.
   * @param tracer tracer that records a span for each unary call made within a trace
   */
  constructor(
    limits: Partial<RpcLimits> = {},
    private readonly tls?: ChannelTls,
    private readonly engine: GrpcEngine = 'built-in',
    private readonly tracer?: Tracer,
  ) {
    quietGrpc();
    this.limits = { ...DEFAULT_RPC_LIMITS, ...limits };
    this.dialler = new Http2Dialler(this.limits);
  }

  callUnary<Request, Response>(
    address: string,
    method: CalledMethod<Request, Response>,
    request: NoInfer<Request>,
    options: CallOptions & { readonly deadlineMs: number },
  ): Promise<Response> {
    const parent = this.tracer?.active();
    if (parent === undefined) return this.sendUnary(address, method, request, options);
    return this.sendTraced(address, method, request, options, parent);
  }

  private sendTraced<Request, Response>(
    address: string,
    method: CalledMethod<Request, Response>,
    request: Request,
    options: CallOptions & { readonly deadlineMs: number },
    parent: Span,
  ): Promise<Response> {
    const span = parent.child(method.path.slice(1), { 'rpc.system': 'grpc', ...serverAttributes(address) }, 'client');
    const metadata = { ...options.metadata, [TRACEPARENT_KEY]: span.traceparent };
    return span.during(() => this.sendUnary(address, method, request, { ...options, metadata }));
  }

  private async sendUnary<Request, Response>(
    address: string,
    method: CalledMethod<Request, Response>,
    request: NoInfer<Request>,
    options: CallOptions & { readonly deadlineMs: number },
  ): Promise<Response> {
    this.checkWanted(address, options);
    const bytes = encoded(method, request);
    const client = this.client(address, method.path, options.serverRole);
    const deadline = deadlineOf(options);
    const answer = await new Promise<Buffer>((resolve, reject) => {
      const call = client.makeUnaryRequest(
        method.path,
        untouched,
        untouched,
        bytes,
        requestMetadata(options),
        { deadline },
        (error: ServiceError | null, response?: Buffer) => {
          if (error !== null) reject(callError(error, address, kindOf(options)));
          else resolve(response ?? Buffer.alloc(0));
        },
      );
      this.track(call, options.signal);
    });
    return decoded(method, answer, address);
  }

  /**
   * Calls a server-streaming method and yields its responses, with backpressure. Ending the iteration early cancels the call. Throws the
   * same errors as `callUnary`.
   */
  async *callServerStream<Request, Response>(
    address: string,
    method: CalledMethod<Request, Response>,
    request: NoInfer<Request>,
    options: CallOptions & { readonly deadlineMs?: number },
  ): AsyncGenerator<Response, void, undefined> {
    this.checkWanted(address, options);
    const call = this.client(address, method.path).makeServerStreamRequest(
      method.path,
      untouched,
      untouched,
      encoded(method, request),
      requestMetadata(options),
      { deadline: deadlineOf(options) },
    );
    this.track(call, options.signal);
    try {
      for await (const bytes of call) yield decoded(method, bytes as Buffer, address);
    } catch (error) {
      throw isStatus(error) ? callError(error, address, kindOf(options)) : error;
    } finally {
      call.cancel();
      call.on('error', () => undefined); // The cancellation is reported too, to nobody.
    }
  }

  openStream<Request, Response>(
    address: string,
    method: CalledMethod<Request, Response>,
    handler: StreamHandler<Response>,
    options: CallOptions = {},
  ): ClientStream<Request> {
    if (this.closed) return closedStream(address, handler);
    let open = true;
    const end = (error: SynodError | undefined): void => {
      if (!open) return;
      open = false;
      queue.close();
      handler.closed(error);
    };
    const receive = (bytes: Buffer): void => {
      if (!open) return;
      let message: Response;
      try {
        message = decoded(method, bytes, address);
      } catch (error) {
        call.cancel();
        end(error as SynodError);
        return;
      }
      handler.receive(message);
    };
    const isBuiltIn = options.frequent === true && options.signal === undefined && this.engine === 'built-in';
    const call = isBuiltIn
      ? this.streamOnBuiltIn(address, method.path, options, { receive, closed: end })
      : this.streamOnGrpcJs(address, method.path, options, { receive, closed: end });
    const queue = new OutgoingQueue(call, this.limits);
    return {
      send: (message) => {
        if (!open || !queue.hasRoom) return false;
        queue.push(encoded(method, message), 1);
        return true;
      },
      close: () => {
        if (!open) return;
        open = false;
        queue.close();
        call.close();
      },
    };
  }

  private streamOnGrpcJs(address: string, path: string, options: CallOptions, to: StreamHandler<Buffer>): OutgoingCall {
    const call = this.openBytes(address, path, requestMetadata(options));
    this.track(call, options.signal);
    call.on('data', (bytes: Buffer) => to.receive(bytes));
    call.on('error', (error: ServiceError) => to.closed(callError(error, address, kindOf(options))));
    call.on('status', ({ code }: StatusObject) => {
      if (code === status.OK) to.closed(undefined);
    });
    return {
      write: (bytes, left) => call.write(asBuffer(bytes), left),
      close: () => call.end(),
      cancel: () => call.cancel(),
    };
  }

  private streamOnBuiltIn(
    address: string,
    path: string,
    options: CallOptions,
    to: StreamHandler<Buffer>,
  ): OutgoingCall {
    const ended = ({ code, details, kind }: CallEnd): void => {
      const metadata = Metadata.fromHttp2Headers(kind === undefined ? {} : { [KIND_KEY]: kind });
      to.closed(code === status.OK ? undefined : callError({ code, details, metadata }, address, kindOf(options)));
    };
    const events = { answered: () => undefined, message: (bytes: Buffer) => to.receive(bytes), ended };
    return this.dial(address, path, events, options.metadata);
  }

  /**
   * Opens a stream for a `Transport` connection. If the stream breaks, it does not reopen automatically.
   * @param path `/package.Service/Method`
   * @throws {SynodError} `invalid-argument` for a malformed address
   */
  dial(
    address: string,
    path: string,
    events: CallEvents,
    metadata: Readonly<Record<string, string>> = {},
  ): OutgoingCall {
    this.checkWanted(address, {});
    if (this.engine === 'grpc-js')
      return new GrpcJsOutgoingCall(this.openBytes(address, path, Metadata.fromHttp2Headers(metadata)), events);
    return this.dialler.open(address, path, this.materialFor(path), events, metadata);
  }

  /**
   * Opens a bidirectional stream of bytes.
   * @param path `/package.Service/Method`
   */
  openBytes(address: string, path: string, metadata = new Metadata()): ClientDuplexStream<Buffer, Buffer> {
    return this.client(address, path).makeBidiStreamRequest(path, untouched, untouched, metadata);
  }

  /** Closes every connection. Calls in progress fail, and so do later calls. */
  close(): void {
    this.closed = true;
    for (const call of this.calls) call.cancel();
    for (const client of new Set(this.clients.values())) client.close();
    this.clients.clear();
    this.dialler.close();
  }

  /** Throws `unavailable` instead of sending a call that has already ended. */
  private checkWanted(address: string, { signal, deadlineMs = Infinity }: TimedOptions): void {
    if (this.closed) throw notSent(address, 'the client is closed');
    if (signal?.aborted === true) throw notSent(address, 'the call was aborted');
    if (deadlineMs <= 0) throw notSent(address, 'the time limit had ended');
  }

  /** Cancels a call when its signal aborts or the channels close. */
  private track(call: ClientUnaryCall, signal: AbortSignal | undefined): void {
    if (signal?.aborted === true) return call.cancel();
    const cancelAbort = onAbort(signal, () => call.cancel());
    this.calls.add(call);
    call.once('status', () => {
      cancelAbort();
      this.calls.delete(call);
    });
  }

  private materialFor(path: string, serverRole?: NodeRole): TlsMaterial | undefined {
    return this.tls?.covers?.(path, serverRole) === false ? undefined : this.tls?.material;
  }

  private client(address: string, path: string, serverRole?: NodeRole): Client {
    const material = this.materialFor(path, serverRole);
    const role = material?.serverRole(path) ?? (material?.isCluster === true ? serverRole : undefined);
    const url = `${material === undefined ? 'http' : 'https'}://${address}`;
    // The handshake checks the server's role, so methods of different roles must not share a connection.
    const key = role === undefined ? url : `${url} ${role}`;
    let client = this.clients.get(key);
    if (client === undefined) {
      parseAddress(address); // gRPC would take other forms too, such as unix: paths.
      const credentials =
        material === undefined ? ChannelCredentials.createInsecure() : new RenewedChannelCredentials(material, role);
      client = new Client(address, credentials, {
        'grpc.max_receive_message_length': this.limits.messageBytesMax,
        'grpc.keepalive_time_ms': this.limits.keepaliveTimeMs,
        'grpc.keepalive_timeout_ms': this.limits.keepaliveTimeoutMs,
        'grpc.initial_reconnect_backoff_ms': this.limits.reconnectMinMs,
        'grpc.max_reconnect_backoff_ms': this.limits.reconnectMaxMs,
        // Look up host names again after 1 s instead of 30 s, so that a node with a new address is found quickly.
        'grpc.dns_min_time_between_resolutions_ms': 1_000,
        // Turn off automatic retries, because only the caller knows whether a retry is harmless.
        'grpc.enable_retries': 0,
        // Turn off the retry buffer. Otherwise, grpc-js reports a message as written when it is only in this buffer.
        'grpc.per_rpc_retry_buffer_size': 0,
        'grpc.use_local_subchannel_pool': 1,
        'grpc.service_config_disable_resolution': 1,
        'grpc.enable_http_proxy': 0,
        'grpc.enable_channelz': 0,
      });
      this.clients.set(key, client);
      // Health checks need no role, and should test the connection that the other calls use.
      if (!this.clients.has(url)) this.clients.set(url, client);
    }
    return client;
  }
}

function encoded<Request>(method: CalledMethod<Request, unknown>, request: Request): Buffer {
  try {
    return method.requestSerialize(request);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new SynodError('invalid-argument', `a request to ${method.path} cannot be encoded: ${reason}`, { cause });
  }
}

function decoded<Response>(method: CalledMethod<never, Response>, bytes: Buffer, address: string): Response {
  try {
    return method.responseDeserialize(bytes);
  } catch (cause) {
    throw new SynodError('outcome-unknown', `${address} answered ${method.path} with bytes that cannot be decoded`, {
      cause,
    });
  }
}

function requestMetadata({ metadata = {} }: CallOptions): Metadata {
  const all = new Metadata();
  const traceId = currentTraceId();
  if (traceId !== undefined) all.set(TRACE_ID_KEY, traceId);
  for (const [key, value] of Object.entries(metadata)) all.set(key, value);
  return all;
}

function deadlineOf({ deadlineMs = Infinity }: TimedOptions): number {
  return deadlineMs > DEADLINE_MS_MAX ? Infinity : Date.now() + Math.ceil(deadlineMs);
}

function notSent(address: string, reason: string): SynodError {
  return new SynodError('unavailable', `nothing was sent to ${address}: ${reason}`);
}

/** Returns a stream that fails in the next turn, as a stream to a server that is down does. */
function closedStream(address: string, handler: StreamHandler<never>): ClientStream<unknown> {
  const close = systemTimers.after(0, () => handler.closed(notSent(address, 'the client is closed')));
  return { send: () => false, close };
}

function kindOf({ idempotent = false }: CallOptions): CallKind {
  return { idempotent };
}

function isStatus(error: unknown): error is StatusObject {
  return error instanceof Error && 'code' in error && 'details' in error && 'metadata' in error;
}
