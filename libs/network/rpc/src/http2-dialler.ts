import { connect, isIP } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { formatAddress, parseAddress } from './address';
import { headerBlock } from './http2/frames';
import { Http2Socket } from './http2/socket';
import type { RpcLimits } from './limits';
import { Http2OutgoingCall, type CallEvents, type OutgoingCall } from './outgoing-call';
import type { TlsMaterial } from './tls-files';

/**
 * Opens streams to other nodes. Streams to the same address share one connection, up to the server's limit. Further streams use another
 * connection instead of waiting, because the open streams may never end.
 */
export class Http2Dialler {
  private readonly connections = new Map<string, Set<Http2Socket>>();

  constructor(private readonly limits: RpcLimits) {}

  /**
   * Opens a stream and returns immediately. Messages wait until the connection is open.
   * @param path `/package.Service/Method`
   * @param tls undefined for an unencrypted connection
   * @throws {SynodError} `invalid-argument` for a malformed address
   */
  open(
    address: string,
    path: string,
    tls: TlsMaterial | undefined,
    events: CallEvents,
    metadata: Readonly<Record<string, string>> = {},
  ): OutgoingCall {
    const scheme = tls === undefined ? 'http' : 'https';
    const authority = formatAddress(parseAddress(address));
    const socket = this.connectionTo(`${scheme}://${authority}`, authority, tls);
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

  private connectionTo(url: string, authority: string, tls: TlsMaterial | undefined): Http2Socket {
    const known = this.connections.get(url) ?? new Set();
    for (const each of known) if (each.connection.isOpen && !each.connection.isFull && !each.destroyed) return each;
    const target = parseAddress(authority);
    // The connection uses the current certificates.
    const socket =
      tls === undefined
        ? connect(target)
        : connectTls({ ...target, ...tls.dialOptions, ALPNProtocols: ['h2'], ...serverName(target.host) });
    const connection = new Http2Socket(socket, undefined, this.limits);
    this.connections.set(url, known.add(connection));
    // Give up after a time limit, because the operating system would try to connect for minutes.
    const patience = setTimeout(() => {
      if (socket.connecting) socket.destroy();
    }, this.limits.dialTimeoutMs);
    socket.once('connect', () => clearTimeout(patience));
    connection.onClose(() => {
      clearTimeout(patience);
      known.delete(connection);
      if (known.size === 0) this.connections.delete(url);
    });
    return connection;
  }
}

/** Returns the TLS option that sets the server name (SNI). Omits the name if `host` is an IP address, which SNI forbids (RFC 6066 §3). */
function serverName(host: string): { readonly servername?: string } {
  return isIP(host) === 0 ? { servername: host } : {};
}
