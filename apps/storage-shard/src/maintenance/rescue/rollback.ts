import { isOrderedKey, TIMESTAMP_MAX } from '@synod/messages';
import type { ScanEntry } from '@synod/table-engine';
import type { Timestamp } from '@synod/two-phase-commit';
import { earlier } from '../../state/rows/timestamps';
import type { ShardCopy } from './shard-copy';
import type { Copies, Tears } from './torn-transactions';

/** Size of a page of rolled-back rows, in bytes. */
const PAGE_BYTES = 1 << 20;

/**
 * Set of writes to leave out, so that no transaction appears in part (invariant `rescue-is-atomic`). A write is known by its timestamp,
 * which all keys of a transaction share.
 *
 * Reads leave no trace, so any later transaction may depend on a torn one, and is left out too. A write of a single key depends only on that
 * key's earlier versions, and stays if they all stay. A write to a collection has checked other keys, and counts as a transaction.
 */
export class Rollback {
  private readonly dropped = new Set<Timestamp>();

  private constructor(
    /** Timestamp up to which all writes stay. */
    readonly afterTs: Timestamp,
    /** Timestamp above which no write stays. */
    private readonly blindAfterTs: Timestamp,
  ) {}

  /** Returns the timestamp to which the tears force a rollback; undefined if there are no tears. */
  static targetOf({ firstTornTs, blindAfterTs }: Tears): Timestamp | undefined {
    if (firstTornTs === undefined) return blindAfterTs;
    return earlier(firstTornTs - 1n, blindAfterTs ?? TIMESTAMP_MAX);
  }

  /** Finds the writes to leave out. The copies must still have their versions at `afterTs`. */
  static async plan(copies: Copies, afterTs: Timestamp, blindAfterTs = TIMESTAMP_MAX): Promise<Rollback> {
    const rollback = new Rollback(afterTs, blindAfterTs);
    const { dropped } = rollback;
    for (const copy of copies.values())
      for await (const { decision } of copy.commitsAfter(afterTs)) dropped.add(decision.commitTs);
    // A write that follows a dropped version may belong to a transaction whose records are collected. Its other keys must go back too.
    for (let size = -1; size < dropped.size;) {
      size = dropped.size;
      for (const copy of copies.values()) {
        for await (const key of copy.keysChangedAfter(afterTs))
          for (const ts of await rollback.droppedVersions(copy, key)) if (ts <= blindAfterTs) dropped.add(ts);
      }
    }
    return rollback;
  }

  /**
   * Yields the rows of a shard without the dropped writes, in pages.
   * @param rolledBack called for each key that loses a version
   */
  async *pages(copy: ShardCopy, rolledBack: () => void): AsyncGenerator<readonly ScanEntry[]> {
    for await (const entries of copy.pages()) yield entries.filter(({ version }) => version <= this.afterTs);
    let [page, bytes]: [ScanEntry[], number] = [[], 0];
    for await (const key of copy.keysChangedAfter(this.afterTs)) {
      const [firstDropped] = await this.droppedVersions(copy, key);
      if (firstDropped !== undefined) rolledBack();
      const kept = await copy.machine.rows.readAt(key, firstDropped === undefined ? TIMESTAMP_MAX : firstDropped - 1n);
      if (kept?.value === undefined) continue;
      page.push({ ...kept, key, value: kept.value });
      bytes += key.length + kept.value.length;
      if (bytes < PAGE_BYTES) continue;
      yield page;
      [page, bytes] = [[], 0];
    }
    yield page;
  }

  /** Returns the timestamps of a key's first dropped version and of all later versions, oldest first. */
  private async droppedVersions({ machine: { rows } }: ShardCopy, key: Buffer): Promise<Timestamp[]> {
    const newestFirst: Timestamp[] = [];
    let found = rows.newest(key);
    for (; found !== undefined && found.version > this.afterTs; found = await rows.readAt(key, found.version - 1n))
      newestFirst.push(found.version);
    if (isOrderedKey(key)) return newestFirst.reverse();
    const first = newestFirst.findLastIndex((ts) => ts > this.blindAfterTs || this.dropped.has(ts));
    return newestFirst.slice(0, first + 1).reverse();
  }
}
