import { randomUUID } from 'node:crypto';

const COUNTER_BITS = 12n;
/** Milliseconds and counter of this process's last id. */
let last = 0n;

/** Returns a new UUID of version 7 (RFC 9562). Ids sort by the time of their creation: exactly within a process, and otherwise by its clock. */
export function sortableId(): string {
  const now = BigInt(Date.now()) << COUNTER_BITS;
  last = now > last ? now : last + 1n;
  const time = last.toString(16).padStart(15, '0');
  return `${time.slice(0, 8)}-${time.slice(8, 12)}-7${time.slice(12)}${randomUUID().slice(18)}`;
}
