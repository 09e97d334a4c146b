// A query of a collection that lies on one shard needs no oracle. Its leader reads at the highest timestamp that it has applied.
//
// Let T be the last timestamp that the oracle had issued when the query began. A write at or below T is applied by the time that the query
// arrives, or it has a latch or an intent then. Call these the *earlier writes*. If none of them is still open on a row that the query
// reads, these rows are the same at the chosen timestamp and at T. So the query takes effect at the later of the two, and the oracle has
// issued that before the answer.
//
// Invariant `chosen-snapshots-see-earlier-writes`: a step that meets an earlier write, which was open when the snapshot was chosen, waits
// for that write and starts again. Later writes never make it start again, so writers cannot starve it.
//
// After a split, a short step also needs a few records of other shards. It reads their newest versions, which include every write up to T
// and up to the chosen timestamp. Invariant `chosen-snapshots-meet-no-newer-row`: the step counts only if none of these versions lies above
// the chosen timestamp. The records are then the same at both timestamps too.
import type { Key, Timestamp } from '@synod/two-phase-commit';
import type { Prepared } from '../../state/rows/lock-table';
import { later } from '../../state/rows/timestamps';
import type { Latch } from '../pipeline/write-pipeline';
import type { RequestHost } from '../shard-host';
import type { Arrival } from './step-reads';

/** Signal that a step must start again on a newer snapshot. */
export class Outdated extends Error {}

/** Signal that no chosen snapshot holds for all rows of a step. */
export class NeedsOracle extends Error {}

/** Returns those of some written keys that a read has covered. */
export type Overlap = (written: ReadonlySet<Key>) => Key[];

/** Keys with the intents of each transaction. Many queries may meet one large transaction. */
const intentKeys = new WeakMap<Prepared, ReadonlySet<Key>>();

/** Snapshot that a leader chooses for one step. Create it once the leader is confirmed. */
export class ChosenSnapshot {
  /** Earlier writes that were open at the latest choice. */
  private latches: readonly Latch[];
  private transactions: readonly Prepared[];
  /** An idle shard's highest timestamp lies below its safe point. Every write that is not an earlier one lies above this value. */
  private readonly safePoint: Timestamp;

  constructor(
    private readonly host: RequestHost,
    { latches, safePoint }: Arrival,
  ) {
    this.latches = latches;
    this.transactions = [...host.stateMachine.locks.all()];
    this.safePoint = safePoint;
  }

  /** Whether some earlier write was open at the latest choice. */
  get hasOpenWrites(): boolean {
    return this.latches.length + this.transactions.length > 0;
  }

  /** Returns the timestamp at which to read. */
  choose(): Timestamp {
    const { locks, highestTs } = this.host.stateMachine;
    this.latches = this.latches.filter((latch) => !latch.isReleased);
    this.transactions = this.transactions.filter(({ lock }) => locks.prepared(lock.txn)?.lock.attempt === lock.attempt);
    return later(highestTs, this.safePoint);
  }

  /** Reports whether the snapshot may lack an earlier write to some rows. */
  misses(overlap: Overlap): boolean {
    return (
      this.missesBatch(overlap) || this.transactions.some((transaction) => overlap(keysOf(transaction)).length > 0)
    );
  }

  /** Waits for the earlier batches, if one of them writes some rows. Batches end in their order, so the others cost little more. */
  async awaitBatches(overlap: Overlap): Promise<void> {
    if (this.missesBatch(overlap)) await this.host.gate.afterLatches(this.latches, true);
  }

  /** @throws {Outdated} if the snapshot may lack an earlier write to some rows, once that write has ended */
  async check(overlap: Overlap): Promise<void> {
    if (!this.misses(overlap)) return;
    await this.awaitBatches(overlap);
    for (const transaction of this.transactions)
      await this.host.gate.awaitIntents(overlap(keysOf(transaction)), transaction.lock.prepTs);
    this.host.parts.ports.probes.sometimes('snapshot-chosen-again');
    throw new Outdated();
  }

  private missesBatch(overlap: Overlap): boolean {
    return this.latches.some((latch) => latch.meets((keys) => overlap(keys).length > 0));
  }
}

function keysOf(transaction: Prepared): ReadonlySet<Key> {
  const keys = intentKeys.get(transaction) ?? new Set(transaction.exclusive);
  intentKeys.set(transaction, keys);
  return keys;
}
