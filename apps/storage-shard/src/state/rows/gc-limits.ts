import type { GcTarget } from '@synod/messages';
import { ByteReader, ByteWriter } from '@synod/runtime';
import { beginTsOf, type Lock, type Timestamp } from '@synod/two-phase-commit';
import { earlier, later } from './timestamps';

/** Protected timestamp: a lease that keeps the snapshot at `readTs` from garbage collection until the oracle's time reaches `untilTs`. */
export interface Protection {
  readonly readTs: Timestamp;
  readonly untilTs: Timestamp;
}

/** Replicated garbage-collection limits of a shard. `safePoint` and `horizon` never decrease; see `GcTarget` for their meaning. */
export interface GcLimits {
  readonly safePoint: Timestamp;
  readonly horizon: Timestamp;
  /**
   * Time of the cluster's first cycle of collection; undefined until the shard has logged it.
   *
   * Old rows: a cluster that began in store version 1 to 3 changes its layout at the cutover. A transaction id of folder format 1 has no
   * timestamp, and counts as begun then.
   */
  readonly cutoverTs: Timestamp | undefined;
  /** Protected timestamps. Only `SAFE_POINT_SHARD` stores them. Of several with the same expiry time, only the oldest is kept. */
  readonly protections: readonly Protection[];
}

export const NO_LIMITS: GcLimits = { safePoint: 0n, horizon: 0n, cutoverTs: undefined, protections: [] };

/** Reports whether the snapshot in `wanted` is already protected from garbage collection for at least the requested time. */
export function isProtected({ protections }: GcLimits, wanted: Protection): boolean {
  return protections.some((protection) => covers(protection, wanted));
}

/** Adds a protected timestamp. Does nothing if the snapshot is already older than the safe point. */
export function withProtection(state: GcLimits, wanted: Protection): GcLimits {
  if (wanted.readTs < state.safePoint || isProtected(state, wanted)) return state;
  return { ...state, protections: [...state.protections.filter((protection) => !covers(wanted, protection)), wanted] };
}

/** Raises both limits. The safe point never passes a protected timestamp (invariant `safe-point-respects-protection`). */
export function raised(state: GcLimits, target: GcTarget): GcLimits {
  const protections = state.protections.filter(({ untilTs }) => untilTs >= target.clockTs);
  const allowed = protections.map(({ readTs }) => readTs).reduce(earlier, target.safePoint);
  // The cutover never lies below an earlier safe point. So every safe point above the cutover reaches a shard together with the cutover.
  const cutoverTs = state.cutoverTs ?? (target.cutoverTs && later(target.cutoverTs, state.safePoint));
  return {
    safePoint: later(state.safePoint, allowed),
    horizon: later(state.horizon, target.horizon),
    cutoverTs,
    protections,
  };
}

/**
 * Returns a shard's settled timestamp. Transactions that began before this timestamp hold no locks at the shard, and can no longer acquire
 * locks there.
 */
export function settledTs({ safePoint, cutoverTs }: GcLimits, prepared: Iterable<{ readonly lock: Lock }>): Timestamp {
  return [...prepared].map(({ lock }) => beginTsOf(lock.txn) ?? cutoverTs ?? safePoint).reduce(earlier, safePoint);
}

export function encodeLimits({ safePoint, horizon, cutoverTs, protections }: GcLimits): Buffer {
  const to = new ByteWriter().int64(safePoint).int64(horizon).varint(protections.length);
  for (const { readTs, untilTs } of protections) to.int64(readTs).int64(untilTs);
  if (cutoverTs !== undefined) to.int64(cutoverTs);
  return to.finish();
}

export function decodeLimits(row: Uint8Array): GcLimits {
  const from = new ByteReader(row, 'safe point of a shard');
  const [safePoint, horizon] = [from.int64(), from.int64()];
  const protections = Array.from({ length: from.varint() }, () => ({ readTs: from.int64(), untilTs: from.int64() }));
  const cutoverTs = from.isAtEnd ? undefined : from.int64();
  from.end();
  return { safePoint, horizon, cutoverTs, protections };
}

function covers(protection: Protection, other: Protection): boolean {
  return protection.readTs <= other.readTs && protection.untilTs >= other.untilTs;
}
