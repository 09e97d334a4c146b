import { createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TLSSocket } from 'node:tls';
import type { Traffic } from '@synod/runtime';
import type { Address } from '../address';
import type { ServeHttp } from '../http/http-exchange';
import { Http1Connections } from '../http/http1-connections';
import { listenAt } from './listen';
import type { ServerEngine } from './server-engine';
import type { TlsMaterial } from '../tls/tls-material';
import { guardServer } from '../tls/tls-server';

/** The listening sockets of a server, with all connections that they have accepted. */
export class Http2Listener {
  private readonly servers = new Set<Server>();
  /** All open connections, including those still in the TLS handshake. */
  private readonly sockets = new Set<Socket>();
  /** Open connections that the engine serves. */
  private readonly served = new Set<Socket>();
  /** Total bytes sent and received on connections that have already closed. */
  private closedTraffic: Traffic = { receivedBytes: 0, sentBytes: 0 };
  /** Open HTTP/1.1 connections; undefined if the server supports only HTTP/2. */
  private readonly http1: Http1Connections | undefined;

  constructor(
    private readonly engine: ServerEngine,
    /** Handler for HTTP/1.1 requests. If absent, the server supports only HTTP/2. */
    serveHttp: ServeHttp | undefined,
  ) {
    this.http1 = serveHttp && new Http1Connections(serveHttp);
  }

  /**
   * Starts to listen at an address. If a host name has several addresses, listens at all of them.
   * @param address `host:port`; port 0 chooses a free port
   * @param tls certificate of the server; without it, connections are not encrypted
   * @throws {SynodError} `unavailable` if the server cannot listen at the address
   */
  async listen(address: string, tls: TlsMaterial | undefined): Promise<Address> {
    const listening = await listenAt(address, () => (tls === undefined ? this.inTheClear() : this.secured(tls)));
    for (const server of listening.servers) this.servers.add(server);
    return listening.address;
  }

  /** Total bytes sent and received on all connections since the start. */
  get traffic(): Traffic {
    return [...this.sockets].reduce(withSocket, this.closedTraffic);
  }

  /** Stops accepting connections. Asks clients to disconnect, and waits until all connections are closed. */
  async close(): Promise<void> {
    for (const server of this.servers) server.close();
    this.engine.close();
    const left = [...this.served].map((socket) => new Promise((resolve) => socket.once('close', resolve)));
    await Promise.all([...left, this.http1?.close()]);
  }

  /** Closes all open connections immediately. */
  destroy(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  private inTheClear(): Server {
    const server = createServer({ allowHalfOpen: true }, (socket) => this.serveUnlessHttp1(socket));
    return this.tracked(server);
  }

  /** Creates a TLS server. Each new connection uses the current certificates. */
  private secured(tls: TlsMaterial): Server {
    const server = createTlsServer({
      ...tls.serverOptions,
      ALPNProtocols: this.http1 === undefined ? ['h2'] : ['h2', 'http/1.1'],
    });
    server.on('secureConnection', (socket: TLSSocket) => {
      if (socket.destroyed) return;
      // Only now: a client that hangs up during the handshake must not leave a socket behind.
      socket.allowHalfOpen = true;
      if (socket.alpnProtocol === 'h2') this.serveHttp2(socket);
      else this.serveUnlessHttp1(socket);
    });
    return this.tracked(guardServer(server, tls));
  }

  private tracked(server: Server): Server {
    return server.on('connection', (socket: Socket) => {
      this.sockets.add(socket);
      socket.once('close', () => {
        this.sockets.delete(socket);
        this.closedTraffic = withSocket(this.closedTraffic, socket);
      });
    });
  }

  private serveUnlessHttp1(socket: Socket): void {
    if (this.http1 === undefined) this.serveHttp2(socket);
    else this.http1.serveUnlessHttp2(socket, () => this.serveHttp2(socket));
  }

  private serveHttp2(socket: Socket): void {
    this.served.add(socket);
    socket.once('close', () => this.served.delete(socket));
    this.engine.serve(socket);
  }
}

function withSocket({ receivedBytes, sentBytes }: Traffic, { bytesRead, bytesWritten }: Socket): Traffic {
  return { receivedBytes: receivedBytes + bytesRead, sentBytes: sentBytes + bytesWritten };
}
