// Size-tiered compaction. Source: RocksDB's wiki, "Universal Compaction".
// A record is copied about once each time its run grows fourfold.

/** Smallest number of runs of similar size that are merged. */
const TIER_RUNS_MIN = 4;
/** A run joins the newer runs in a merge if it is at most this many times as large as they are together. */
const TIER_SIZE_RATIO = 1.25;

/** Bytes that a merge copies in about half the time that a range read needs to enter one more run. */
const SEEK_BYTES = 1 << 10;

export interface RunSize {
  readonly bytes: number;
  /** Number of range reads that have entered the run. */
  readonly seeks: number;
}

/** Returns the neighbouring runs to merge next, newest first; undefined if no merge is needed. */
export function pickRuns<R extends RunSize>(runs: readonly R[]): readonly R[] | undefined {
  for (let first = 0; first + TIER_RUNS_MIN <= runs.length; first++) {
    let [end, bytes] = [first + 1, (runs[first] as R).bytes];
    while (end < runs.length && (runs[end] as R).bytes <= TIER_SIZE_RATIO * bytes) bytes += (runs[end++] as R).bytes;
    if (end - first >= TIER_RUNS_MIN) return runs.slice(first, end);
  }
  return runsWorthTheirSeeks(runs);
}

/**
 * Returns the newest runs, if range reads have spent more on entering each of them than their merge costs.
 * Source: LevelDB's seek compaction (`allowed_seeks` in version_set.cc).
 */
function runsWorthTheirSeeks<R extends RunSize>(runs: readonly R[]): readonly R[] | undefined {
  let [count, bytes, savedSeeks] = [0, 0, 0];
  runs.forEach((run, index) => {
    bytes += run.bytes;
    if (index > 0 && savedSeeks * SEEK_BYTES >= bytes) count = index + 1;
    savedSeeks += run.seeks;
  });
  return count === 0 ? undefined : runs.slice(0, count);
}
