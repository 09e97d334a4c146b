import type { Change, WatchedKeys } from '@synod/messages';
import { type Cancel, pause, UNLIMITED } from '@synod/runtime';
import { type ClientParts, hasKind } from '../context';

export interface WatchHandler {
  /** Handles whole commits. `beforeTs` is a snapshot that has all earlier commits, and none of these. */
  changed(changes: readonly Change[], beforeTs: bigint): Promise<void> | void;
  /** Learns that changes up to a timestamp may have gone unreported. */
  skipped(throughTs: bigint): void;
}

const RETRY_US = 250_000;

/** Pauses before the next attempt, or aborts `life` with an error that no further attempt can cure. */
export async function pauseOrFail({ waits }: ClientParts, life: AbortController, error: unknown): Promise<void> {
  if (hasKind(error, 'unavailable', 'overloaded', 'expired') && error.details.reason !== 'other-cluster')
    await pause(waits, { ...UNLIMITED, signal: life.signal }, RETRY_US);
  else life.abort(error);
}

/** Watch that begins again in the present if it cannot go on, as after an outage beyond the retention time. */
export class LastingWatch {
  /** Timestamp up to which the handler has dealt with all changes; 0 before the start. */
  position = 0n;
  private watch: ReturnType<ClientParts['store']['watches']['open']> | undefined;
  /** Time since which the watch starts, or its handler works. */
  private busySinceUs: number;
  private readonly wakes = new Set<() => void>();

  constructor(
    private readonly parts: ClientParts,
    private readonly keys: WatchedKeys,
    private readonly life: AbortController,
    private readonly handler: WatchHandler,
  ) {
    this.busySinceUs = parts.waits.clock.monotonicUs();
    void this.run();
  }

  /** Time since which the watch waits for an answer of the cluster; Infinity if it awaits none. */
  get waitingSinceUs(): number {
    return Math.min(this.busySinceUs, this.watch?.waitingSinceUs() ?? Infinity);
  }

  /** Reads up to the present, and calls `wake` whenever the position advances. */
  advance(wake: () => void): Cancel {
    if (this.position > 0n) this.watch?.askForProgress();
    this.wakes.add(wake);
    return () => this.wakes.delete(wake);
  }

  private async run(): Promise<void> {
    const { parts, life } = this;
    while (!life.signal.aborted) {
      try {
        return await this.follow();
      } catch (error) {
        this.busySinceUs = Math.min(this.busySinceUs, parts.waits.clock.monotonicUs());
        await pauseOrFail(parts, life, error);
      }
    }
  }

  private async follow(): Promise<void> {
    const { store, waits } = this.parts;
    this.watch = store.watches.open(this.keys, { signal: this.life.signal, progress: true, drops: 'ranges' });
    let isFirst = true;
    for await (const { changes, ts } of this.watch.batches) {
      this.busySinceUs = waits.clock.monotonicUs();
      // After a drop, it is cheaper to read the results again than to hear of each record.
      if (isFirst || changes.some(({ dropped }) => dropped !== undefined)) this.handler.skipped(ts);
      else if (changes.length > 0) await this.handler.changed(changes, this.position);
      isFirst = false;
      this.busySinceUs = Infinity;
      this.position = ts;
      for (const wake of this.wakes) wake();
    }
  }
}
