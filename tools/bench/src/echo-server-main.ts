import { createServer, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { GrpcChannels, GrpcServer, grpcTransport } from '@synod/rpc';
import { silentLog } from '@synod/runtime';
import { echoProtocol, SINGLE_MESSAGES } from './rpc/echo-protocol';

/**
 * Starts the servers for the `rpc` benchmarks: an echo server with Synod's RPC library, one with bare HTTP/2, and a gRPC server on grpc-js.
 * Sends their ports to the parent process.
 */
async function main(): Promise<void> {
  const fault = (error: unknown): void => {
    throw error;
  };
  const grpc = new GrpcServer({ log: silentLog, fault });
  const transport = grpcTransport({ channels: new GrpcChannels(), server: grpc, log: silentLog, fault });
  transport.serve(echoProtocol, (connection) => ({
    receive: (message) => void connection.send(message),
    closed: () => undefined,
  }));
  grpc.addStream(SINGLE_MESSAGES, ({ call }) => {
    const left = (): void => undefined;
    return new Promise((resolve) => {
      call.receive({ message: (message) => call.write(message, left), ended: resolve });
    });
  });
  const { port: grpcPort } = await grpc.listen('127.0.0.1:0');
  const { port: grpcJsPort } = await new GrpcServer({ log: silentLog, fault, engine: 'grpc-js' }).listen('127.0.0.1:0');

  const http2 = createServer();
  http2.on('stream', (stream: ServerHttp2Stream) => {
    stream.respond({ ':status': 200 });
    stream.pipe(stream);
  });
  await new Promise<void>((resolve) => http2.listen(0, '127.0.0.1', resolve));
  process.send?.({ grpcPort, grpcJsPort, http2Port: (http2.address() as AddressInfo).port });
}

process.on('disconnect', () => process.exit());
void main();
