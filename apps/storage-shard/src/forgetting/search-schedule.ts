import type { Timestamp } from '@synod/two-phase-commit';

/** Number of versions that a search may examine for each write. Garbage therefore stays near a quarter of the history. */
const VISITS_PER_WRITE = 4;
/** Number of versions that a search may examine for each second of waiting, so that a few writes are collected in the end too. */
const VISITS_PER_SECOND = 200;
/** Maximum length of the queue of writes. Further writes are added at a later call. */
const YOUNG_MAX = 4_096;

/**
 * Decides when a search of a shard's history is worth its cost. A write can create garbage only once the floor has passed the write.
 * Source: the threshold of PostgreSQL's autovacuum.
 */
export class SearchSchedule {
  /** Groups of writes above the floor, oldest first, each with its highest timestamp. */
  private readonly young: { readonly ts: Timestamp; readonly writes: number }[] = [];
  private counted = 0;
  /** Number of writes that the floor has passed since the last search. */
  private ripe = 0;
  private last: { readonly kept: number; readonly atUs: number } | undefined;

  /**
   * Notes a new floor.
   * @param written number of all writes so far
   */
  advance(floor: Timestamp, highestTs: Timestamp, written: number): void {
    if (written > this.counted && this.young.length < YOUNG_MAX) {
      this.young.push({ ts: highestTs, writes: written - this.counted });
      this.counted = written;
    }
    const passed = this.young.findLastIndex(({ ts }) => ts <= floor) + 1;
    for (const { writes } of this.young.splice(0, passed)) this.ripe += writes;
  }

  /** @param urgent whether any garbage justifies a search */
  isDue(nowUs: number, urgent: boolean): boolean {
    if (this.last === undefined) return true;
    const affordable = this.ripe * VISITS_PER_WRITE + ((nowUs - this.last.atUs) / 1e6) * VISITS_PER_SECOND;
    return this.ripe > 0 && (urgent || affordable >= this.last.kept);
  }

  /**
   * Notes the end of a search.
   * @param found number of versions that remain, and how many of them lie above the floor
   */
  searched(atUs: number, highestTs: Timestamp, found: { readonly kept: number; readonly young: number }): void {
    // Nobody has counted the writes from before the first search.
    if (this.last === undefined) this.young.push({ ts: highestTs, writes: found.young });
    this.last = { kept: found.kept, atUs };
    this.ripe = 0;
  }
}
