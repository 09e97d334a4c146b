/** Connection in its TLS handshake. */
export interface Handshaking {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly localAddress?: string | undefined;
}

/**
 * Unfinished TLS handshakes of one port. Invariant `handshakes-bounded`: at most `countMax`. The host with the most handshakes loses its
 * oldest, so a flood from one host does not lock out other hosts.
 */
export class Handshakes<Socket extends Handshaking> {
  /** Sockets by remote host, oldest first. */
  private readonly hosts = new Map<string | undefined, Socket[]>();
  private count = 0;

  constructor(private readonly countMax: number) {}

  /** Adds a handshake. If the limit is exceeded, returns the socket that the caller must close. */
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

  /** Removes the handshake with the given addresses. Node.js offers no other link from a TLS socket to its TCP socket. */
  end({ remoteAddress, remotePort, localAddress }: Handshaking): void {
    const own = this.hosts.get(remoteAddress) ?? [];
    const index = own.findIndex((each) => each.remotePort === remotePort && each.localAddress === localAddress);
    if (index < 0) return;
    own.splice(index, 1);
    this.count--;
    if (own.length === 0) this.hosts.delete(remoteAddress);
  }
}
