import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** Forwarded port, as of `ssh -L`, whose far end is a socket file of `bridge.mjs`. */
export class Forward {
  private server: Server | undefined;
  private readonly sockets = new Set<Socket>();

  /** @param port 0 for a free port, which then stays the same */
  constructor(
    private readonly file: string,
    private readonly host: string,
    private port = 0,
  ) {}

  get address(): string {
    return `${this.host}:${this.port}`;
  }

  /** Number of open connections of clients. */
  get connectionCount(): number {
    return this.sockets.size;
  }

  async open(): Promise<this> {
    this.server = createServer({ noDelay: true }, (near) => {
      const far = connect({ path: this.file }).on('error', () => near.destroy());
      this.sockets.add(near);
      near.on('error', () => undefined);
      near.on('close', () => {
        this.sockets.delete(near);
        far.destroy();
      });
      near.pipe(far).pipe(near);
    }).listen(this.port, this.host);
    await once(this.server, 'listening');
    this.port = (this.server.address() as AddressInfo).port;
    return this;
  }

  /** Stops listening, and breaks all connections. */
  async close(): Promise<void> {
    const closed = this.server && once(this.server.close(), 'close');
    this.server = undefined;
    for (const socket of this.sockets) socket.destroy();
    await closed;
  }
}
