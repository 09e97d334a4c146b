import { type Cancel, type Clock, type Timers, untilNextTick } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';

const CHECK_US = 1_000_000;
/** Interval between the barriers of a ready member that hears a quorum. Such a barrier only finds faults that heartbeats do not show. */
const QUIET_BARRIER_US = 8_000_000;
/** Minimum grace period between losing the quorum and reporting this member as not ready, in election timeouts. */
const TIMEOUT_ELECTIONS = 4;

/** Evidence that a member belongs to a quorum. */
export interface QuorumEvidence {
  /** Waits for a read barrier, which needs a quorum. Rejects if no quorum answers in time. */
  barrier(): Promise<void>;
  /** Reports whether the leader and a quorum have sent a message within the last election timeout. */
  hearsQuorum(): boolean;
}

/** Checks whether this member can serve linearizable requests. The health service reports the result. */
export class QuorumProbe implements BackgroundTask {
  /** Latest time at which this member is known to have had a quorum. */
  private confirmedAtUs = -Infinity;
  /** Time at which the next barrier is due, whatever the heartbeats show. */
  private barrierDueUs = -Infinity;
  private asking = false;
  private isReady = false;
  private cancel: Cancel = () => undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly evidence: QuorumEvidence,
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
    if (this.isReady && now < this.barrierDueUs && this.evidence.hearsQuorum()) {
      this.confirmedAtUs = Math.max(this.confirmedAtUs, now - this.electionTimeoutUs);
    } else if (!this.asking) void this.ask();
    if (now - this.confirmedAtUs > this.timeoutUs) this.set(false);
  }

  private async ask(): Promise<void> {
    this.asking = true;
    this.barrierDueUs = -Infinity;
    const passed = await this.evidence.barrier().then(
      () => true,
      () => false,
    );
    this.asking = false;
    if (!passed) return;
    this.confirmedAtUs = this.ports.clock.monotonicUs();
    // All members ask at the same ticks, so that the leader confirms its leadership once for all. A timer may fire slightly early.
    this.barrierDueUs = this.confirmedAtUs + untilNextTick(this.ports.clock, QUIET_BARRIER_US) - CHECK_US / 2;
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
