import { fileDescriptors, type ServiceName } from '@synod/messages';
import type { InvariantViolation } from '@synod/invariant';
import type { Identify, Log, Tracer, Traffic } from '@synod/runtime';
import type { Address } from './address';
import { CountedSink } from './memory/counted-sink';
import { type PortMemory, portMemory } from './memory/port-memory';
import type { ByteSink } from './outgoing-queue';
import type { CallContext } from './server/call-context';
import { CallGate, type CallSchedule, type Tracing } from './server/call-gate';
import { type CallPolicy, type LimitOverrides, policyOf } from './server/call-policy';
import type {
  AnyBidiHandler,
  AnyClientStreamHandler,
  AnyServerStreamHandler,
  AnyUnaryHandler,
  ServiceHandlers,
} from './server/handlers';
import { Health } from './server/health';
import { GrpcJsEngine } from './grpc-js/engine';
import { Http2Engine } from './server/http2-engine';
import { type PacedTraffic, paceReads } from './server/paced-reads';
import { Http2Listener } from './server/http2-listener';
import type { IncomingCall } from './server/incoming-call';
import { JsonGateway, type JsonOptions } from './json/json-gateway';
import { DEFAULT_RPC_LIMITS, type RpcLimits } from './limits';
import { noObserver, type RpcObserver } from './observer';
import { type HttpAccess, restricted } from './http/http-access';
import { Pages, type PageHandler } from './http/pages';
import { Reflection, REFLECTION_SERVICES } from './server/reflection';
import { finish, refuseUndecodable, ServedMethod, type ServeCall, type Undecodable } from './server/served-method';
import type { AnyMethod, GrpcEngine, Route, ServerEngine } from './server/server-engine';
import type { TlsMaterial } from './tls/tls-material';

export interface GrpcServerOptions extends CallSchedule {
  readonly log: Log;
  /** Called when a handler has broken an invariant, after the client has received INTERNAL. The process must stop. */
  readonly fault: (error: InvariantViolation) => void;
  readonly observer?: RpcObserver;
  readonly limits?: Partial<RpcLimits>;
  /**
   * Source of the trace id for handlers:
   * - `ambient` (default): `currentTraceId()`. This mode slows down every promise in the process.
   * - `explicit`: the call context.
   */
  readonly tracing?: Tracing;
  /** Tracer that records a span for each unary call with `x-trace-id` or a sampled `traceparent`. */
  readonly tracer?: Tracer | undefined;
  /** Answers HTTP requests that are not gRPC calls, on the same ports. If this function is missing, the server rejects such requests. */
  readonly pages?: PageHandler;
  /** Whether pages and the JSON gateway are served only at the addresses of `listenForPages`. */
  readonly pagesApart?: boolean;
  /** Kind of the clients' traffic. If it is set, a busy connection is read for only a short time in each turn. */
  readonly pacesReads?: PacedTraffic;
  /** Called while large requests or answers pass. */
  readonly onLargeMessage?: () => void;
  /** Access restrictions for non-gRPC HTTP requests. Unrestricted by default. */
  readonly access?: HttpAccess;
  /** HTTP/2 implementation; defaults to the built-in one. With `grpc-js`, non-gRPC endpoints support only HTTP/1.1. */
  readonly engine?: GrpcEngine;
}

export interface ServiceOptions extends LimitOverrides {
  /** Custom error factory for malformed requests. Used by APIs that prescribe the error, such as etcd's. */
  readonly undecodable?: Undecodable;
  /** Function that authenticates the caller before the server decodes a large request. Not used for client-streaming methods. */
  readonly identify?: Identify;
}

/** Admitted call of a method from `addStream`. */
export interface ServedStream {
  readonly call: IncomingCall;
  readonly context: CallContext;
  readonly policy: CallPolicy;
  /** Destination of the responses, which counts them in the port's budget. */
  readonly sink: ByteSink;
}

/** Maximum time to wait for clients to disconnect during server shutdown. */
const FAREWELL_MS = 250;

type AnyHandler = AnyUnaryHandler & AnyClientStreamHandler & AnyServerStreamHandler & AnyBidiHandler;

/** gRPC server. Also answers health checks and reflection requests. */
export class GrpcServer {
  /** Health of each service. By default, a service is healthy. */
  readonly health = new Health();
  /** Budgets of plain calls, and of streams of batches. They are separate, because a call may wait for a batch to the same port. */
  readonly memory: Readonly<Record<'calls' | 'batches', PortMemory>>;
  private readonly listener: Http2Listener;
  /** Listener that serves only pages and the JSON gateway. */
  private readonly pagesListener: Http2Listener;
  private readonly gate: CallGate;
  private readonly engine: ServerEngine;
  private readonly limits: RpcLimits;
  private readonly services = new Set<string>();
  private readonly routes = new Map<string, Route>();
  private readonly gateway = new JsonGateway();

  constructor(options: GrpcServerOptions) {
    this.limits = { ...DEFAULT_RPC_LIMITS, ...options.limits };
    const { log, observer = noObserver, fault, tracing = 'ambient', pacesReads } = options;
    // The built-in engine resets a stream without room, with all its requests. So several of the largest batches must fit.
    const leastBytes = options.engine === 'grpc-js' ? 0 : 2 * this.limits.messageBytesMax;
    const requestBudgetBytes = Math.max(this.limits.requestBudgetBytes, leastBytes);
    this.memory = {
      calls: portMemory(this.limits, options.onLargeMessage, options.refusedUnread?.error),
      batches: portMemory({ ...this.limits, requestBudgetBytes }, options.onLargeMessage),
    };
    this.gate = new CallGate(this.limits, log, observer, fault, tracing, options.tracer, options);
    const pages = options.pages && new Pages(options.pages);
    const serveHttp =
      pages &&
      restricted((exchange) => void (this.gateway.serve(exchange) || pages.serve(exchange)), options.access ?? {});
    const besideCalls = options.pagesApart === true ? undefined : serveHttp;
    this.engine =
      options.engine === 'grpc-js'
        ? new GrpcJsEngine(this.limits)
        : new Http2Engine(
            this.limits,
            this.services,
            besideCalls,
            pacesReads && ((socket) => paceReads(socket, pacesReads)),
          );
    this.listener = new Http2Listener(this.engine, besideCalls);
    this.pagesListener = new Http2Listener(new Http2Engine(this.limits, new Set(), serveHttp), serveHttp);
    this.addService('grpc.health.v1.Health', this.health.handlers());
    // Create the reflection service at the first request, because it is rarely used and would make the start slower.
    let reflection: Reflection | undefined;
    for (const name of REFLECTION_SERVICES) {
      this.addService(name, {
        ServerReflectionInfo: (questions, answers, context) => {
          reflection ??= new Reflection(fileDescriptors(), () => [...this.services]);
          return reflection.serve(questions, answers, context);
        },
      });
    }
  }

  /**
   * Serves a gRPC service that is defined in protos/. Methods without a handler return UNIMPLEMENTED, unless `addStream` serves them.
   * @throws {Error} if one of the methods is already served
   */
  addService<Name extends ServiceName>(
    name: Name,
    handlers: ServiceHandlers<Name>,
    options: ServiceOptions = {},
  ): void {
    this.announce(name);
    const definition = this.engine.definitionOf(name);
    const routes = new Map<AnyMethod, Route>();
    for (const [method, handler] of Object.entries(handlers)) {
      const found = definition[method];
      if (found === undefined) throw new Error(`${name} has no method ${method}`);
      routes.set(found, this.claim(found.path, this.routeOf(found, handler as AnyHandler, options)));
    }
    this.engine.addService(routes);
  }

  /**
   * Serves one bidirectional method as a stream of bytes. The call ends when the promise of `serve` settles.
   * @param path `/package.Service/Method`
   */
  addStream(path: string, serve: (stream: ServedStream) => Promise<void>, messageBytesMax?: number): void {
    this.announce(path.slice(1, path.lastIndexOf('/')));
    const policy = policyOf(path, 'stream', this.limits, { messageBytesMax });
    const memory = this.memory.batches;
    const serveCall: ServeCall = (call) => {
      const sink = new CountedSink(memory.answers, call);
      void this.gate
        .run(call, policy, (context) => serve({ call, context, policy, sink }))
        .then((outcome) => finish(outcome, call));
    };
    this.engine.addRoute(
      path,
      this.claim(path, { serve: serveCall, messageBytesMax: policy.requestBytesMax, memory, requestStream: true }),
    );
  }

  /**
   * Exposes a registered gRPC method through the JSON gateway. Requires the server option `pages`.
   * @param url path for HTTP requests
   * @param method `/package.Service/Method`
   * @throws {Error} if the method is not registered
   */
  addJson(url: string, method: string, options: JsonOptions = {}): void {
    const route = this.routes.get(method);
    if (route === undefined) throw new Error(`${method} is not served`);
    this.gateway.add(url, method, route, options);
  }

  /**
   * Starts to listen. May be called for several addresses.
   * @param address `host:port`; port 0 chooses a free port
   * @param tls certificate of the server; without it, connections are not encrypted
   * @returns the address with the chosen port
   * @throws {SynodError} `unavailable` if the server cannot listen at the address
   */
  listen(address: string, tls?: TlsMaterial): Promise<Address> {
    return this.listener.listen(address, tls);
  }

  /** Starts to listen as `listen` does, but only for pages and the JSON gateway. gRPC calls get UNIMPLEMENTED there. */
  listenForPages(address: string, tls?: TlsMaterial): Promise<Address> {
    return this.pagesListener.listen(address, tls);
  }

  /** Number of bytes sent to and received from all clients since the server started. */
  get traffic(): Traffic {
    return this.listener.traffic;
  }

  /**
   * Stops the server. Rejects new calls, and waits up to `drainMs` milliseconds for calls in progress. Then ends all streams with
   * UNAVAILABLE, and closes the connections.
   */
  async stop({ drainMs }: { readonly drainMs: number }): Promise<void> {
    this.health.end();
    await within(drainMs, this.gate.drain());
    this.gate.endStreams();
    const listeners = [this.listener, this.pagesListener];
    await within(FAREWELL_MS, Promise.all(listeners.map((each) => each.close())));
    for (const each of listeners) each.destroy();
  }

  private routeOf(definition: AnyMethod, handler: AnyHandler, options: ServiceOptions): Route {
    const { undecodable = refuseUndecodable } = options;
    const { path, requestStream, responseStream } = definition;
    const policy = policyOf(path, requestStream || responseStream ? 'stream' : 'unary', this.limits, options);
    const memory = this.memory.calls;
    const limits = { messageBytesMax: policy.requestBytesMax, memory, requestStream };
    const served = new ServedMethod(this.gate, policy, definition, this.limits, memory, undecodable, options.identify);
    if (requestStream && responseStream) return { serve: served.bidi(handler), ...limits };
    if (requestStream) return { serve: served.clientStream(handler), ...limits };
    return { serve: responseStream ? served.serverStream(handler) : served.unary(handler), ...limits };
  }

  /** Records the only route of a method, and returns the route. */
  private claim(path: string, route: Route): Route {
    if (this.routes.has(path)) throw new Error(`${path} is served twice`);
    this.routes.set(path, route);
    return route;
  }

  private announce(service: string): void {
    if (this.services.has(service)) return;
    this.services.add(service);
    this.health.set(true, service);
  }
}

/** Waits until a promise settles, at most `ms` milliseconds. */
async function within(ms: number, promise: Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const time = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, ms);
  });
  await Promise.race([promise, time]);
  clearTimeout(timer);
}
