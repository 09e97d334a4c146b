// Searches for the keys that were written in a span of time.
import { type PointStore, withSnapshot } from '@synod/runtime';
import type { Versions } from './versions';

/** Key range `[start, end)`, and the span of time `(afterTs, throughTs]`. */
export interface WriteSpan {
  readonly start: Uint8Array;
  /** Undefined to include all keys from `start` on. */
  readonly end: Uint8Array | undefined;
  readonly afterTs: bigint;
  readonly throughTs: bigint;
}

/**
 * Calls `visit` once for each write or deletion in a span, but not for the deletions of drops. Reads the newest version of every key,
 * from a snapshot taken at once.
 */
export function visitWrites(
  versions: Versions,
  store: PointStore,
  span: WriteSpan,
  visit: (key: Buffer, timestamp: bigint) => void,
): Promise<void> {
  const { start, end, afterTs, throughTs } = span;
  const dropTimes = new Set(versions.drops.all.map(({ ts }) => ts));
  return withSnapshot(store, async (snapshot) => {
    for await (const { key: stored, value: row } of versions.shown(snapshot.range(versions.shownRange(start, end)))) {
      const newestTs = row.readBigInt64BE();
      if (newestTs <= afterTs) continue;
      const key = versions.keys.keyOfNewest(stored);
      if (newestTs <= throughTs) visit(key, newestTs);
      // The history may hold a duplicate of the newest version.
      const from = versions.keys.history(key, newestTs <= throughTs ? newestTs - 1n : throughTs).finish();
      for await (const older of snapshot.range({ start: from, end: versions.keys.history(key, afterTs).finish() })) {
        const version = versions.keys.versionOfHistory(older.key);
        if (!dropTimes.has(version)) visit(key, version);
      }
    }
  });
}

/** Yields the keys in `[start, end)` that were written or deleted after `timestamp`, in order. Reads the newest version of each key. */
export async function* keysChangedAfter(
  versions: Versions,
  store: PointStore,
  timestamp: bigint,
  start: Uint8Array = Buffer.alloc(0),
  end?: Uint8Array,
): AsyncGenerator<Buffer> {
  const snapshot = store.snapshot();
  const { drops } = versions;
  try {
    for await (const { key: stored, value: row } of versions.newestRows(snapshot, { start, end, timestamp })) {
      const key = versions.keys.keyOfNewest(stored);
      if ((versions.dropOf(key, row, drops)?.ts ?? row.readBigInt64BE()) > timestamp) yield key;
    }
  } finally {
    snapshot.release();
  }
}
