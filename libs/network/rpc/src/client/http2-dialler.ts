import type { NodeRole } from '@synod/runtime';
import { formatAddress, parseAddress } from '../address';
import { headerBlock } from '../http2/frames';
import { connectPlain, Http2Socket } from '../http2/socket';
import type { RpcLimits } from '../limits';
import { limitDial } from './dial-limit';
import { Http2OutgoingCall, type CallEvents, type OutgoingCall } from './outgoing-call';
import type { TlsMaterial } from '../tls/tls-material';

/**
 * Opens streams to other nodes. Streams to the same address share one connection, up to the server's limit on concurrent streams. At the
 * limit, the dialler opens another connection. It does not wait for a free slot, because the open streams may never end. It also opens
 * another connection before the stream ids run out. A connection closes with its last stream.
 */
export class Http2Dialler {
  private readonly connections = new Map<string, Set<Http2Socket>>();

  constructor(private readonly limits: RpcLimits) {}

  /**
   * Opens a stream and returns immediately. Messages wait until the connection is open.
   * @param path `/package.Service/Method`
   * @param tls undefined for an unencrypted connection
   * @param pool name of a set of connections; streams of different pools never share a connection
   * @throws {SynodError} `invalid-argument` for a malformed address
   */
  open(
    address: string,
    path: string,
    tls: TlsMaterial | undefined,
    events: CallEvents,
    metadata: Readonly<Record<string, string>> = {},
    pool = '',
  ): OutgoingCall {
    const scheme = tls === undefined ? 'http' : 'https';
    const authority = formatAddress(parseAddress(address));
    const role = tls?.serverRole(path);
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
    stream.onClosed(() => {
      if (socket.connection.streams.size === 0) socket.close();
    });
    return new Http2OutgoingCall(stream, () => socket.failure, this.limits.messageBytesMax, events);
  }

  /** Closes every connection immediately. Calls in progress fail. */
  close(): void {
    for (const sockets of this.connections.values()) for (const socket of sockets) socket.destroy();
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
    const target = parseAddress(authority);
    // The connection uses the current certificates.
    const socket = tls === undefined ? connectPlain(target) : tls.dial(target, role);
    const connection = new Http2Socket(socket, undefined, this.limits);
    this.connections.set(url, known.add(connection));
    // Give up after a time limit, because the operating system would try to connect for minutes.
    const cancelLimit = limitDial(target.host, this.limits.dialTimeoutMs, () => {
      if (socket.connecting) socket.destroy();
    });
    socket.once('connect', cancelLimit);
    connection.onClose(() => {
      cancelLimit();
      known.delete(connection);
      if (known.size === 0) this.connections.delete(url);
    });
    return connection;
  }
}
