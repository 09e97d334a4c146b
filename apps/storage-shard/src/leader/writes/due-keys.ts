import { isOverdue } from '@synod/routing';
import type { Clock } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { keySubject } from '../../state/disputes/subject';
import { NEVER } from '../../state/rows/deadline-index';
import { keyText } from '../../state/rows/key-text';
import { later, spanOf } from '../../state/rows/timestamps';
import type { ShardStateMachine } from '../../state/shard-state-machine';

/** Number of intents that a request examines for deadlines. Each costs a read. */
const INTENTS_MAX = 256;

/**
 * Finds the keys of a replica whose deadline has passed. For requests without a timestamp, it estimates the cluster's time from the local
 * clocks. The estimate alone never deletes or hides a key.
 */
export class DueKeys {
  /** Recent timestamp of the oracle, and the local times at which this node saw the timestamp. */
  private seen: { readonly ts: Timestamp; readonly atUs: number; readonly atWallMs: number } | undefined;

  constructor(
    private readonly state: ShardStateMachine,
    private readonly clock: Clock,
  ) {}

  /** Records a timestamp that the oracle has just issued. */
  setTime(ts: Timestamp): void {
    this.seen = { ts, atUs: this.clock.monotonicUs(), atWallMs: this.clock.wallMs() };
  }

  /** Records that the cluster's time has reached `ts`. A new oracle may have started seconds ahead of the estimate. */
  reached(ts: Timestamp): void {
    if (ts > this.estimate()) this.setTime(ts);
  }

  /** Estimates the cluster's time, without asking the oracle. */
  estimate(): Timestamp {
    const { seen, clock } = this;
    const { highestTs } = this.state;
    if (seen === undefined) return later(highestTs, spanOf(Math.floor(clock.wallMs())));
    // The monotonic clock stands still while the machine sleeps.
    const elapsedMs = Math.max((clock.monotonicUs() - seen.atUs) / 1_000, clock.wallMs() - seen.atWallMs);
    const estimate = seen.ts + spanOf(Math.floor(elapsedMs));
    if (highestTs <= estimate) return estimate;
    this.setTime(highestTs);
    return highestTs;
  }

  /** Estimates whether any key has expired, or expires within the given time. */
  mayExist(withinUs = 0): boolean {
    const { earliest } = this.state.rows.keys.deadlines;
    if (earliest === NEVER) return false;
    return this.seen === undefined || earliest <= this.estimate() + spanOf(Math.floor(withinUs / 1_000));
  }

  /** Estimates whether the deletion of some expired key is so late that lists leave the key out. */
  mayBeOverdue(): boolean {
    const deadline = this.state.rows.keys.deadlines.lowerBound;
    return deadline !== NEVER && (this.seen === undefined || isOverdue({ deadline }, this.estimate()));
  }

  /** Reports whether the snapshot at `readTs` may have an overdue key. It knows the applied writes and the intents, but no batch in flight. */
  mayBeOverdueAt(readTs: Timestamp): boolean {
    const { locks, rows, dispute } = this.state;
    if (dispute !== undefined || rows.keys.deadlines.mayBeOverdueAt(readTs)) return true;
    let count = 0;
    for (const key of locks.keysWithIntents()) if (++count > INTENTS_MAX || rows.intentExpires(key)) return true;
    return false;
  }

  /** Estimates whether a deadline has passed. */
  seemsOver(deadline: Timestamp | undefined): boolean {
    return deadline !== undefined && deadline <= this.estimate();
  }

  /** Reports whether a key has a deadline at or below `ts`. Reads no row if the shard has no such deadline. */
  has(key: Buffer, ts: Timestamp): boolean {
    if (!this.mayHaveAny(ts) || this.isDisputed(key)) return false;
    return (this.state.rows.newestDeadline(key) ?? NEVER) <= ts;
  }

  /** Returns false only if no key has a deadline at or below `ts`. */
  mayHaveAny(ts: Timestamp): boolean {
    return this.state.rows.keys.deadlines.lowerBound <= ts;
  }

  /** Reports whether a key has a deadline, or gets one from an intent. */
  isExpiring(key: Buffer): boolean {
    return this.has(key, NEVER - 1n) || this.hasExpiringIntent(key);
  }

  /** Reports whether an intent gives a key a deadline. The intent may be acknowledged, and be resolved just before the next command. */
  hasExpiringIntent(key: Buffer): boolean {
    const { locks, rows } = this.state;
    if (locks.isEmpty || locks.intent(keyText(key)) === undefined) return false;
    return !this.isDisputed(key) && rows.intentExpires(keyText(key));
  }

  /** Reports whether the rows of a key may be unreadable. */
  private isDisputed(key: Buffer): boolean {
    return this.state.dispute?.subjects.covers(keySubject(keyText(key))) === true;
  }
}
