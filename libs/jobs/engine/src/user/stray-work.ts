import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

/** Longest wait for work that user code has left running. Some work never ends, such as an interval. */
export const STRAY_WAIT_MS = 1_000;
const POLL_MS = 10;

/** Tracks the timers, connections and file operations that this process starts after this object is created. */
export class StrayWork {
  private readonly before = pendingCount();

  /** Waits until the work has ended, or for `STRAY_WAIT_MS`. */
  async wait(progress: () => void): Promise<void> {
    await nextTurn();
    for (let ms = 0; ms < STRAY_WAIT_MS && pendingCount() > this.before; ms += POLL_MS) {
      progress();
      await sleep(POLL_MS);
      // A timer counts as pending until its turn ends.
      await nextTurn();
    }
  }
}

function pendingCount(): number {
  return process.getActiveResourcesInfo().filter((kind) => kind !== 'Immediate').length;
}
