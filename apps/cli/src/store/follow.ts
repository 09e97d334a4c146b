import { setTimeout as pause } from 'node:timers/promises';
import { type Coordination, readStoreState, type SpannedState } from '@synod/metadata';
import { progressBar } from '../terminal';

export interface Progress {
  /** Finished part of the work, from 0 to 1. */
  readonly share: number;
  readonly text: string;
}

const POLL_MS = 250;
/** Time between two lines of progress if the output is not a terminal. */
const LINE_MS = 10_000;

/** Shows the progress of the store's work until `observe` returns undefined. Returns the last state of the store. */
export async function followStore(
  coordination: Coordination,
  observe: (store: SpannedState, nowMs: number) => Progress | undefined,
): Promise<SpannedState> {
  const bar = progressBar(process.stdout, '');
  let printedAtMs = -Infinity;
  try {
    for (;;) {
      const store = await readStoreState(coordination);
      const nowMs = performance.now();
      const progress = observe(store, nowMs);
      if (progress === undefined) return store;
      bar.update(progress.share, progress.text);
      if (!process.stdout.isTTY && nowMs - printedAtMs >= LINE_MS) {
        process.stdout.write(`${progress.text}\n`);
        printedAtMs = nowMs;
      }
      await pause(POLL_MS);
    }
  } finally {
    bar.stop();
  }
}
