import { prefixEnd, withSnapshot, successor, type PointStore, type Timers } from '@synod/runtime';

/** Number of keys to remove in one transaction. A larger number would block the event loop for too long. */
const KEYS_PER_STEP = 1_000;

/**
 * Deletes all keys under `prefix`. A store that cannot drop a range gets them in batches.
 * @param shouldContinue predicate checked before each batch; false stops the deletion
 */
export async function clearPrefix(
  store: PointStore,
  timers: Timers,
  prefix: Buffer,
  shouldContinue: () => boolean,
): Promise<void> {
  const range = { start: prefix, end: prefixEnd(prefix) ?? Buffer.from([0xff]), limit: KEYS_PER_STEP };
  if (store.dropRange !== undefined && shouldContinue()) {
    return store.dropRange(range).catch((error: unknown) => {
      // A host that has stopped closes its store.
      if (shouldContinue()) throw error;
    });
  }
  while (shouldContinue()) {
    const keys = await withSnapshot(store, async (snapshot) => {
      const found: Buffer[] = [];
      for await (const { key } of snapshot.range(range)) found.push(key);
      return found;
    });
    const last = keys.at(-1);
    if (last === undefined || !shouldContinue()) return;
    store.transaction((transaction) => {
      for (const key of keys) transaction.remove(key);
    });
    if (keys.length < KEYS_PER_STEP) return;
    // Continue after the removed keys. The store would otherwise step over all their tombstones again.
    range.start = successor(last);
    await new Promise<void>((resolve) => timers.after(0, resolve));
  }
}
