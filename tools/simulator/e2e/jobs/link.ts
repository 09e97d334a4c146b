import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

/**
 * State of a network link. A `cut` link delivers nothing, and a `one-way` link delivers requests but no responses.
 * Blocked bytes are delivered after the link is repaired, as in TCP.
 */
export type LinkState = 'healthy' | 'slow' | 'one-way' | 'cut';

const SLOW_BYTES_PER_MS = 1_000;

/** TCP relay for the connections from one node to another node. */
export class Link {
  state: LinkState = 'healthy';
  deliveredBytes = 0;
  private readonly sockets = new Set<Socket>();
  private readonly server = createServer({ noDelay: true }, (caller) => {
    const callee = connect({ host: '127.0.0.1', port: this.port, noDelay: true });
    void this.relay(caller, callee, ['cut']);
    void this.relay(callee, caller, ['cut', 'one-way']);
  });

  /** @param port port on which the node `to` listens */
  constructor(
    readonly from: string,
    readonly to: string,
    private readonly port: number,
  ) {}

  /** Starts the TCP relay, and returns the port on which it listens. */
  async listen(): Promise<number> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    return (this.server.address() as AddressInfo).port;
  }

  /** Breaks all open connections. */
  reset(): void {
    for (const socket of this.sockets) socket.destroy();
  }

  close(): void {
    this.state = 'healthy';
    this.reset();
    this.server.close();
  }

  private async relay(source: Socket, target: Socket, blocking: readonly LinkState[]): Promise<void> {
    const passable = async (): Promise<void> => {
      while (blocking.includes(this.state)) await pause(20);
    };
    this.sockets.add(source.on('error', () => undefined));
    try {
      for await (const bytes of source as AsyncIterable<Buffer>) {
        if (this.state === 'slow') await pause(bytes.length / SLOW_BYTES_PER_MS);
        await passable();
        target.write(bytes);
        this.deliveredBytes += bytes.length;
      }
      await passable();
      target.end();
    } catch {
      await passable();
      if (target.writable) target.resetAndDestroy();
    } finally {
      this.sockets.delete(source);
    }
  }
}
