import { type ChannelInterface, connectivityState } from '@grpc/grpc-js';
import { limitDial } from '../client/dial-limit';

/** Channel option that holds the `Dials` of a channel. */
export const DIALS_OPTION = 'synod.dials';

interface Dial {
  readonly controller: AbortController;
  readonly cancelLimit: () => void;
}

/**
 * Latest dial of a channel to each address. grpc-js never ends a dial, and starts no other meanwhile. So a silent host would keep the
 * process alive for minutes, and a handshake whose answer is lost would block the channel for ever. But grpc-js passes each resolved
 * address to `net.connect`, which takes a signal.
 */
export class Dials {
  private readonly latest = new Map<string, Dial>();
  private isReady = false;

  /** @param limitMs time after which a dial is aborted, unless the channel has become ready */
  constructor(private readonly limitMs: number) {}

  /** Follows the state of the channel, until the channel is closed. */
  follow(channel: ChannelInterface): void {
    const state = channel.getConnectivityState(false);
    this.isReady = state === connectivityState.READY;
    if (this.isReady) for (const { cancelLimit } of this.latest.values()) cancelLimit();
    if (state !== connectivityState.SHUTDOWN)
      channel.watchConnectivityState(state, Infinity, () => this.follow(channel));
  }

  /** Returns an address for grpc-js. Each dial gets a new signal, because Node keeps a closed socket as long as its signal. */
  addressOf(host: string, port: number): { host: string; port: number; readonly signal: AbortSignal } {
    const begin = (): AbortSignal => this.begin(host);
    return {
      host,
      port,
      get signal() {
        return begin();
      },
    };
  }

  /** Destroys the sockets. */
  abort(): void {
    for (const { controller, cancelLimit } of this.latest.values()) {
      cancelLimit();
      controller.abort();
    }
  }

  private begin(host: string): AbortSignal {
    this.latest.get(host)?.cancelLimit();
    const controller = new AbortController();
    // A ready channel dials when its host has a new address. Its state does not show the success of that dial.
    const cancelLimit = this.isReady ? () => undefined : limitDial(host, this.limitMs, () => controller.abort());
    this.latest.set(host, { controller, cancelLimit });
    return controller.signal;
  }
}
