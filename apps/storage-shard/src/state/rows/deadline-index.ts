import { TIMESTAMP_MAX } from '@synod/messages';
import { isOverdue } from '@synod/routing';
import { ByteWriter, type Entry, type PointStore, type PointTransaction, readRange, successor } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { earlier } from './timestamps';

/** Value of `earliest` while the deadline index is empty. */
export const NEVER = TIMESTAMP_MAX;

/** Maximum number of keys in one `expire` command. */
const BATCH_KEYS = 1_024;
const DEADLINE_BYTES = 8;
const EMPTY = Buffer.alloc(0);

/**
 * Index of the keys that have a time to live, ordered by deadline. Each key has at most one entry.
 * An entry may be stale: a write that makes a key permanent does not update the index. The stale entry is removed at its deadline.
 */
export class DeadlineIndex {
  /** Lower bound on the expiry deadlines of all keys. It is cached to avoid disk reads, and is not replicated. */
  earliest: Timestamp = 0n;
  /** Value that `earliest` had before the running `findEarliest`. */
  private searchedFrom = NEVER;
  /** Timestamp below which a snapshot may have overdue keys that `lowerBound` no longer covers. */
  private overdueBeforeTs: Timestamp = 0n;

  constructor(
    /** Prefix of the index that is sorted by deadline. Each row has the key `(deadline, key)` and an empty value. */
    private readonly byDeadline: Buffer,
    /** Prefix of the rows `key → deadline`. */
    private readonly byKey: Buffer,
  ) {}

  /** Lower bound on all deadlines. Unlike `earliest`, it also holds while `findEarliest` runs. */
  get lowerBound(): Timestamp {
    return earlier(this.earliest, this.searchedFrom);
  }

  /** Reports whether the applied writes may leave an overdue key in the snapshot at `readTs`, even one that was deleted since. */
  mayBeOverdueAt(readTs: Timestamp): boolean {
    return readTs < this.overdueBeforeTs || isOverdue({ deadline: this.lowerBound }, readTs);
  }

  /** Sets a key's deadline in the index, replacing any earlier deadline. */
  set(transaction: PointTransaction, key: Uint8Array, deadline: Timestamp): void {
    this.remove(transaction, key);
    transaction.put(this.entryKey(deadline, key), EMPTY);
    transaction.put(Buffer.concat([this.byKey, key]), new ByteWriter().int64(deadline).finish());
    this.lower(deadline);
  }

  remove(transaction: PointTransaction, key: Uint8Array): void {
    const rowKey = Buffer.concat([this.byKey, key]);
    const deadline = transaction.get(rowKey)?.readBigInt64BE();
    if (deadline === undefined) return;
    transaction.remove(rowKey);
    transaction.remove(this.entryKey(deadline, key));
  }

  /** Forgets the cached lower bound, because rows of the index have been overwritten. */
  invalidate(): void {
    this.lower(0n);
  }

  /** Reads the first deadline in the index, and updates the cached lower bound `earliest` to that deadline. Calls must not overlap. */
  async findEarliest(store: PointStore, applied: { readonly highestTs: Timestamp }): Promise<void> {
    let found = this.earliest;
    this.searchedFrom = found;
    // Entries that are added during the read lower the bound themselves.
    this.earliest = NEVER;
    try {
      const [first] = await readRange(store, { start: this.entryKey(found), end: this.entryKey(NEVER), limit: 1 });
      found = first?.key.readBigInt64BE(this.byDeadline.length) ?? NEVER;
    } finally {
      if (isOverdue({ deadline: this.searchedFrom }, applied.highestTs)) this.overdueBeforeTs = applied.highestTs;
      this.lower(found);
      this.searchedFrom = NEVER;
    }
  }

  /** Yields the keys with a deadline before `now`, in batches. */
  async *due(store: PointStore, now: Timestamp): AsyncGenerator<Buffer[]> {
    if (this.earliest >= now) return;
    for (let start = this.entryKey(this.earliest); ;) {
      const entries: Entry[] = await readRange(store, { start, end: this.entryKey(now), limit: BATCH_KEYS });
      const last = entries.at(-1);
      if (last === undefined) return;
      yield entries.map(({ key }) => key.subarray(this.byDeadline.length + DEADLINE_BYTES));
      start = successor(last.key);
    }
  }

  private lower(deadline: Timestamp): void {
    if (deadline < this.earliest) this.earliest = deadline;
  }

  private entryKey(deadline: Timestamp, key: Uint8Array = EMPTY): Buffer {
    return new ByteWriter().raw(this.byDeadline).int64(deadline).raw(key).finish();
  }
}
