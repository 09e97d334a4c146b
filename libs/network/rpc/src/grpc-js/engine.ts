import type { Socket } from 'node:net';
import { Server, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js';
import type { RpcLimits } from '../limits';
import { quietGrpc } from '../quiet-grpc';
import type { Route, ServerEngine } from '../server/server-engine';
import { GrpcJsIncomingCall } from './incoming-call';

/** Pass-through serializer for grpc-js. Messages are encoded and decoded elsewhere. */
const untouched = (bytes: Buffer): Buffer => bytes;

/**
 * Interval between a server's pings, in keepalive intervals. grpc-js also pings connections that are in use. A server's ping only frees
 * the calls of a vanished client, so no failover waits for it.
 */
const SERVER_PING_PERIODS = 8;

/** Serves gRPC calls with @grpc/grpc-js. */
export class GrpcJsEngine implements ServerEngine {
  private readonly server: Server;
  private readonly connections: ReturnType<Server['createConnectionInjector']>;

  constructor(limits: RpcLimits) {
    quietGrpc();
    this.server = new Server({
      'grpc.max_receive_message_length': limits.messageBytesMax,
      'grpc.max_concurrent_streams': limits.connectionStreamsMax,
      'grpc.keepalive_time_ms': SERVER_PING_PERIODS * limits.keepaliveTimeMs,
      'grpc.keepalive_timeout_ms': limits.keepaliveTimeoutMs,
      'grpc.enable_channelz': 0,
    });
    // The listener has already done the TLS handshake.
    this.connections = this.server.createConnectionInjector(ServerCredentials.createInsecure());
  }

  addRoute(path: string, { serve, messageBytesMax }: Route): void {
    // On the wire, every kind of method is a bidirectional stream.
    this.server.register<Buffer, Buffer>(
      path,
      (stream: ServerDuplexStream<Buffer, Buffer>) => serve(new GrpcJsIncomingCall(stream, messageBytesMax)),
      untouched,
      untouched,
      'bidi',
    );
  }

  serve(socket: Socket): void {
    // Node's HTTP/2 session ends only when its socket closes. A half-open socket would hide a dead client until a ping fails.
    socket.allowHalfOpen = false;
    this.connections.injectConnection(socket);
  }

  close(): void {
    this.connections.destroy();
  }
}
