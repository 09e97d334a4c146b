import { LOGICAL_BITS } from '@synod/metadata';

/**
 * Returns the cluster's time at a timestamp or version, in milliseconds since 1970.
 * @example
 * ```ts
 * const now = await synod.snapshot(async ({ timestamp }) => new Date(timeOf(timestamp)));
 * ```
 */
export function timeOf(timestamp: bigint): number {
  return Number(timestamp >> LOGICAL_BITS);
}
