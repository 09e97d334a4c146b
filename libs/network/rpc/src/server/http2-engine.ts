import type { Socket } from 'node:net';
import { status } from '@grpc/grpc-js';
import { serviceDefinition, type ServiceName } from '@synod/messages';
import { fittedMessage } from '../error-trailers';
import { Http2Exchange, type ServeHttp } from '../http/http-exchange';
import { headerBlock } from '../http2/frames';
import { Http2Socket } from '../http2/socket';
import type { Http2Stream } from '../http2/stream';
import { Http2IncomingCall, timeoutMs } from './incoming-call';
import type { RpcLimits } from '../limits';
import type { AnyMethod, AnyService, Route, ServerEngine } from './server-engine';
import { acceptedConnections } from '../accepted/accepted-connections';

/** Serves gRPC calls with the HTTP/2 layer in `http2/`. Also answers other HTTP requests. */
export class Http2Engine implements ServerEngine {
  private readonly routes = new Map<string, Route>();
  private readonly connections = new Set<Http2Socket>();

  constructor(
    private readonly limits: RpcLimits,
    /** Names of all services of the server. */
    private readonly services: ReadonlySet<string>,
    /** Handler for non-gRPC HTTP requests. Without a handler, such requests are rejected. */
    private readonly serveHttp: ServeHttp | undefined,
    /** Called for each new socket, once the engine reads it. */
    private readonly reading?: (socket: Socket) => void,
  ) {}

  definitionOf(name: ServiceName): AnyService {
    return serviceDefinition(name);
  }

  addService(routes: ReadonlyMap<AnyMethod, Route>): void {
    for (const [{ path }, route] of routes) this.addRoute(path, route);
  }

  addRoute(path: string, route: Route): void {
    this.routes.set(path, route);
  }

  serve(socket: Socket): void {
    const connection = new Http2Socket(socket, (stream) => this.accept(stream), this.limits);
    this.reading?.(socket);
    this.connections.add(connection);
    connection.onClose(() => this.connections.delete(connection));
    acceptedConnections.follow(socket, () => connection.connection.streams.size > 0);
  }

  close(): void {
    for (const connection of this.connections) connection.close();
  }

  /** Accepts a request from a connection. */
  private accept(stream: Http2Stream): void {
    const { headers } = stream;
    if (headers.get('content-type')?.startsWith('application/grpc') !== true) return this.serveOther(stream);
    const path = headers.get(':path') ?? '';
    const timeout = timeoutMs(headers.get('grpc-timeout'));
    const route = this.routes.get(path);
    const { messageBytesMax } = route ?? this.limits;
    const call = new Http2IncomingCall(stream, messageBytesMax, Date.now() + (timeout ?? Infinity), route);
    if (timeout === undefined) {
      call.finish({ code: status.INTERNAL, details: 'grpc-timeout is malformed', metadata: {} });
    } else if (route === undefined) {
      call.finish({ code: status.UNIMPLEMENTED, details: fittedMessage(this.unknown(path)), metadata: {} });
    } else route.serve(call);
  }

  private serveOther(stream: Http2Stream): void {
    if (this.serveHttp !== undefined) return this.serveHttp(new Http2Exchange(stream));
    stream.discard();
    stream.end(headerBlock({ ':status': 415 }));
  }

  /** Returns the error text for an unknown method. The text is the same as in grpc-go, because clients may compare it. */
  private unknown(path: string): string {
    const [, service, method] = /^\/(.*)\/([^/]*)$/.exec(path) ?? [];
    if (service === undefined) return `malformed method name: ${JSON.stringify(path)}`;
    return this.services.has(service)
      ? `unknown method ${method} for service ${service}`
      : `unknown service ${service}`;
  }
}
