import {
  compareBytes,
  type PointReader,
  type PointSnapshot,
  type PointStore,
  successor,
  withSnapshot,
} from '@synod/runtime';
import { cursorOver, type EntryCursor } from '../tables/entry-cursor';
import type { HistoryReader } from './history-reader';
import { isCold, PREFETCH_KEYS_MAX, WantedValues } from './value-prefetch';
import { INLINE_BYTES_MAX } from './version-row';
import {
  HISTORY_VISITS,
  NEWER_KEYS_MAX,
  type PageOptions,
  type ScanEntry,
  type ScanPage,
  type Versions,
  VISITS_MAX,
} from './versions';

export interface MergedPageOptions extends PageOptions {
  /** Whether to read from the last key to the first. */
  readonly reverse: boolean;
  /** Whether to return empty values. Large values are then not read. */
  readonly keysOnly: boolean;
}

/** Next row of one source. */
interface Head {
  readonly versions: Versions;
  readonly rows: EntryCursor;
  readonly history: HistoryReader;
  key: Buffer;
  /** Whether all rows so far were deletions at or before the page's timestamp. */
  isEmpty: boolean;
}

const EMPTY = Buffer.alloc(0);
const NO_VALUES: PointReader = { get: () => EMPTY };

/**
 * Returns one page of the keys that had a value at `timestamp` in any of the sources, in order. Reads the rows that it returns, the
 * deletions between them that no earlier read has passed, and one more row of each source. Writes after this call do not change the page.
 * Its keys and values share memory with the store, so the caller must not change them, nor keep them after its request.
 * @param sources versions in `store` that have no key in common
 * @returns a page whose `resume` is the first key of the next page, in either direction
 */
export function mergedPage(
  store: PointStore,
  sources: readonly Versions[],
  options: MergedPageOptions,
): Promise<ScanPage> {
  return withSnapshot(store, async (snapshot) => {
    await options.slice;
    return merge(snapshot, options.keysOnly ? NO_VALUES : snapshot, sources, options);
  });
}

/** @param values source of the large values */
async function merge(
  snapshot: PointSnapshot,
  values: PointReader,
  sources: readonly Versions[],
  options: MergedPageOptions,
): Promise<ScanPage> {
  const { timestamp, limit, bytesMax, reverse, keysOnly } = options;
  const direction = reverse ? -1 : 1;
  /** Heads of the sources that have rows left. The next key stands last. */
  const heads: Head[] = [];
  const place = (head: Head): void => {
    const key = (head.key = head.versions.keyAt(head.rows));
    let at = heads.length;
    for (; at > 0 && direction * compareBytes((heads[at - 1] as Head).key, key) < 0; at--)
      heads[at] = heads[at - 1] as Head;
    heads[at] = head;
  };
  let emptySources: Versions[] | undefined;
  for (const versions of sources) {
    const rows = cursorOver(versions.newestRows(snapshot, options));
    if (await rows.next())
      place({
        versions,
        rows,
        history: versions.historyAt(snapshot, timestamp, direction),
        key: EMPTY,
        isEmpty: true,
      });
    else (emptySources ??= []).push(versions);
  }
  const entries: ScanEntry[] = [];
  let [bytes, visits, newerCount] = [0, 0, 0];
  /** Number of entries up to which the large values are prefetched. */
  let prefetchedCount = 0;
  const endAt = (head: Head): ScanPage => {
    // The store remembers the deleted keys that a read has passed once the read ends.
    for (const { rows } of [head, ...heads]) rows.end();
    return { entries, resume: head.key, emptySources };
  };
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    const { versions, rows, key } = head;
    if (newerCount >= NEWER_KEYS_MAX) return { ...endAt(head), behind: true };
    if (visits >= VISITS_MAX) return endAt(head);
    // A full page still looks for the next live key, so that the last page of a range is known to be the last.
    const isFull = entries.length >= limit || bytes >= bytesMax;
    const version = versions.versionAt(head.history, isFull ? NO_VALUES : values, head);
    visits += version instanceof Promise ? HISTORY_VISITS : 1;
    const found = version instanceof Promise ? await version : version;
    if (found === undefined) newerCount++;
    else if (found.value !== undefined) {
      if (isFull) return endAt(head);
      const value = keysOnly ? EMPTY : found.value;
      entries.push({ key, value, version: found.version, deadline: found.deadline });
      bytes += key.length + value.length;
      if (value.length > INLINE_BYTES_MAX && entries.length >= prefetchedCount && isCold(snapshot)) {
        const count = Math.min(PREFETCH_KEYS_MAX, limit - entries.length, Math.ceil((bytesMax - bytes) / value.length));
        prefetchedCount = entries.length + count;
        if (count > 0) await prefetchAfter(key, snapshot, sources, { ...options, limit: count });
      }
    }
    const hasChanged = version === undefined || version instanceof Promise;
    if (hasChanged || found?.value !== undefined) head.isEmpty = false;
    const moved = rows.next();
    if (moved === true || (await moved)) place(head);
    else if (head.isEmpty) (emptySources ??= []).push(versions);
  }
  return { entries, resume: undefined, emptySources };
}

/** Prefetches the large values of the page that follows a key. */
async function prefetchAfter(
  key: Buffer,
  snapshot: PointSnapshot,
  sources: readonly Versions[],
  options: MergedPageOptions,
): Promise<void> {
  const wanted = new WantedValues();
  await merge(
    snapshot,
    wanted,
    sources,
    options.reverse ? { ...options, end: key } : { ...options, start: successor(key) },
  );
  await snapshot.prefetch?.(() => wanted.keys);
}
