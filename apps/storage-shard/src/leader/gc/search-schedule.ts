import type { Timestamp } from '@synod/two-phase-commit';

/**
 * Number of versions that each write adds to the garbage collector's scan budget. With a value of 4, a scan starts when about a quarter of
 * the stored versions are garbage.
 */
const VISITS_PER_WRITE = 4;
/**
 * Rate, in versions per second, at which the garbage collector's scan budget grows over time. This growth ensures that even a shard with
 * few writes is eventually scanned.
 */
const VISITS_PER_SECOND = 200;
/**
 * Maximum length of `young`, the queue of write counts. Writes that occur while the queue is full are counted in the next entry that is
 * added.
 */
const YOUNG_MAX = 4_096;

/**
 * Decides when a shard probably has enough obsolete versions to justify a garbage scan. The estimate counts the writes that are older than
 * the safe point. Newer writes do not count yet, because the versions that they overwrote must stay readable.
 * Source: the threshold of PostgreSQL's autovacuum.
 */
export class SearchSchedule {
  /** Counts of the writes that are newer than the safe point, oldest first. `ts` is the highest timestamp among an entry's writes. */
  private readonly young: { readonly ts: Timestamp; readonly writes: number }[] = [];
  private counted = 0;
  /** Number of writes that have become older than the safe point since the last search for garbage. */
  private ripe = 0;
  private last: { readonly kept: number; readonly atUs: number } | undefined;

  /**
   * Updates the number of writes that are older than the safe point.
   * @param written total number of writes so far
   */
  advance(safePoint: Timestamp, highestTs: Timestamp, written: number): void {
    if (written > this.counted && this.young.length < YOUNG_MAX) {
      this.young.push({ ts: highestTs, writes: written - this.counted });
      this.counted = written;
    }
    const passed = this.young.findLastIndex(({ ts }) => ts <= safePoint) + 1;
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
