// Size-tiered compaction with a bound on space. Source: RocksDB's wiki, "Universal Compaction".
// A record is copied about once each time its run grows fourfold. Each byte of garbage costs up to three more copied bytes.

/** Smallest number of runs of similar size that are merged. */
const TIER_RUNS_MIN = 4;
/** A run joins the newer runs in a merge if it is at most this many times as large as they are together. */
const TIER_SIZE_RATIO = 1.25;
/** All runs are merged when this share of the store is garbage: records that were replaced or removed. */
const GARBAGE_SHARE = 1 / 4;
/** All runs are merged too when garbage takes this share of the free disk space. So removals make room on a full disk. */
const FREE_SPACE_SHARE = 1 / 8;

/** Bytes that a merge copies in about half the time that a range read needs to enter one more run. */
const SEEK_BYTES = 1 << 10;

export interface RunSize {
  readonly bytes: number;
  readonly shadowedBytes: number;
  /** Number of range reads that have entered the run. */
  readonly seeks: number;
}

export interface Situation<R extends RunSize> {
  /** Runs, newest first. */
  readonly runs: readonly R[];
  /** Number of the newest runs that are free. The run behind them is being merged. */
  readonly freeCount: number;
  readonly freeBytes: number;
  /** Size of the garbage below which a merge of the whole store is not worth the space. */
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
  return runsWorthTheirSeeks(runs.slice(0, freeCount));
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

function hasMuchGarbage({ runs, freeBytes, reclaimBytesMin }: Situation<RunSize>): boolean {
  const totalBytes = runs.reduce((sum, run) => sum + run.bytes, 0);
  const garbageBytes = runs.slice(0, -1).reduce((sum, run) => sum + run.shadowedBytes, 0);
  const limit = Math.min(GARBAGE_SHARE * totalBytes, Math.max(reclaimBytesMin, FREE_SPACE_SHARE * freeBytes));
  return garbageBytes > limit;
}
