import { readFileSync } from 'node:fs';
import type { Cancel } from '@synod/runtime';

/** Shortest time between two looks at a process. */
const LOOK_MS_MIN = 1_000;

/**
 * Calls `hangs` once a process has run or slept for `limitMs`. Time in which it waits for a processor does not count, so a process of a low
 * priority may yield to other work for as long as that takes.
 * @param waitedMs returns the total time for which the process has waited for a processor
 */
export function limitHang(limitMs: number, waitedMs: () => number, hangs: () => void): Cancel {
  const ownMs = (): number => performance.now() - waitedMs();
  const endMs = ownMs() + limitMs;
  const look = (): void => {
    const leftMs = endMs - ownMs();
    if (leftMs <= 0) hangs();
    else timer = setTimeout(look, Math.max(LOOK_MS_MIN, leftMs));
  };
  let timer = setTimeout(look, limitMs);
  return () => clearTimeout(timer);
}

/**
 * Returns the time for which the main thread of a process has waited for a processor; 0 where the system does not tell.
 * Source: Linux, Documentation/scheduler/sched-stats.rst.
 */
export function runQueueMs(pid: number | undefined): number {
  try {
    return Number(readFileSync(`/proc/${pid}/schedstat`, 'latin1').split(' ')[1]) / 1e6;
  } catch {
    return 0;
  }
}
