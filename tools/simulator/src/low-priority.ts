// Linux shares the processors equally among sessions, and applies a nice value only within one. Every node of a cluster has a session of its
// own, so a simulation yields to it only from another session with a low priority. Source: sched(7), "The autogroup feature".
import { writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';

/** Reports whether this process was started with `nice`. */
export function isNice(): boolean {
  return getPriority() > 0;
}

/**
 * Gives the session of a detached child the nice value of this process. Returns false if it should be tried again, because Linux allows a
 * user only ten such changes a second.
 */
export function makeSessionNice(pid: number | undefined): boolean {
  try {
    writeFileSync(`/proc/${pid}/autogroup`, String(getPriority()));
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EAGAIN';
  }
}
