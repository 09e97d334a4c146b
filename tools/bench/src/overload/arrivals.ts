import { setTimeout as sleep } from 'node:timers/promises';
import { CALL_MS, times } from './load';

/** Calls a second that were started, and that were answered within their time limit. */
export interface Rates {
  readonly offered: number;
  readonly useful: number;
}

/** Longest time by which an arrival may be late. Older ones are left out, and show as a lower offered rate. */
const LATE_MS_MAX = 50;

/** Counts the calls that start or end after a moment. */
class Tally {
  private offered = 0;
  private useful = 0;
  lastError: unknown;

  constructor(
    private readonly call: () => Promise<unknown>,
    private readonly fromMs: number,
  ) {}

  run(): Promise<void> {
    const startMs = performance.now();
    if (startMs >= this.fromMs) this.offered++;
    const answered = (): void => {
      const nowMs = performance.now();
      if (nowMs >= this.fromMs && nowMs - startMs <= CALL_MS) this.useful++;
    };
    return this.call().then(answered, (error: unknown) => {
      this.lastError = error;
    });
  }

  rates(): Rates {
    const seconds = (performance.now() - this.fromMs) / 1_000;
    return { offered: this.offered / seconds, useful: this.useful / seconds };
  }
}

/** Keeps a number of calls in flight, to find the capacity. */
export async function saturate(call: () => Promise<unknown>, inflight: number, seconds: number): Promise<Rates> {
  const tally = new Tally(call, performance.now());
  const endMs = performance.now() + seconds * 1_000;
  await Promise.all(
    times(inflight, async () => {
      while (performance.now() < endMs) await tally.run();
    }),
  );
  if (tally.rates().useful === 0) throw new Error('no call has succeeded', { cause: tally.lastError });
  return tally.rates();
}

/** Starts calls at random moments (a Poisson process), without waiting for any. Returns after the last start. */
export async function arrive(call: () => Promise<unknown>, perSecond: number, seconds: number): Promise<Rates> {
  // The count begins when the queues are full, and their first calls have expired.
  const tally = new Tally(call, performance.now() + CALL_MS);
  let dueMs = performance.now();
  for (const endMs = dueMs + seconds * 1_000; performance.now() < endMs; await sleep(1)) {
    const nowMs = performance.now();
    for (
      dueMs = Math.max(dueMs, nowMs - LATE_MS_MAX);
      dueMs <= nowMs;
      dueMs -= (1_000 * Math.log(1 - Math.random())) / perSecond
    )
      void tally.run();
  }
  return tally.rates();
}
