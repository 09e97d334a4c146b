// A scheduled task that runs on one machine only. Start this program on several machines. One of them becomes the leader and does the
// work. If it dies or is cut off, another one goes on after a few seconds.
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type Leadership } from 'synod';

const EVERY_MS = Number(process.env['EVERY_MS'] ?? 60_000);
const me = `${hostname()}-${process.pid}`;

const stop = new AbortController();
process.once('SIGTERM', () => stop.abort());
process.once('SIGINT', () => stop.abort());

const synod = await connect();

/** Runs the example task, which increments a counter. Replace it with your own work. */
async function runOnce({ fencingToken }: Leadership): Promise<void> {
  await synod.transaction(async (tx) => {
    // A former leader may still be running after a long pause. Its lower token keeps it from doing harm.
    const newest = BigInt((await tx.get('report/token')) ?? 0);
    if (fencingToken < newest) throw new Error('another machine has taken over');
    tx.put('report/token', String(fencingToken));
    tx.put('report/runs', String(Number((await tx.get('report/runs')) ?? 0) + 1));
  });
  console.log(`${me} made the report`);
}

while (!stop.signal.aborted) {
  try {
    // Waits until this machine is the leader.
    await using leadership = await synod.coordination.elect('report', me, { signal: stop.signal });
    const until = AbortSignal.any([stop.signal, leadership.signal]);
    while (!until.aborted) {
      await runOnce(leadership);
      await sleep(EVERY_MS, undefined, { signal: until });
    }
  } catch (error) {
    if (stop.signal.aborted) break;
    console.error(`${me}: ${(error as Error).message}; trying again`);
    await sleep(1_000);
  }
}
await synod.close();
