import { type Log, SynodError, type Timers } from '@synod/runtime';

const RETRY_US = 1_000_000;
/** Number of checks between two lines in the log. */
const REMINDER_CHECKS = 30;
/** Room for the last batch of the log, and for one table. */
const STARTING_BYTES = 4 << 20;
const NO_STARTING_ROOM = 'the disk is full; the node starts as soon as there is room';

/**
 * Repeats the check before a repair for as long as it fails with `no-space`. Other programs or an operator may free space at any time.
 * Rejects with any other error of the check.
 */
export async function awaitRoom(
  check: () => Promise<void>,
  { timers, log }: { readonly timers: Timers; readonly log: Log },
): Promise<void> {
  for (let checks = 0; ; checks++) {
    try {
      return await check();
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind !== 'no-space') throw error;
      if (checks % REMINDER_CHECKS === 0)
        log.error('the data folder is corrupt, and stays untouched until its disk has room for a repair', {
          reason: error.message,
        });
    }
    await new Promise<void>((resolve) => timers.after(RETRY_US, resolve));
  }
}

/**
 * Waits until a disk has the room that a start needs. A start rewrites the end of the log, so a node on a disk without any room would end
 * again at every restart.
 * @param waits called with the reason, if the node must wait
 */
export async function awaitStartingRoom(
  disk: { readonly reserveBytes: number; freeBytes(): Promise<number> },
  { timers, log }: { readonly timers: Timers; readonly log: Log },
  waits: (reason: string) => void,
): Promise<void> {
  const neededBytes = Math.min(STARTING_BYTES, disk.reserveBytes);
  for (let checks = 0; ; checks++) {
    // If the space cannot be measured, the first write reports what is wrong with the disk.
    const freeBytes = await disk.freeBytes().catch(() => Infinity);
    if (freeBytes >= neededBytes) return;
    if (checks === 0) waits(NO_STARTING_ROOM);
    if (checks % REMINDER_CHECKS === 0) log.warn(NO_STARTING_ROOM, { freeBytes, neededBytes });
    await new Promise<void>((resolve) => timers.after(RETRY_US, resolve));
  }
}
