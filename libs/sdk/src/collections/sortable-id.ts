import { randomUUID } from 'node:crypto';

const COUNTER_BITS = 12n;
/** Global with the milliseconds and the counter of this process's last id. All copies of the package share it. */
const LAST = Symbol.for('synod.lastSortableId');

/**
 * Returns a new UUID of version 7 (RFC 9562), without asking a server. Ids sort by the time of their creation: exactly within a process, and
 * otherwise by its clock.
 * @example
 * ```ts
 * console.log(sortableId() < sortableId()); // true
 * ```
 */
export function sortableId(): string {
  const now = BigInt(Date.now()) << COUNTER_BITS;
  const shared = globalThis as { [LAST]?: bigint };
  const last = shared[LAST] ?? 0n;
  const time = (shared[LAST] = now > last ? now : last + 1n).toString(16).padStart(15, '0');
  return `${time.slice(0, 8)}-${time.slice(8, 12)}-7${time.slice(12)}${randomUUID().slice(18)}`;
}
