import type { etcdserverpb } from '@synod/messages';
import { PULSE } from '@synod/metadata';
import type { CallContext, ResponseWriter } from '@synod/rpc';
import { type Cancel, type Clock, Ticker, type Timers } from '@synod/runtime';

type Responses = ResponseWriter<etcdserverpb.WatchResponse>;

/** Sends a sign of life on the watch streams that ask for it. Their clients then need no health checks while they wait. */
export class Pulses {
  /** Streams by the address of their connection. One pulse serves all streams of a connection. */
  private readonly streams = new Map<string, Set<Responses>>();
  private readonly ticker: Ticker;

  constructor(ports: { readonly clock: Clock; readonly timers: Timers }) {
    this.ticker = new Ticker(ports, { busyUs: PULSE.periodUs }, () => this.send());
  }

  /** Starts the pulses of a stream, if it has asked for them. Returns the function that ends them. */
  add(responses: Responses, context: CallContext): Cancel {
    if (context.metadata(PULSE.header) !== 'true') return () => undefined;
    const { peer } = context;
    const streams = this.streams.get(peer) ?? new Set();
    this.streams.set(peer, streams.add(responses));
    this.ticker.wake();
    return () => {
      if (streams.delete(responses) && streams.size === 0) this.streams.delete(peer);
    };
  }

  private send(): boolean {
    // A full queue drops the pulse, and the client asks instead.
    for (const [first] of this.streams.values()) first?.send({ watchId: PULSE.watchId });
    return this.streams.size > 0;
  }
}
