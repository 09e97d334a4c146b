// Preloaded into the processes of a benchmark. Appends each long turn of the event loop to the file `STALLS_FOLDER/PID`, as two numbers of
// milliseconds: its whole length, and its length without the time for which the thread waited for a processor. Needs Linux.
import { appendFileSync, openSync, readSync } from 'node:fs';

const PERIOD_MS = 5;
const STALL_MS_MIN = 10;

const schedstat = openSync('/proc/thread-self/schedstat', 'r');
const text = Buffer.alloc(128);

function sample(): { nowMs: number; queuedMs: number } {
  for (;;) {
    const nowMs = performance.now();
    const [, queuedNs] = text.toString('latin1', 0, readSync(schedstat, text, 0, text.length, 0)).split(' ');
    // The thread may have lost its processor between the two readings.
    if (performance.now() - nowMs < 1) return { nowMs, queuedMs: Number(queuedNs) / 1e6 };
  }
}

let last = sample();
setInterval(() => {
  const next = sample();
  const wholeMs = next.nowMs - last.nowMs;
  const ownMs = wholeMs - (next.queuedMs - last.queuedMs);
  last = next;
  if (wholeMs >= STALL_MS_MIN) appendFileSync(`${process.env.STALLS_FOLDER}/${process.pid}`, `${wholeMs} ${ownMs}\n`);
}, PERIOD_MS).unref();
