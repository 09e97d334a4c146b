import type { FloorTarget } from '@synod/messages';
import { ByteReader, ByteWriter } from '@synod/runtime';
import { beginTsOf, type Lock, type Timestamp } from '@synod/two-phase-commit';
import { earlier, later } from './timestamps';

/** Lease that protects the snapshot at `readTs` from garbage collection. It expires when the oracle's time reaches `untilTs`. */
export interface Hold {
  readonly readTs: Timestamp;
  readonly untilTs: Timestamp;
}

/** Replicated garbage-collection limits of a shard. `floor` and `horizon` never decrease; see `FloorTarget` for their meaning. */
export interface FloorState {
  readonly floor: Timestamp;
  readonly horizon: Timestamp;
  readonly cutoverTs: Timestamp | undefined;
  /**
   * Leases (holds) that protect clients' snapshots from garbage collection. Only `FLOOR_SHARD` stores them. If several leases have the same
   * expiry time, only the lease on the oldest snapshot is kept.
   */
  readonly holds: readonly Hold[];
}

export const NO_FLOOR: FloorState = { floor: 0n, horizon: 0n, cutoverTs: undefined, holds: [] };

/** Reports whether the snapshot in `wanted` is already protected from garbage collection for at least the requested time. */
export function isHeld({ holds }: FloorState, wanted: Hold): boolean {
  return holds.some((hold) => covers(hold, wanted));
}

/**
 * Adds a hold, which protects a snapshot from garbage collection. Does nothing if the snapshot is already older than the garbage-collection
 * floor.
 */
export function withHold(state: FloorState, wanted: Hold): FloorState {
  if (wanted.readTs < state.floor || isHeld(state, wanted)) return state;
  return { ...state, holds: [...state.holds.filter((hold) => !covers(wanted, hold)), wanted] };
}

/**
 * Raises the garbage-collection limits, `floor` and `horizon`. The floor never passes a snapshot that a client holds (invariant
 * `floor-respects-holds`).
 */
export function raised(state: FloorState, target: FloorTarget): FloorState {
  const holds = state.holds.filter(({ untilTs }) => untilTs >= target.clockTs);
  const allowed = holds.map(({ readTs }) => readTs).reduce(earlier, target.floor);
  // The cutover never lies below an earlier floor. Every floor above the cutover therefore reaches a shard together with the cutover.
  const cutoverTs = state.cutoverTs ?? (target.cutoverTs && later(target.cutoverTs, state.floor));
  return { floor: later(state.floor, allowed), horizon: later(state.horizon, target.horizon), cutoverTs, holds };
}

/**
 * Returns a shard's settled timestamp. Transactions that began before this timestamp hold no locks at the shard, and can no longer acquire
 * locks there.
 */
export function settledTs({ floor, cutoverTs }: FloorState, prepared: Iterable<{ readonly lock: Lock }>): Timestamp {
  return [...prepared].map(({ lock }) => beginTsOf(lock.txn) ?? cutoverTs ?? floor).reduce(earlier, floor);
}

export function encodeFloor({ floor, horizon, cutoverTs, holds }: FloorState): Buffer {
  const to = new ByteWriter().int64(floor).int64(horizon).varint(holds.length);
  for (const { readTs, untilTs } of holds) to.int64(readTs).int64(untilTs);
  if (cutoverTs !== undefined) to.int64(cutoverTs);
  return to.finish();
}

export function decodeFloor(row: Uint8Array): FloorState {
  const from = new ByteReader(row, 'floor of a shard');
  const [floor, horizon] = [from.int64(), from.int64()];
  const holds = Array.from({ length: from.varint() }, () => ({ readTs: from.int64(), untilTs: from.int64() }));
  const cutoverTs = from.isAtEnd ? undefined : from.int64();
  from.end();
  return { floor, horizon, cutoverTs, holds };
}

function covers(hold: Hold, other: Hold): boolean {
  return hold.readTs <= other.readTs && hold.untilTs >= other.untilTs;
}
