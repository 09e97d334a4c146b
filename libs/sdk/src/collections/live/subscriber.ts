import { callWithin, onAbort } from '@synod/runtime';
import type { Context } from '../context';
import type { LastingWatch } from './lasting-watch';
import type { SharedQuery } from './shared-query';

/** Default limit for each wait before the first result. Later waits have none, as in a watch. */
const START_TIMEOUT_US = 30_000_000;

/** One loop over a shared query. It has no queue: it remembers only the value that it has returned last. */
export class Subscriber<V> {
  /** Whether the query had begun a read before this subscriber joined. */
  private readonly isLate: boolean;
  /** Timestamp that the first value must reach. The lowest one only awaits the start of the watches. */
  private joinTs = 1n;
  private shown: V | undefined;

  /** @param timeoutUs limit for each wait for the cluster; Infinity for the default */
  constructor(
    private readonly context: Context,
    private readonly shared: SharedQuery<V>,
    private readonly signal: AbortSignal,
    private readonly timeoutUs: number,
  ) {
    this.isLate = shared.hasBegun;
  }

  /** Whether the subscriber has joined a running query, and has had no value yet. */
  get isCatchingUp(): boolean {
    return this.isLate && this.shown === undefined;
  }

  /**
   * Waits for a value that differs from the last one. The first includes every write that had finished before the subscriber joined.
   * @throws the reason of the signal; {SynodError} `unavailable` at the time limit
   */
  async next(): Promise<V> {
    const { shared, signal } = this;
    const { store, waits } = this.context;
    const askedUs = waits.clock.monotonicUs();
    if (this.isCatchingUp) this.joinTs = await store.timestamps.nextFor(callWithin(waits.clock, this.limitUs, signal));
    // A slow reader skips a result that is known to be old. It takes the next one even so, or steady writes would starve it.
    const skipped = shared.isCurrent ? undefined : shared.latest;
    for (;;) {
      signal.throwIfAborted();
      const { latest, isCurrent, watches, question } = shared;
      const behind = watches.filter(({ position }) => position < this.joinTs);
      if (latest && latest !== skipped && (latest.readTs >= this.joinTs || (isCurrent && behind.length === 0))) {
        const { shown } = this;
        this.shown = latest.result.value;
        this.joinTs = 1n;
        if (shown === undefined || !question.isSame(shown, this.shown)) return this.shown;
      }
      if (watches.every(({ position }) => position > 0n)) void shared.refresh();
      await this.wait(askedUs, behind);
    }
  }

  private get limitUs(): number {
    return this.timeoutUs === Infinity && this.shown === undefined ? START_TIMEOUT_US : this.timeoutUs;
  }

  /** Waits for news. The timer checks the shared waits when it fires, so an unrelated write touches no subscriber's timer. */
  private async wait(askedUs: number, behind: readonly LastingWatch[]): Promise<void> {
    const { shared, limitUs } = this;
    const { waits, layout } = this.context;
    const nowUs = waits.clock.monotonicUs();
    const sharedSinceUs = Math.min(nowUs, ...[shared, ...shared.watches].map((each) => each.waitingSinceUs));
    const leftUs = (behind.length > 0 ? askedUs : Math.max(askedUs, sharedSinceUs)) + limitUs - nowUs;
    if (leftUs <= 0)
      throw layout.error(
        'unavailable',
        `the time limit of ${limitUs / 1_000} ms ended while a live query waited for the cluster`,
      );
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        for (const cancel of cancels) cancel();
        resolve();
      };
      const cancels = [
        shared.onChange(wake),
        onAbort(this.signal, wake),
        ...behind.map((watch) => watch.advance(wake)),
      ];
      if (leftUs < Infinity) cancels.push(waits.timers.after(leftUs, wake));
    });
  }
}
