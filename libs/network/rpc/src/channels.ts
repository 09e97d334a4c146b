import {
  ChannelCredentials,
  Metadata,
  status,
  type ClientDuplexStream,
  type ServiceError,
  type StatusObject,
} from '@grpc/grpc-js';
import {
  type CalledMethod,
  type CallOptions,
  type Channels,
  type ClientStream,
  conceal,
  type NodeRole,
  parseRelayed,
  serverAttributes,
  type Span,
  type StreamHandler,
  SynodError,
  systemTimers,
  type TokenSource,
  type Tracer,
} from '@synod/runtime';
import { asBuffer } from './as-buffer';
import { BuiltInCalls, type Destination, DEADLINE_MS_MAX, errorOf, type TimedOptions } from './client/built-in-calls';
import { callError, type CallKind } from './error-table';
import { ClientConnection } from './grpc-js/client-connection';
import { GrpcJsOutgoingCall } from './grpc-js/outgoing-call';
import { DEFAULT_RPC_LIMITS, type RpcLimits } from './limits';
import { Http2Dialler } from './client/http2-dialler';
import type { CallEnd, CallEvents, OutgoingCall } from './client/outgoing-call';
import { quietGrpc } from './quiet-grpc';
import { OutgoingQueue } from './outgoing-queue';
import type { GrpcEngine } from './server/server-engine';
import { RenewedChannelCredentials } from './tls/tls-credentials';
import type { ChannelTls } from './tls/channel-tls';
import type { TlsMaterial } from './tls/tls-material';
import { contextMetadata, currentTraceId, LOG_ID_KEY } from './trace';
import { Tunnel, type TunnelOptions } from './tunnel/tunnel';

const untouched = (bytes: Buffer): Buffer => bytes;
const ignore = (): void => undefined;
const NO_TOKENS: TokenSource = { token: undefined, renewToken: () => Promise.resolve(undefined) };

/** Manages the connections to other nodes. A broken connection opens again automatically. */
export class GrpcChannels implements Channels {
  static {
    conceal(this, 'GrpcChannels');
  }

  readonly limits: RpcLimits;
  /** Way to all nodes but the endpoints; undefined if nodes are called directly. */
  readonly tunnel: Tunnel | undefined;
  /** Provider of the token that a member wants for a relayed address. */
  relayTokens = NO_TOKENS;
  /** Tunnels for relayed addresses, by the address of their member. */
  private readonly relays = new Map<string, Tunnel>();
  /** Connections of grpc-js that take the next calls, by URL and role. */
  private readonly current = new Map<string, ClientConnection>();
  /** All connections of grpc-js, including the spent ones that still have calls. */
  private readonly connections = new Set<ClientConnection>();
  private readonly dialler: Http2Dialler;
  private readonly loneCalls: BuiltInCalls;
  private closed = false;

  /**
   * Creates a set of gRPC client channels.
   * @param tls TLS settings; without them, calls are not encrypted
   * @param engine HTTP/2 implementation for the streams of a `Transport` and for `frequent` streams. All other calls use grpc-js.
   * @param tracer tracer that records a span for each unary call made within a trace
   * @param tunnel consensus members through which all other nodes are called, always with the built-in engine
   */
  constructor(
    limits: Partial<RpcLimits> = {},
    private readonly tls?: ChannelTls,
    private readonly engine: GrpcEngine = 'built-in',
    private readonly tracer?: Tracer,
    tunnel?: TunnelOptions,
  ) {
    quietGrpc();
    this.limits = { ...DEFAULT_RPC_LIMITS, ...limits };
    this.dialler = new Http2Dialler(this.limits);
    this.loneCalls = new BuiltInCalls(new Http2Dialler(this.limits));
    this.tunnel = tunnel && new Tunnel(tunnel, this.limits, tls?.material);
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
    const metadata = { ...options.metadata, ...contextMetadata(span.traceparent) };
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
    const calls = this.tunnelFor(address, method.path, options)?.calls ?? (options.travelsAlone && this.loneCalls);
    if (calls) {
      const to = this.destinationOf(address, method.path, options);
      return decoded(method, await calls.unary(to, bytes, options), address);
    }
    const connection = this.connectionTo(address, method.path, options.serverRole);
    const deadline = deadlineOf(options);
    const answer = await new Promise<Buffer>((resolve, reject) => {
      const call = connection.client.makeUnaryRequest(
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
      connection.track(call, options.signal);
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
    const tunnel = this.tunnelFor(address, method.path, options);
    if (tunnel !== undefined) {
      const to = this.destinationOf(address, method.path, options);
      for await (const bytes of tunnel.calls.serverStream(to, encoded(method, request), options))
        yield decoded(method, bytes, address);
      return;
    }
    const connection = this.connectionTo(address, method.path);
    const call = connection.client.makeServerStreamRequest(
      method.path,
      untouched,
      untouched,
      encoded(method, request),
      requestMetadata(options),
      { deadline: deadlineOf(options) },
    );
    connection.track(call, options.signal);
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
    const call =
      isBuiltIn || this.tunnelFor(address, method.path, options) !== undefined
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
    const call = this.openBytes(address, path, requestMetadata(options), options.signal);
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
    const ended = (end: CallEnd): void => to.closed(errorOf(end, address, options));
    const events = { answered: () => undefined, message: (bytes: Buffer) => to.receive(bytes), ended };
    const tunnel = this.tunnelFor(address, path, options);
    if (tunnel !== undefined) return tunnel.calls.open(this.destinationOf(address, path, options), options, events);
    return this.dialler.open(address, path, this.materialFor(path), events, options.metadata);
  }

  /**
   * Opens a stream for a `Transport` connection. If the stream breaks, it does not reopen automatically. With a tunnel, the address is
   * that of a registered node, even if an endpoint has the same.
   * @param path `/package.Service/Method`
   * @param pool see `Http2Dialler.open`; grpc-js has only one pool
   * @throws {SynodError} `invalid-argument` for a malformed address
   */
  dial(
    address: string,
    path: string,
    events: CallEvents,
    metadata: Readonly<Record<string, string>> = {},
    pool?: string,
  ): OutgoingCall {
    this.checkWanted(address, {});
    const tunnel = this.relayFor(address) ?? this.tunnel;
    if (tunnel !== undefined)
      return tunnel.streams.open(nodeIn(address), path, this.materialFor(path), events, metadata, pool);
    if (this.engine === 'grpc-js')
      return new GrpcJsOutgoingCall(this.openBytes(address, path, Metadata.fromHttp2Headers(metadata)), events);
    return this.dialler.open(address, path, this.materialFor(path), events, metadata, pool);
  }

  /**
   * Opens a bidirectional stream of bytes.
   * @param path `/package.Service/Method`
   */
  openBytes(
    address: string,
    path: string,
    metadata = new Metadata(),
    signal?: AbortSignal,
  ): ClientDuplexStream<Buffer, Buffer> {
    const connection = this.connectionTo(address, path);
    const call = connection.client.makeBidiStreamRequest(path, untouched, untouched, metadata);
    // The status has the error too. Without a listener, the cancellation in `close` would end the process.
    call.on('error', ignore);
    connection.track(call, signal);
    return call;
  }

  /** Closes every connection. Calls in progress fail, and so do later calls. */
  close(): void {
    this.closed = true;
    for (const connection of this.connections) connection.close();
    this.connections.clear();
    this.current.clear();
    this.dialler.close();
    this.loneCalls.dialler.close();
    for (const tunnel of [this.tunnel, ...this.relays.values()]) tunnel?.close();
  }

  /** Returns the tunnel that carries a call; undefined if the call goes directly. */
  private tunnelFor(address: string, path: string, options: CallOptions): Tunnel | undefined {
    return this.relayFor(address) ?? (this.tunnel?.carries(address, path, options) === true ? this.tunnel : undefined);
  }

  private relayFor(address: string): Tunnel | undefined {
    const member = parseRelayed(address)?.member;
    if (member === undefined) return undefined;
    const options = { endpoints: [member], tokens: (): TokenSource => this.relayTokens };
    const tunnel = this.relays.get(member) ?? new Tunnel(options, this.limits, this.tls?.material);
    this.relays.set(member, tunnel);
    return tunnel;
  }

  /** Throws `unavailable` instead of sending a call that has already ended. */
  private checkWanted(address: string, { signal, deadlineMs = Infinity }: TimedOptions): void {
    if (this.closed) throw notSent(address, 'the client is closed');
    if (signal?.aborted === true) throw notSent(address, 'the call was aborted');
    if (deadlineMs <= 0) throw notSent(address, 'the time limit had ended');
  }

  private destinationOf(address: string, path: string, { serverRole }: CallOptions): Destination {
    return { address: nodeIn(address), path, serverRole, tls: this.materialFor(path, serverRole) };
  }

  private materialFor(path: string, serverRole?: NodeRole): TlsMaterial | undefined {
    return this.tls?.covers?.(path, serverRole) === false ? undefined : this.tls?.material;
  }

  private connectionTo(address: string, path: string, serverRole?: NodeRole): ClientConnection {
    const material = this.materialFor(path, serverRole);
    const role = material?.serverRole(path) ?? (material?.isCluster === true ? serverRole : undefined);
    const url = `${material === undefined ? 'http' : 'https'}://${address}`;
    // The handshake checks the server's role, so methods of different roles must not share a connection.
    const key = role === undefined ? url : `${url} ${role}`;
    const known = this.current.get(key);
    if (known !== undefined && !known.isSpent) return known;
    const credentials =
      material === undefined ? ChannelCredentials.createInsecure() : new RenewedChannelCredentials(material, role);
    const connection = new ClientConnection(address, credentials, this.limits, () =>
      this.connections.delete(connection),
    );
    this.connections.add(connection);
    this.current.set(key, connection);
    // Health checks need no role, and should test the connection that the other calls use.
    if (this.current.get(url)?.isSpent !== false) this.current.set(url, connection);
    return connection;
  }
}

function nodeIn(address: string): string {
  return parseRelayed(address)?.node ?? address;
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
  if (traceId !== undefined) all.set(LOG_ID_KEY, traceId);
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
