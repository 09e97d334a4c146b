import type { Timestamp } from '@synod/two-phase-commit';

/**
 * Garbage-collection budget: the number of versions that may be scanned per write. With 4, a scan starts when about a quarter of the
 * history is garbage.
 */
const VISITS_PER_WRITE = 4;
/**
 * Rate at which the budget for garbage searches grows, in versions per second. Ensures that even a rarely written shard is eventually
 * searched.
 */
const VISITS_PER_SECOND = 200;
/** Maximum number of entries in the `young` queue. While the queue is full, new writes are left for a later entry to count. */
const YOUNG_MAX = 4_096;

/**
 * Decides when a shard may have enough obsolete versions to make a search for them worthwhile. Counts only writes older than the
 * garbage-collection floor, because newer writes have not made any version obsolete yet.
 * Source: the threshold of PostgreSQL's autovacuum.
 */
export class SearchSchedule {
  /**
   * Counts of the writes that are newer than the garbage-collection floor, oldest first. `ts` is the highest timestamp among an entry's
   * writes.
   */
  private readonly young: { readonly ts: Timestamp; readonly writes: number }[] = [];
  private counted = 0;
  /** Number of writes that have become older than the garbage-collection floor since the last search for garbage. */
  private ripe = 0;
  private last: { readonly kept: number; readonly atUs: number } | undefined;

  /**
   * Updates the count of writes that the garbage-collection floor has passed.
   * @param written total number of writes so far
   */
  advance(floor: Timestamp, highestTs: Timestamp, written: number): void {
    if (written > this.counted && this.young.length < YOUNG_MAX) {
      this.young.push({ ts: highestTs, writes: written - this.counted });
      this.counted = written;
    }
    const passed = this.young.findLastIndex(({ ts }) => ts <= floor) + 1;
    for (const { writes } of this.young.splice(0, passed)) this.ripe += writes;
  }

  /**
   * Reports whether it is time to search for garbage again.
   * @param urgent whether to search even for a small amount of garbage
   */
  isDue(nowUs: number, urgent: boolean): boolean {
    if (this.last === undefined) return true;
    const affordable = this.ripe * VISITS_PER_WRITE + ((nowUs - this.last.atUs) / 1e6) * VISITS_PER_SECOND;
    return this.ripe > 0 && (urgent || affordable >= this.last.kept);
  }

  /**
   * Records the end of a search for obsolete versions.
   * @param kept number of versions that remain in the history
   */
  searched(atUs: number, highestTs: Timestamp, kept: number): void {
    // Nobody has counted the writes from before the first search.
    if (this.last === undefined) this.young.push({ ts: highestTs, writes: kept });
    this.last = { kept, atUs };
    this.ripe = 0;
  }
}
