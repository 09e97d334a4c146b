/** Channel option that holds the `Dials` of a channel. */
export const DIALS_OPTION = 'synod.dials';

/**
 * Latest dial of a channel to each address. grpc-js never ends a dial, so a silent host would keep the process alive for minutes. But it
 * passes each resolved address to `net.connect`, which takes a signal.
 */
export class Dials {
  private readonly latest = new Map<string, AbortController>();

  /** Returns an address for grpc-js. Each dial gets a new signal, because Node keeps a closed socket as long as its signal. */
  addressOf(host: string, port: number): { host: string; port: number; readonly signal: AbortSignal } {
    const { latest } = this;
    return {
      host,
      port,
      get signal() {
        const dial = new AbortController();
        latest.set(host, dial);
        return dial.signal;
      },
    };
  }

  /** Destroys the sockets. */
  abort(): void {
    for (const dial of this.latest.values()) dial.abort();
  }
}
