// The live state of all seats. One watch serves all visitors of a server.
import { EventEmitter, once } from 'node:events';
import { type Synod, SynodError } from 'synod';
import { type Seat, SEAT_COUNT } from './shop.js';

export type SeatStates = readonly ('free' | 'held' | 'sold')[];

export class SeatMap {
  private readonly events = new EventEmitter().setMaxListeners(0);
  private latest: SeatStates | undefined;

  /** Follows the seats until the connection is closed. The watch itself rides out elections and lost nodes. */
  async follow(synod: Synod): Promise<void> {
    let states: SeatStates = Array.from({ length: SEAT_COUNT }, () => 'free');
    try {
      for await (const { changes, partial } of synod.kv.watch('seats/', { snapshot: true })) {
        const next = [...states];
        for (const { key, value } of changes) next[Number(key.slice('seats/'.length)) - 1] = stateOf(value);
        states = next;
        if (partial) continue;
        this.latest = states;
        this.events.emit('change');
      }
    } catch (error) {
      // This process was paused for longer than the store keeps its history.
      if (error instanceof SynodError && error.kind === 'expired') return this.follow(synod);
      throw error;
    }
  }

  /** Yields the present states, and again after each change, until `signal` aborts. A slow reader skips to the newest states. */
  async *states(signal: AbortSignal): AsyncGenerator<SeatStates> {
    for (let shown: SeatStates | undefined; ;) {
      if (this.latest === undefined || this.latest === shown) await once(this.events, 'change', { signal });
      else yield (shown = this.latest);
    }
  }
}

function stateOf(value: string | undefined): SeatStates[number] {
  if (value === undefined) return 'free';
  return (JSON.parse(value) as Seat).order === undefined ? 'held' : 'sold';
}
