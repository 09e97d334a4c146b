import { type Log, SynodError, type Timers } from '@synod/runtime';

const RETRY_US = 1_000_000;
/** Number of checks between two lines in the log. */
const REMINDER_CHECKS = 30;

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
