import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

/**
 * Maximum time to wait for timers and I/O that user code has left running. A limit is needed because some never finish, such as a
 * `setInterval` timer.
 */
export const STRAY_WAIT_MS = 1_000;
const POLL_MS = 10;

/** Tracks the timers, connections and file operations that this process starts after this object is created. */
export class StrayWork {
  private readonly before = pendingCount();

  /** Waits until the timers and I/O that user code started have finished, but no longer than `STRAY_WAIT_MS`. */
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
