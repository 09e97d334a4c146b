import { type Cancel, type Clock, type Timers, untilNextTick } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';

const CHECK_US = 1_000_000;
/** Minimum grace period between losing the quorum and reporting this member as not ready, in election timeouts. */
const TIMEOUT_ELECTIONS = 4;

/** Periodically runs a read barrier to check whether this member can serve linearizable requests. The health service reports the result. */
export class QuorumProbe implements BackgroundTask {
  private passedAtUs: number | undefined;
  private asking = false;
  private isReady = false;
  private cancel: Cancel = () => undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    /** Waits for a read barrier, which needs a quorum. Rejects if no quorum answers in time. */
    private readonly barrier: () => Promise<void>,
    private readonly changed: (ready: boolean) => void,
    private readonly electionTimeoutUs: number,
  ) {
    this.check();
  }

  get ready(): boolean {
    return this.isReady;
  }

  stop(): void {
    this.cancel();
  }

  private check(): void {
    this.cancel = this.ports.timers.after(untilNextTick(this.ports.clock, CHECK_US), () => this.check());
    const now = this.ports.clock.monotonicUs();
    // A ready member skips every other barrier. The second half of the grace period still outlasts an election.
    const isFresh = this.isReady && now - (this.passedAtUs ?? 0) < CHECK_US && this.timeoutUs >= 4 * CHECK_US;
    if (!this.asking && !(isFresh && Math.floor(now / CHECK_US) % 2 === 1)) void this.ask();
    if (this.isReady && now - (this.passedAtUs ?? 0) > this.timeoutUs) this.set(false);
  }

  private async ask(): Promise<void> {
    this.asking = true;
    const passed = await this.barrier().then(
      () => true,
      () => false,
    );
    this.asking = false;
    if (!passed) return;
    this.passedAtUs = this.ports.clock.monotonicUs();
    this.set(true);
  }

  /** Grace period between losing the quorum and reporting this member as not ready. */
  private get timeoutUs(): number {
    return Math.max(2 * CHECK_US, TIMEOUT_ELECTIONS * this.electionTimeoutUs);
  }

  private set(ready: boolean): void {
    if (this.isReady === ready) return;
    this.isReady = ready;
    this.changed(ready);
  }
}
