import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type NodeRole, SynodError } from '@synod/runtime';
import { formatAddress, parseAddress } from '../address';
import { headerBlock } from '../http2/frames';
import { connectPlain, Http2Socket } from '../http2/socket';
import type { RpcLimits } from '../limits';
import { limitDial } from './dial-limit';
import { Http2OutgoingCall, type CallEvents } from './outgoing-call';
import type { TlsMaterial } from '../tls/tls-material';

interface DiallerOptions {
  /** Opens a connection through a tunnel, in place of a TCP connection. The socket has a time limit of its own for that. */
  readonly relay?: (address: string) => Duplex;
  /** Time for which a connection stays open after its last stream. */
  readonly lingerMs?: number;
}

/**
 * Opens streams to other nodes. Streams to the same address share one connection, up to the server's limit on concurrent streams. At the
 * limit, the dialler opens another connection. It does not wait for a free slot, because the open streams may never end. It also opens
 * another connection before the stream ids run out. A connection closes with its last stream.
 */
export class Http2Dialler {
  private readonly connections = new Map<string, Set<Http2Socket>>();
  /** Timers that close connections without streams. */
  private readonly lingering = new WeakMap<Http2Socket, NodeJS.Timeout>();
  /** Relayed connections that cannot have carried a request yet, with the sockets beneath their TLS. */
  private readonly unopened = new WeakMap<Http2Socket, Duplex>();

  constructor(
    private readonly limits: RpcLimits,
    private readonly options: DiallerOptions = {},
  ) {}

  /**
   * Opens a stream and returns immediately. Messages wait until the connection is open.
   * @param path `/package.Service/Method`
   * @param tls undefined for an unencrypted connection
   * @param pool name of a set of connections; streams of different pools never share a connection
   * @param serverRole see `CallOptions.serverRole`
   * @throws {SynodError} `invalid-argument` for a malformed address
   */
  open(
    address: string,
    path: string,
    tls: TlsMaterial | undefined,
    events: CallEvents,
    metadata: Readonly<Record<string, string>> = {},
    pool = '',
    serverRole?: NodeRole,
  ): Http2OutgoingCall {
    const scheme = tls === undefined ? 'http' : 'https';
    const authority = formatAddress(parseAddress(address));
    const role = tls?.serverRole(path) ?? (tls?.isCluster === true ? serverRole : undefined);
    const socket = this.connectionTo(`${scheme}://${role ?? ''}@${authority}${pool}`, authority, tls, role);
    const stream = socket.connection.open(
      headerBlock({
        ':method': 'POST',
        ':scheme': scheme,
        ':authority': authority,
        ':path': path,
        'content-type': 'application/grpc+proto',
        te: 'trailers',
        ...metadata,
      }),
    );
    clearTimeout(this.lingering.get(socket));
    stream.onClosed(() => {
      if (socket.connection.streams.size === 0) this.retire(socket);
    });
    return new Http2OutgoingCall(stream, () => this.failureOf(socket, authority), this.limits.messageBytesMax, events);
  }

  /** Closes every connection immediately. Calls in progress fail. */
  close(): void {
    for (const sockets of this.connections.values()) for (const socket of sockets) socket.destroy();
  }

  private retire(socket: Http2Socket): void {
    const { lingerMs } = this.options;
    if (lingerMs === undefined || !this.takesStreams(socket)) socket.close();
    else this.lingering.set(socket, setTimeout(() => socket.close(), lingerMs).unref());
  }

  private failureOf(socket: Http2Socket, authority: string): Error | undefined {
    const relayed = this.unopened.get(socket);
    if (relayed === undefined) return socket.failure;
    const cause = relayed.errored ?? socket.failure;
    if (cause instanceof SynodError) return cause;
    return new SynodError(
      'unavailable',
      `${authority}: ${cause?.message ?? 'the connection closed before any answer'}`,
    );
  }

  private takesStreams({ connection, destroyed }: Http2Socket): boolean {
    return (
      connection.isOpen && !connection.isFull && !destroyed && connection.openedCount < this.limits.connectionCallsMax
    );
  }

  private connectionTo(
    url: string,
    authority: string,
    tls: TlsMaterial | undefined,
    role: NodeRole | undefined,
  ): Http2Socket {
    const known = this.connections.get(url) ?? new Set();
    for (const each of known) if (this.takesStreams(each)) return each;
    const relayed = this.options.relay?.(authority) as Socket | undefined;
    const target = { ...parseAddress(authority), ...(relayed && { socket: relayed }) };
    // The connection uses the current certificates.
    const socket = tls === undefined ? (relayed ?? connectPlain(target)) : tls.dial(target, role);
    const connection = new Http2Socket(socket, undefined, this.limits);
    this.connections.set(url, known.add(connection));
    // Give up after a time limit, because the operating system would try to connect for minutes.
    const cancelLimit = limitDial(target.host, this.limits.dialTimeoutMs, () => {
      if (socket.connecting) socket.destroy();
    });
    socket.once('connect', cancelLimit);
    if (relayed !== undefined) {
      cancelLimit();
      this.unopened.set(connection, relayed);
      socket.once(tls === undefined ? 'connect' : 'secureConnect', () => this.unopened.delete(connection));
    }
    connection.onClose(() => {
      cancelLimit();
      clearTimeout(this.lingering.get(connection));
      relayed?.destroy();
      known.delete(connection);
      if (known.size === 0) this.connections.delete(url);
    });
    return connection;
  }
}
