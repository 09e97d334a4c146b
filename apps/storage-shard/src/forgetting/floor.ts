import type { FloorTarget } from '@synod/messages';
import { ByteReader, ByteWriter } from '@synod/runtime';
import { beginTsOf, type Lock, type Timestamp } from '@synod/two-phase-commit';
import { earlier, later } from './timestamps';

/** Promise that the floor stays at or below `readTs` until the oracle reaches `untilTs`. */
export interface Hold {
  readonly readTs: Timestamp;
  readonly untilTs: Timestamp;
}

/** Replicated limits of what a shard remembers. `FloorTarget` explains the two timestamps. Neither timestamp ever decreases. */
export interface FloorState {
  readonly floor: Timestamp;
  readonly horizon: Timestamp;
  /** Holds of all clients; empty except at `FLOOR_SHARD`. No hold covers another, so there is at most one hold for each end time. */
  readonly holds: readonly Hold[];
}

export const NO_FLOOR: FloorState = { floor: 0n, horizon: 0n, holds: [] };

/** Reports whether an existing hold already protects the same snapshot for as long. */
export function isHeld({ holds }: FloorState, wanted: Hold): boolean {
  return holds.some((hold) => covers(hold, wanted));
}

/** Adds a hold, unless the floor has passed its snapshot. */
export function withHold(state: FloorState, wanted: Hold): FloorState {
  if (wanted.readTs < state.floor || isHeld(state, wanted)) return state;
  return { ...state, holds: [...state.holds.filter((hold) => !covers(wanted, hold)), wanted] };
}

/** Raises the floor and the horizon. Invariant `floor-respects-holds`: the floor stops at the oldest hold. */
export function raised(state: FloorState, target: FloorTarget): FloorState {
  const holds = state.holds.filter(({ untilTs }) => untilTs >= target.clockTs);
  const allowed = holds.map(({ readTs }) => readTs).reduce(earlier, target.floor);
  return { floor: later(state.floor, allowed), horizon: later(state.horizon, target.horizon), holds };
}

/** Returns the timestamp below which no transaction holds a lock at a shard, or can take a lock there. */
export function settledTs({ floor }: FloorState, prepared: Iterable<{ readonly lock: Lock }>): Timestamp {
  return [...prepared].map(({ lock }) => beginTsOf(lock.txn) ?? floor).reduce(earlier, floor);
}

export function encodeFloor({ floor, horizon, holds }: FloorState): Buffer {
  const to = new ByteWriter().int64(floor).int64(horizon).varint(holds.length);
  for (const { readTs, untilTs } of holds) to.int64(readTs).int64(untilTs);
  return to.finish();
}

export function decodeFloor(row: Uint8Array): FloorState {
  const from = new ByteReader(row, 'floor of a shard');
  const [floor, horizon] = [from.int64(), from.int64()];
  const holds = Array.from({ length: from.varint() }, () => ({ readTs: from.int64(), untilTs: from.int64() }));
  from.end();
  return { floor, horizon, holds };
}

function covers(hold: Hold, other: Hold): boolean {
  return hold.readTs <= other.readTs && hold.untilTs >= other.untilTs;
}
