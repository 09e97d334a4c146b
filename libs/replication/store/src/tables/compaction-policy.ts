// Size-tiered compaction with a bound on space. Source: RocksDB's wiki, "Universal Compaction".
// A record is copied about once each time its run grows fourfold, and about four times more for the merges of the whole store.

/** Smallest number of runs of similar size that are merged. */
const TIER_RUNS_MIN = 4;
/** A run joins the newer runs in a merge if it is at most this many times as large as they are together. */
const TIER_SIZE_RATIO = 1.25;
/** All runs are merged when this share of the oldest run may be garbage. */
const GARBAGE_SHARE = 1 / 3;
/** All runs are merged too when removed records take this share of the free disk space. So removals make room on a full disk. */
const FREE_SPACE_SHARE = 1 / 8;

export interface RunSize {
  readonly bytes: number;
  readonly shadowedBytes: number;
}

export interface Situation<R extends RunSize> {
  /** Runs, newest first. */
  readonly runs: readonly R[];
  /** Number of the newest runs that are free. The run behind them is being merged. */
  readonly freeCount: number;
  readonly freeBytes: number;
  /** Size of the removed records below which a merge of the whole store is not worth the space. */
  readonly reclaimBytesMin: number;
}

/** Returns the neighbouring runs to merge next, newest first; undefined if no merge is needed. */
export function pickRuns<R extends RunSize>(situation: Situation<R>): readonly R[] | undefined {
  const { runs, freeCount } = situation;
  if (freeCount === runs.length && hasMuchGarbage(situation)) return runs;
  for (let first = 0; first + TIER_RUNS_MIN <= freeCount; first++) {
    let [end, bytes] = [first + 1, (runs[first] as R).bytes];
    while (end < freeCount && (runs[end] as R).bytes <= TIER_SIZE_RATIO * bytes) bytes += (runs[end++] as R).bytes;
    if (end - first >= TIER_RUNS_MIN) return runs.slice(first, end);
  }
  return undefined;
}

function hasMuchGarbage({ runs, freeBytes, reclaimBytesMin }: Situation<RunSize>): boolean {
  const oldest = runs.at(-1);
  if (oldest === undefined || runs.length === 1) return false;
  const newer = runs.slice(0, -1);
  const removedBytes = newer.reduce((sum, run) => sum + run.shadowedBytes, 0);
  // Each newer record may replace an older one.
  const garbageBytes = newer.reduce((sum, run) => sum + run.bytes, removedBytes);
  return (
    garbageBytes >= GARBAGE_SHARE * oldest.bytes ||
    removedBytes >= Math.max(reclaimBytesMin, FREE_SPACE_SHARE * freeBytes)
  );
}
