import { compareBytes, type Entry, type PointSnapshot } from '@synod/runtime';
import { cursorOver } from '../tables/entry-cursor';
import type { VersionKeys } from './version-keys';

/** Number of searches in vain from which the reader looks ahead. For a few new keys, that would cost more than it saves. */
const MISSES_MIN = 4;
/** Maximum number of rows that one look ahead passes. A popular key may have thousands of new versions. */
const AHEAD_ROWS_MAX = 128;

/**
 * Finds the versions that keys had at one timestamp, for a page that meets keys which were written since. The page must ask in the order of
 * its keys.
 *
 * The row of a key does not tell whether the key is new, and a search in the history for each key is slow. So after a search in vain, the
 * reader looks ahead to the next key that has an old enough version. Invariant `skipped-keys-have-no-past`: no key before that one has any.
 */
export class HistoryReader {
  /** Next key that needs a search; null if there is none. The history is sorted by the length of the key first, so each length has its own. */
  private readonly nextByLength = new Map<number, Buffer | null>();
  private missCount = 0;

  constructor(
    private readonly keys: VersionKeys,
    private readonly snapshot: PointSnapshot,
    readonly timestamp: bigint,
    private readonly direction: 1 | -1 = 1,
  ) {}

  /** Returns the row of a key's newest version at or below the timestamp. Returns a promise only if it must search. */
  find(key: Uint8Array): Promise<Entry | undefined> | undefined {
    const next = this.nextByLength.get(key.length);
    if (next === null || (next !== undefined && this.direction * compareBytes(key, next) < 0)) return undefined;
    return this.search(key);
  }

  private async search(key: Uint8Array): Promise<Entry | undefined> {
    const start = this.keys.history(key, this.timestamp).finish();
    const end = this.keys.history(key, 0n).finish();
    for await (const row of this.snapshot.range({ start, end, limit: 1 })) return row;
    if (++this.missCount >= MISSES_MIN) this.nextByLength.set(key.length, await this.lookAhead(key));
    return undefined;
  }

  private async lookAhead(key: Uint8Array): Promise<Buffer | null> {
    const { keys } = this;
    const reverse = this.direction < 0;
    // All versions of a key lie after the place of its timestamp 2^63 - 1, and before that of its timestamp 0.
    const timestamp = reverse ? 2n ** 63n - 1n : 0n;
    const near = keys.history(key, timestamp).finish();
    const far = keys.history(Buffer.alloc(key.length, reverse ? 0 : 0xff), timestamp).finish();
    const rows = cursorOver(
      this.snapshot.range(reverse ? { start: far, end: near, reverse } : { start: near, end: far }),
    );
    for (let count = 1; await rows.next(); count++) {
      const stored = rows.keyFrom(0);
      if (keys.versionOfHistory(stored) > this.timestamp && count < AHEAD_ROWS_MAX) continue;
      rows.end();
      return keys.keyOfHistory(stored);
    }
    return null;
  }
}
