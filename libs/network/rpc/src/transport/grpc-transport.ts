import { status } from '@grpc/grpc-js';
import {
  type Caller,
  type Connection,
  type ConnectionHandler,
  GREETING_METADATA,
  greetingOf,
  type Identify,
  type Log,
  parseRelayed,
  type Protocol,
  RefusalLog,
  SynodError,
  systemClock,
  type Transport,
} from '@synod/runtime';
import { parseAddress } from '../address';
import { asBuffer } from '../as-buffer';
import { checkEntries } from '../server/call-policy';
import { BatchConnection, type BatchStream } from './batch-connection';
import type { GrpcChannels } from '../channels';
import { limitDial } from '../client/dial-limit';
import type { GrpcServer, ServedStream } from '../grpc-server';
import { receiveIdentified, rejectionIn } from './identified-stream';
import type { MessageSink } from '../server/incoming-call';
import { noObserver, type RpcObserver } from '../observer';
import type { CallEvents, OutgoingCall } from '../client/outgoing-call';

export interface GrpcTransportOptions {
  /** gRPC channels for outgoing connections. Transports can share a connection only if they use the same `GrpcChannels` object. */
  readonly channels: GrpcChannels;
  /** Server for incoming connections. A transport without a server can only dial. */
  readonly server?: GrpcServer;
  readonly log: Log;
  /** Called when a handler or codec throws. Such an error is a bug, so the process must stop. */
  readonly fault: (error: unknown) => void;
  readonly observer?: RpcObserver;
}

/** Close reason reported when the peer disconnects cleanly. */
const CLOSED_BY_OTHER = 'the other end closed';

/** Creates a `Transport` over bidirectional gRPC streams. */
export function grpcTransport(options: GrpcTransportOptions): Transport {
  const observer = options.observer ?? noObserver;
  const serving = { ...options, refusals: new RefusalLog(options.log, systemClock) };
  return {
    connect: (protocol, address, handler, token) => dial(options, observer, protocol, address, handler, token),
    serve: (protocol, accept, identify) => {
      if (options.server === undefined)
        throw new Error(`${protocol.name} cannot be served: this transport has no server`);
      options.server.addStream(
        protocol.name,
        (stream) => serve(serving, observer, protocol, accept, identify, stream),
        protocol.upBytesMax,
      );
    },
  };
}

function dial<Up, Down>(
  { channels, log, fault }: GrpcTransportOptions,
  observer: RpcObserver,
  protocol: Protocol<Up, Down>,
  address: string,
  handler: ConnectionHandler<Down>,
  token: string | undefined,
): Connection<Up> {
  const { name } = protocol;
  const stream: BatchStream = {
    write: (bytes, left) => call?.write(bytes, left),
    end: () => call?.close(),
    breakOff: (reason) => {
      log.warn('a stream is broken off', { protocol: name, address, reason });
      cancelLimit();
      call?.cancel();
    },
    batchSent: (messages, bytes) => observer.batchSent?.(name, messages, bytes),
    batchReceived: (messages, bytes) => observer.batchReceived?.(name, messages, bytes),
  };
  const connection = new BatchConnection(stream, protocol.up, protocol.down, channels.limits, fault);
  connection.attach(handler);
  let cancelLimit = (): void => undefined;
  let call: OutgoingCall | undefined;
  try {
    // Without this timeout, a call to a silent address would wait for minutes, until the operating system gives up.
    cancelLimit = limitDial(
      parseAddress(parseRelayed(address)?.member ?? address).host,
      channels.limits.dialTimeoutMs,
      () => {
        call?.cancel();
        connection.ended(`no answer within ${channels.limits.dialTimeoutMs} ms`);
      },
    );
    const events: CallEvents = {
      answered: cancelLimit,
      message: (bytes) => connection.arrived(bytes),
      ended: ({ code, details, refused, rejection }) => {
        cancelLimit();
        if (code === status.OK) connection.ended(CLOSED_BY_OTHER);
        else connection.ended(`${status[code]}: ${details}`, refused, rejection ?? rejectionIn(details));
      },
    };
    const pool = protocol.travelsAlone && name;
    const metadata = token === undefined ? GREETING_METADATA : { ...GREETING_METADATA, token };
    call = channels.dial(address, name, events, metadata, pool);
  } catch (error) {
    cancelLimit();
    setImmediate(() => connection.ended(error instanceof Error ? error.message : String(error)));
  }
  return connection;
}

function serve<Up, Down>(
  { channels, refusals, fault }: GrpcTransportOptions & { readonly refusals: RefusalLog },
  observer: RpcObserver,
  protocol: Protocol<Up, Down>,
  accept: (connection: Connection<Down>) => ConnectionHandler<Up>,
  identify: Identify | undefined,
  { call, context, policy, sink: responses }: ServedStream,
): Promise<void> {
  const { name } = protocol;
  return new Promise<void>((resolve, reject) => {
    const stream: BatchStream = {
      write: (bytes, left) => responses.write(bytes, left),
      end: resolve,
      breakOff: (reason) => {
        refusals.note('broken-stream', { protocol: name, peer: context.peer, reason });
        reject(new SynodError('invalid-argument', reason));
      },
      batchSent: (messages, bytes) => observer.batchSent?.(name, messages, bytes),
      batchReceived: (messages, bytes) => observer.batchReceived?.(name, messages, bytes),
    };
    // Read the credentials once, because every request on the stream needs them.
    const { peer, node, commonName, certifiedAtMs, token }: Caller = context;
    const caller = { peer, node, commonName, certifiedAtMs, token, greeting: greetingOf(context) };
    const decode = (bytes: Uint8Array): Up[] => {
      checkEntries(policy, asBuffer(bytes));
      return protocol.up.decode(bytes);
    };
    const connection = new BatchConnection(stream, protocol.down, { decode }, channels.limits, fault, caller);
    // Send the response headers now, because the client waits for them before it considers the connection open.
    call.respond();
    try {
      connection.attach(accept(connection));
    } catch (error) {
      fault(error);
      reject(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    const sink: MessageSink = {
      message: (bytes) => connection.arrived(bytes),
      arriving: () => connection.arriving(),
      ended: () => {
        connection.ended(CLOSED_BY_OTHER);
        resolve();
      },
    };
    receiveIdentified(call, sink, () => identify?.(caller), channels.limits.messageBytesMax).catch((error: Error) => {
      connection.ended(error.message);
      reject(error);
    });
    context.signal.addEventListener('abort', () => connection.ended((context.signal.reason as Error).message), {
      once: true,
    });
  });
}
