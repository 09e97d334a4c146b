import type { Store, StoreReader, Work } from '@synod/runtime';
import type { Steps } from '../state/steps';

/**
 * Runs a read. Most reads end within their first step, and need no snapshot. A longer one starts again on a snapshot, as long work.
 * @throws the errors of `Work.slice` and `Work.collected`
 */
export async function readInSlices<T>(store: Store, work: Work, read: (reader: StoreReader) => Steps<T>): Promise<T> {
  const slice = work.slice();
  if (slice !== undefined) await slice;
  const first = firstStep(read(store));
  if (first.done === true) return first.value;
  const snapshot = store.snapshot();
  const steps = read(snapshot);
  try {
    for (let bytes = 0; ;) {
      await work.slice('long');
      const step = steps.next();
      if (step.done === true) return step.value;
      bytes += step.value ?? 0;
      work.collected?.(bytes);
    }
  } finally {
    close(steps);
    snapshot.release();
  }
}

function firstStep<T>(steps: Steps<T>): IteratorResult<unknown, T> {
  const step = steps.next();
  close(steps);
  return step;
}

/** Ends the iterations over the store that the steps have open. */
function close(steps: Steps<unknown>): void {
  steps.return(undefined);
}
