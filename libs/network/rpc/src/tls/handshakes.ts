/** Connection whose TLS handshake is in progress. */
export interface Handshaking {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly localAddress?: string | undefined;
}

/**
 * Tracks the unfinished TLS handshakes on one port, and limits them to `countMax` (invariant `handshakes-bounded`). Above the limit, the
 * host with the most handshakes loses its oldest handshake. A single host therefore cannot lock out the others.
 */
export class Handshakes<Socket extends Handshaking> {
  /** Sockets by remote host, oldest first. */
  private readonly hosts = new Map<string | undefined, Socket[]>();
  private count = 0;

  constructor(private readonly countMax: number) {}

  /** Tracks a new TLS handshake. If too many handshakes are in progress, returns a socket that the caller must close. */
  begin(socket: Socket): Socket | undefined {
    const own = this.hosts.get(socket.remoteAddress) ?? [];
    own.push(socket);
    this.hosts.set(socket.remoteAddress, own);
    if (++this.count <= this.countMax) return undefined;
    const [oldest = socket] = [...this.hosts.values()].reduce((most, each) =>
      each.length > most.length ? each : most,
    );
    this.end(oldest);
    return oldest;
  }

  /**
   * Stops tracking a TLS handshake. The handshake is looked up by address and port, because Node.js does not expose the TCP socket beneath
   * a TLS socket.
   */
  end({ remoteAddress, remotePort, localAddress }: Handshaking): void {
    const own = this.hosts.get(remoteAddress) ?? [];
    const index = own.findIndex((each) => each.remotePort === remotePort && each.localAddress === localAddress);
    if (index < 0) return;
    own.splice(index, 1);
    this.count--;
    if (own.length === 0) this.hosts.delete(remoteAddress);
  }
}
