import type { PointSnapshot, PointStore, Store, Timers } from '@synod/runtime';
import type { Draws } from './draw';

/** Number of entries that a range read returns between two pauses. */
const ENTRIES_PER_PAUSE = 64;
const PAUSE_MIN_US = 20;
const PAUSE_MAX_US = 20_000;

/** Returns a snapshot whose range reads are replaced. */
export function withRanges(snapshot: PointSnapshot, range: PointSnapshot['range']): PointSnapshot {
  return {
    range,
    get: (key) => snapshot.get(key),
    locate: (key, into) => snapshot.locate(key, into),
    release: () => snapshot.release(),
    ...(snapshot.prefetch && { prefetch: snapshot.prefetch.bind(snapshot) }),
    ...(snapshot.unpack && { unpack: snapshot.unpack.bind(snapshot) }),
    ...(snapshot.sample && { sample: snapshot.sample.bind(snapshot) }),
  };
}

/** Makes the range reads of a store slow, as on a busy node. Other events run during a read. */
export function withSlowRanges(
  store: Omit<PointStore, 'snapshot'> & Pick<Store, 'snapshot'>,
  timers: Timers,
  draws: Draws,
): PointStore {
  const pause = (): Promise<void> =>
    new Promise((resolve) => timers.after(draws.logUniform(PAUSE_MIN_US, PAUSE_MAX_US), resolve));
  return {
    get pendingBytes() {
      return store.pendingBytes;
    },
    get: (key) => store.get(key),
    transaction: (work) => store.transaction(work),
    snapshot: (within, purpose): PointSnapshot => {
      const snapshot = store.snapshot(within, purpose);
      return withRanges(snapshot, async function* (range) {
        await pause();
        let count = 0;
        for (const entry of snapshot.range(range)) {
          yield entry;
          if (++count % ENTRIES_PER_PAUSE === 0) await pause();
        }
      });
    },
    ...(store.approximateBytes && { approximateBytes: store.approximateBytes.bind(store) }),
    ...(store.dropRange && { dropRange: store.dropRange.bind(store) }),
    ...(store.prefetch && { prefetch: store.prefetch.bind(store) }),
    flush: () => store.flush(),
    close: () => store.close(),
  };
}
