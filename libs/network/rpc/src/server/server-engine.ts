import type { Socket } from 'node:net';
import type { MessageShape, MethodDefinition, ServiceName } from '@synod/messages';
import type { RouteMemory } from '../memory/port-memory';
import type { ServeCall } from './served-method';

/** HTTP/2 implementations that can serve gRPC: the layer in `http2/`, or the library @grpc/grpc-js. */
export const GRPC_ENGINES = ['built-in', 'grpc-js'] as const;
export type GrpcEngine = (typeof GRPC_ENGINES)[number];

/** Handler and limits for the calls of one method. */
export interface Route extends RouteMemory {
  readonly serve: ServeCall;
  readonly messageBytesMax: number;
}

export type AnyMethod = MethodDefinition<MessageShape, MessageShape>;
/** Definitions of the methods of a service, by name. */
export type AnyService = Readonly<Record<string, AnyMethod>>;

/** Serves gRPC calls on the connections that a listener has accepted. */
export interface ServerEngine {
  /** Returns the methods of a service in protos/, with their codecs. */
  definitionOf(name: ServiceName): AnyService;
  /** Adds some or all methods of a service from `definitionOf`. */
  addService(routes: ReadonlyMap<AnyMethod, Route>): void;
  /** Adds a bidirectional method that has codecs of its own. @param path `/package.Service/Method` */
  addRoute(path: string, route: Route): void;
  /** Serves a new connection, after any TLS handshake has finished. */
  serve(socket: Socket): void;
  /** Asks all clients to disconnect. Each connection closes after its last call. */
  close(): void;
}
