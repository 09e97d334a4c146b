// Search for the versions that no read needs any more, and their removal.
import { type PointStore, type PointTransaction, readRange, successor } from '@synod/runtime';
import type { Drop } from './drops';
import { TAG, tagOf, timestampIn } from './version-row';
import type { Versions } from './versions';

/** Entry in the history of a key, without the value. */
export interface VersionId {
  readonly key: Buffer;
  readonly version: bigint;
  /**
   * Kind of the version, which determines how it is removed:
   * - `plain`: a small value, stored in a single row. Removing it needs no read.
   * - `linked`: a large value or a deletion. Each has a second row in another table.
   * - `copy`: the duplicate of a newest version, written by `putTwice`. The version itself stays.
   * - `dropped`: a newest version that a drop hides.
   */
  readonly kind: 'plain' | 'linked' | 'copy' | 'dropped';
}

/** One page of results from a scan for obsolete versions. */
export interface GarbagePage {
  /**
   * Obsolete versions, invisible to all reads at or above the garbage-collection floor. The caller must remove them in the order returned,
   * page after page.
   */
  readonly garbage: readonly VersionId[];
  /** Number of versions examined. */
  readonly visited: number;
}

/**
 * Yields pages of versions that are safe to delete. Among a key's versions at or below `floor`, only the newest must stay. If that
 * version is a tombstone, it is safe to delete too. Keeps no snapshot open between pages.
 */
export async function* garbageBelow(
  versions: Versions,
  store: PointStore,
  floor: bigint,
  pageRows: number,
): AsyncGenerator<GarbagePage> {
  /** Most recently scanned key with a version at or below the garbage-collection floor. */
  let covered: Buffer | undefined;
  /**
   * Newest obsolete version of the key being scanned. Its removal is deferred until the key's older versions are removed. Otherwise an
   * old value would reappear.
   */
  const deferred: VersionId[] = [];
  for (let range = versions.keys.historyRange(); ;) {
    const rows = await readRange(store, { ...range, limit: pageRows });
    const garbage: VersionId[] = [];
    for (const { key: stored, value: row } of rows) {
      const version = versions.keys.versionOfHistory(stored);
      if (version > floor) continue;
      const tag = tagOf(row);
      const id: VersionId = {
        key: versions.keys.keyOfHistory(stored),
        version,
        kind: tag === TAG.inline ? 'plain' : 'linked',
      };
      if (covered?.equals(id.key) === true) {
        garbage.push(id);
        continue;
      }
      covered = id.key;
      garbage.push(...deferred.splice(0));
      const replacedAt = row.readBigInt64BE();
      if (tag === TAG.deleted) deferred.push(id);
      else if (replacedAt === version) deferred.push({ ...id, kind: 'copy' });
      else if (replacedAt <= floor) deferred.push(id);
    }
    const last = rows[pageRows - 1];
    if (last === undefined) garbage.push(...deferred);
    yield { garbage, visited: rows.length };
    if (last === undefined) return;
    range = { ...range, start: successor(last.key) };
  }
}

/**
 * Yields pages of the rows that a drop hides. They are safe to delete once the garbage at a floor at or above the drop's timestamp is
 * gone. Before that, an older value would reappear. Keeps no snapshot open between pages.
 */
export async function* droppedRows(
  versions: Versions,
  store: PointStore,
  { start, end, upTo }: Drop,
  pageRows: number,
): AsyncGenerator<VersionId[]> {
  for (let range = versions.shownRange(start, end); ;) {
    const rows = await readRange(store, { ...range, limit: pageRows });
    const hidden: VersionId[] = [];
    for (const { key: stored, value: row } of rows) {
      const [key, version] = [versions.keys.keyOfNewest(stored), timestampIn(row, 0, row.length)];
      if (version <= upTo && tagOf(row) !== TAG.deleted && versions.shows(key))
        hidden.push({ key, version, kind: 'dropped' });
    }
    yield hidden;
    const last = rows[pageRows - 1];
    if (last === undefined) return;
    range = { ...range, start: successor(last.key) };
  }
}

/** Removes an obsolete version that `garbageBelow` or `droppedRows` reported. Does nothing if the version is already gone. */
export function removeVersion(
  versions: Versions,
  transaction: PointTransaction,
  { key, version, kind }: VersionId,
): void {
  if (kind === 'dropped') return removeDropped(versions, transaction, key, version);
  // After an overwrite, the history has the only copy of the version.
  if (kind === 'copy' && transaction.get(versions.keys.newest(key).lend())?.readBigInt64BE() !== version) return;
  const row = kind === 'linked' ? transaction.get(versions.keys.history(key, version).lend()) : undefined;
  const tag = row && tagOf(row);
  transaction.remove(versions.keys.history(key, version).lend());
  if (tag === TAG.separate) transaction.remove(versions.keys.value(key, version).lend());
  // The key may have been written again since the search.
  if (tag === TAG.deleted && versions.newestTimestamp(transaction, key) === version)
    transaction.remove(versions.keys.newest(key).lend());
}

/** Returns the store keys that `removeVersion` may read. */
export function rowsOfRemoval(versions: Versions, { key, version, kind }: VersionId): Buffer[] {
  if (kind === 'dropped') return [versions.rowOf(key)];
  return kind === 'plain' ? [] : [versions.rowOf(key), versions.keys.history(key, version).finish()];
}

function removeDropped(versions: Versions, transaction: PointTransaction, key: Buffer, version: bigint): void {
  const row = transaction.get(versions.keys.newest(key).lend());
  // The key may have been written again since the search.
  if (row?.readBigInt64BE() !== version) return;
  transaction.remove(versions.keys.newest(key).lend());
  if (tagOf(row) === TAG.separate) transaction.remove(versions.keys.value(key, version).lend());
}
