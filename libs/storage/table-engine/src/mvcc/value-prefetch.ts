// A large value lies apart from the row of its key. On a cold disk, the rows must therefore be read before the values can be prefetched.
import type { PointReader, PointSnapshot, PointStore, StoredValue } from '@synod/runtime';
import type { Versions } from './versions';

/** Maximum number of keys whose values are prefetched together. Their sizes are unknown, so some may not fit into the answer. */
export const PREFETCH_KEYS_MAX = 32;

const EMPTY = Buffer.alloc(0);

/** Reports whether a store would prefetch at the moment. */
export function isCold(store: Pick<PointStore, 'prefetch'>): boolean {
  let wantsKeys = false;
  void store.prefetch?.(() => {
    wantsKeys = true;
    return [];
  });
  return wantsKeys;
}

/** Stand-in for the source of large values. It returns empty ones, and notes their store keys. */
export class WantedValues implements PointReader {
  readonly keys: Buffer[] = [];

  get(key: Uint8Array): Buffer {
    this.keys.push(Buffer.from(key));
    return EMPTY;
  }
}

/**
 * Prefetches the newest versions of keys, in their order, for as long as the disk is cold and `wantsMore` agrees.
 * @param wantsMore receives the size of the large values so far
 * @returns the number of keys that were prefetched
 */
export async function prefetchNewest(
  snapshot: PointSnapshot,
  versions: Versions,
  keys: readonly Buffer[],
  wantsMore: (bytes: number) => boolean,
): Promise<number> {
  const value: StoredValue = { bytes: EMPTY, start: 0, end: 0 };
  let [count, bytes] = [0, 0];
  while (count < keys.length && wantsMore(bytes) && isCold(snapshot)) {
    // The batches grow, because the first value alone may fill the answer.
    const batch = keys.slice(count, count + Math.min(PREFETCH_KEYS_MAX, count + 2));
    await snapshot.prefetch?.(() => batch.map((key) => versions.rowOf(key)));
    const wanted = new WantedValues();
    for (const key of batch) versions.newest(snapshot, key, wanted);
    await snapshot.prefetch?.(() => wanted.keys);
    for (const key of wanted.keys) if (snapshot.locate(key, value)) bytes += value.end - value.start;
    count += batch.length;
  }
  return count;
}
