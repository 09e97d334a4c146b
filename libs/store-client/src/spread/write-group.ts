import {
  type ConditionalWrite,
  type Footprint,
  type ReadVersion,
  TRANSACTION_KEYS_MAX,
  type Write,
} from '@synod/messages';
import { packed } from '@synod/records';

/**
 * Conditional writes that commit as one transaction. Invariant `group-members-commute`: no member writes a key that another one checks or
 * writes. So the commit equals that of the members one after another.
 */
export class WriteGroup {
  private readonly checks = new Map<string, ReadVersion>();
  private readonly writes = new Map<string, Write>();

  /** Reports whether the group stays within the keys of a transaction. The batcher bounds its bytes. */
  hasRoomFor({ checks, writes }: ConditionalWrite): boolean {
    const count = this.checks.size + this.writes.size;
    return count === 0 || count + checks.length + writes.length <= TRANSACTION_KEYS_MAX;
  }

  /**
   * Adds a write. Returns false if it depends on a member, or contradicts one.
   * @param write write that checks no key twice
   */
  add(write: ConditionalWrite): boolean {
    const checks = write.checks.map((check) => [packed(check.key), check] as const);
    const writes = write.writes.map((each) => [packed(each.key), each] as const);
    if (writes.some(([name]) => this.writes.has(name) || this.checks.has(name))) return false;
    for (const [name, { version }] of checks)
      if (this.writes.has(name) || (this.checks.get(name)?.version ?? version) !== version) return false;
    for (const [name, { key, version }] of checks) this.checks.set(name, { key, version, live: true });
    for (const [name, each] of writes) this.writes.set(name, each);
    return true;
  }

  footprint(): Footprint {
    return { reads: [...this.checks.values()], ranges: [], writes: [...this.writes.values()] };
  }
}
