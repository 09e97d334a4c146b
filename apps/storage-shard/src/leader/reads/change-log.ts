import { partitionPoint } from '@synod/runtime';
import type { Key, Timestamp } from '@synod/two-phase-commit';

/** Name of a version. The value stays in the store. */
export interface ChangeId {
  readonly key: Key;
  readonly ts: Timestamp;
}

/** Approximate memory of an entry without its key, in bytes. */
const ENTRY_BYTES = 96;

export function bytesOfEntry({ key }: ChangeId): number {
  return ENTRY_BYTES + key.length;
}

export function byTimestamp(a: ChangeId, b: ChangeId): number {
  return a.ts < b.ts ? -1 : Number(a.ts > b.ts);
}

/** Changes of some keys at one shard, oldest first. Invariant `log-has-no-gap`: the log has every applied change after `afterTs`. */
export class ChangeLog {
  bytes: number;

  /** @param entries in timestamp order */
  constructor(
    public afterTs: Timestamp,
    private entries: ChangeId[] = [],
    /** Timestamp at which a log from the history ends; undefined for a log that follows the shard. */
    readonly throughTs?: Timestamp,
  ) {
    this.bytes = entries.reduce((sum, entry) => sum + bytesOfEntry(entry), 0);
  }

  add(entry: ChangeId): void {
    if (entry.ts <= this.afterTs) return;
    // The outcome of a transaction may arrive after later writes to other keys.
    if (entry.ts >= (this.entries.at(-1)?.ts ?? 0n)) this.entries.push(entry);
    else this.entries.splice(this.indexAfter(entry.ts), 0, entry);
    this.bytes += bytesOfEntry(entry);
  }

  /**
   * Returns the first entries in `(afterTs, throughTs]`, and the timestamp up to which none is missing. Exceeds `count` only to keep a
   * commit whole.
   */
  read(afterTs: Timestamp, throughTs: Timestamp, count: number): { ids: ChangeId[]; completeTs: Timestamp } {
    if (afterTs < this.afterTs) return { ids: [], completeTs: afterTs };
    const from = this.indexAfter(afterTs);
    let completeTs = throughTs;
    for (const limit of [this.throughTs, this.entries[from + count - 1]?.ts])
      if (limit !== undefined && limit < completeTs) completeTs = limit;
    return { ids: this.entries.slice(from, this.indexAfter(completeTs)), completeTs };
  }

  dropOlderHalf(): void {
    const last = this.entries[(this.entries.length - 1) >> 1];
    if (last === undefined) return;
    this.afterTs = last.ts;
    this.entries = this.entries.slice(this.indexAfter(last.ts));
    this.bytes = this.entries.reduce((sum, entry) => sum + bytesOfEntry(entry), 0);
  }

  /** Returns the index of the first entry above `ts`. */
  private indexAfter(ts: Timestamp): number {
    return partitionPoint(this.entries.length, (index) => (this.entries[index] as ChangeId).ts <= ts);
  }
}
