import { type StoreReader, successor } from '@synod/runtime';
import type { KeySpace, Latest } from './key-space';
import type { Revision } from './requests';
import type { Span } from './span';

/** Number of tombstones in a row after which a scan tries to skip. A new iterator costs more than a few rows. */
const SKIP_AFTER = 4;
/** Number of tombstones in a row that are worth a place in `DeletedRuns`. */
const RUN_MIN = 16;

/**
 * Yields the newest version of the keys in a range, in key order. These include all keys that exist at `revision`, and some that do not.
 * Skips the known runs of tombstones, and reports new ones to `DeletedRuns`.
 * @param revisionNow revision of the state that `reader` shows
 */
export function* scanKeys(
  keySpace: KeySpace,
  reader: StoreReader,
  span: Span,
  revision: Revision,
  revisionNow: Revision,
): Generator<{ readonly key: Buffer; readonly latest: Latest }> {
  const { deletedRuns } = keySpace;
  /** Tombstones since the last live key. */
  let run: { readonly first: Buffer; count: number } | undefined;
  let start: Buffer | undefined = span.start;
  while (start !== undefined) {
    const rows = keySpace.latestIn(reader, { start, end: span.end });
    start = undefined;
    for (const row of rows) {
      yield row;
      // A key that was deleted after `revision` may exist for this read, so no skip can pass it.
      if (row.latest.version > 0n || row.latest.place.revision > revision) {
        run = undefined;
        continue;
      }
      run ??= { first: row.key, count: 0 };
      if (++run.count % SKIP_AFTER !== 0) continue;
      start = deletedRuns.skipFrom(row.key, revision);
      if (run.count % RUN_MIN === 0) deletedRuns.learn(run.first, successor(row.key), RUN_MIN, revisionNow);
      if (start !== undefined) break;
    }
  }
}
