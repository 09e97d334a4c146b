import { LOGICAL_BITS } from '@synod/metadata';
import type { Timestamp } from '@synod/two-phase-commit';

/** Converts a duration into a difference of timestamps. */
export function spanOf(durationMs: number): Timestamp {
  return BigInt(durationMs) << LOGICAL_BITS;
}

export function earlier(a: Timestamp, b: Timestamp): Timestamp {
  return a < b ? a : b;
}

export function later(a: Timestamp, b: Timestamp): Timestamp {
  return a > b ? a : b;
}
