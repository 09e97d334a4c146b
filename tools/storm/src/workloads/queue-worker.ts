import { setTimeout as sleep } from 'node:timers/promises';
import type { Synod, Worker } from '@synod/sdk';

/** Leases are shorter than many faults, so that workers lose them. No fault excuses a message, so none becomes a dead letter. */
const WORK = { concurrency: 4, leaseMs: 3_000, backoffMs: 0, attemptsMax: Infinity, onError: () => undefined };
/** Time for which a handler of the fleet waits, so that a kill meets it while it runs. */
const HANDLER_MS = 200;

export function queueOf(prefix: string): string {
  return prefix.replaceAll('/', '-');
}

/** Starts a worker whose transaction appends each message to a list below `prefix`. */
export function startWorker({ queues }: Synod, prefix: string, started?: () => void): Worker {
  return queues.work<string>(queueOf(prefix), WORK, async ({ data: id, group, attempt, transaction }) => {
    if (attempt === 1 && id.endsWith('7')) throw new Error('the first attempt fails');
    if (started !== undefined) {
      started();
      await sleep(HANDLER_MS);
    }
    const key = prefix + (group ?? id);
    await transaction(async (tx) => tx.put(key, `${(await tx.get(key)) ?? ''} ${id}`));
  });
}
