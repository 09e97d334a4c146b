import type { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import {
  type sendUnaryData,
  Server,
  ServerCredentials,
  type ServerInterceptingCall,
  type ServerInterceptor,
} from '@grpc/grpc-js';
import type { ServiceName } from '@synod/messages';
import { DEADLINE_MS_MAX } from '../client/built-in-calls';
import type { RpcLimits } from '../limits';
import { quietGrpc } from '../quiet-grpc';
import type { AnyMethod, AnyService, Route, ServerEngine } from '../server/server-engine';
import { type GrpcJsCall, GrpcJsIncomingCall } from './incoming-call';
import { type BaseCall, Intake } from './intake';
import { loadedService } from './loaded-service';
import { hideLongDeadlines } from './long-deadlines';
import { acceptedConnections } from '../accepted/accepted-connections';

/**
 * Pass-through serializer for grpc-js. `ServedMethod` runs the codecs of a definition itself: it decodes a large request only after the
 * caller is identified, and it limits queues in bytes.
 */
const untouched = (bytes: Buffer): Buffer => bytes;

/**
 * Interval between a server's pings, in keepalive intervals. grpc-js also pings connections that are in use. A server's ping only frees
 * the calls of a vanished client, so no failover waits for it.
 */
const SERVER_PING_PERIODS = 8;

/** Handler of grpc-js for any kind of method. Only a method with a single response has the callback. */
type Handler = (call: GrpcJsCall, callback?: sendUnaryData<Buffer>) => void;

/** Serves gRPC calls with @grpc/grpc-js, by the definitions that @grpc/proto-loader reads from protos/. */
export class GrpcJsEngine implements ServerEngine {
  private readonly server: Server;
  private readonly connections: ReturnType<Server['createConnectionInjector']>;
  /** Number of open calls on each connection, by the peer's address as grpc-js writes it. */
  private readonly openCalls = new Map<string, { count: number }>();
  private readonly routes = new Map<string, Route>();
  private readonly intakes = new WeakMap<BaseCall, Intake>();
  private readonly longDeadlines: ReturnType<typeof hideLongDeadlines>;

  constructor(limits: RpcLimits) {
    quietGrpc();
    const addIntake: ServerInterceptor = ({ path }, call) => {
      const base = call as BaseCall;
      this.intakes.set(base, new Intake(base, this.routes.get(path) as Route, limits.messageBytesMax));
      return call as ServerInterceptingCall;
    };
    this.server = new Server({
      interceptors: [addIntake],
      'grpc.max_receive_message_length': limits.messageBytesMax,
      'grpc.max_concurrent_streams': limits.connectionStreamsMax,
      'grpc.keepalive_time_ms': SERVER_PING_PERIODS * limits.keepaliveTimeMs,
      // A timer of Node with a longer delay fires at once.
      'grpc.keepalive_timeout_ms': Math.min(limits.keepaliveTimeoutMs, DEADLINE_MS_MAX),
      'grpc.enable_channelz': 0,
    });
    this.longDeadlines = hideLongDeadlines(this.server);
    // The listener has already done the TLS handshake.
    this.connections = this.server.createConnectionInjector(ServerCredentials.createInsecure());
  }

  definitionOf(name: ServiceName): AnyService {
    return loadedService(name);
  }

  addService(routes: ReadonlyMap<AnyMethod, Route>): void {
    const definition: Record<string, AnyMethod> = {};
    const implementation: Record<string, Handler> = {};
    for (const [method, route] of routes) {
      definition[method.path] = {
        ...method,
        requestDeserialize: untouched,
        responseSerialize: untouched as AnyMethod['responseSerialize'],
      };
      this.routes.set(method.path, route);
      implementation[method.path] = this.handlerOf(route);
    }
    // grpc-js rejects a service without methods.
    if (routes.size > 0) this.server.addService(definition, implementation);
  }

  addRoute(path: string, route: Route): void {
    this.routes.set(path, route);
    this.server.register<Buffer, Buffer>(path, this.handlerOf(route), untouched, untouched, 'bidi');
  }

  serve(socket: Socket): void {
    // Node's HTTP/2 session ends only when its socket closes. A half-open socket would hide a dead client until a ping fails.
    socket.allowHalfOpen = false;
    const [peer, calls] = [`${socket.remoteAddress}:${socket.remotePort}`, { count: 0 }];
    this.openCalls.set(peer, calls);
    socket.once('close', () => this.openCalls.delete(peer));
    acceptedConnections.follow(socket, () => calls.count > 0);
    this.connections.injectConnection(socket);
  }

  close(): void {
    this.connections.destroy();
  }

  private handlerOf({ serve, messageBytesMax }: Route): Handler {
    return (call, callback) => {
      const calls = this.openCalls.get(call.getPeer());
      if (calls !== undefined && !call.cancelled) {
        calls.count++;
        // grpc-js emits this event at the end of every call, even of a successful one.
        (call as EventEmitter).once('cancelled', () => calls.count--);
      }
      const base = (call as unknown as { readonly call: BaseCall }).call;
      const deadlineAtMs = this.longDeadlines.get(base.stream) ?? Number(call.getDeadline());
      serve(new GrpcJsIncomingCall(call, callback, messageBytesMax, this.intakes.get(base) as Intake, deadlineAtMs));
    };
  }
}
