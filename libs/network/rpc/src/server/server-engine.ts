import type { Socket } from 'node:net';
import type { ServeCall } from './served-method';

/** HTTP/2 implementations that can serve gRPC: the layer in `http2/`, or the library @grpc/grpc-js. */
export const GRPC_ENGINES = ['built-in', 'grpc-js'] as const;
export type GrpcEngine = (typeof GRPC_ENGINES)[number];

/** Handler and limits for the calls of one method. */
export interface Route {
  readonly serve: ServeCall;
  readonly messageBytesMax: number;
}

/** Serves gRPC calls on the connections that a listener has accepted. */
export interface ServerEngine {
  /** Adds a method. @param path `/package.Service/Method` */
  addRoute(path: string, route: Route): void;
  /**
   * Serves a new connection, after any TLS handshake has finished.
   * @param secure whether the port belongs to a secure cluster
   */
  serve(socket: Socket, secure: boolean): void;
  /** Asks all clients to disconnect. Each connection closes after its last call. */
  close(): void;
}
