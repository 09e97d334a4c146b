import { readdirSync, readFileSync } from 'node:fs';

/** Environment variable that marks the descendants of one executor with a random value. */
export const FAMILY_VARIABLE = 'SYNOD_EXECUTOR';

/** An executor and all processes that it has started. */
export class ProcessFamily {
  private readonly startTime: number;

  constructor(
    private readonly executor: number,
    private readonly mark: string,
  ) {
    this.startTime = startTimeOf(executor);
  }

  /** Kills the executor's process group. */
  killGroup(): void {
    kill(-this.executor);
  }

  /** Kills the descendants that have left the process group, as daemons do. Does nothing on a system without /proc. */
  killStrays(): void {
    const pids = orElse([], () => readdirSync('/proc').map(Number));
    for (const pid of pids) {
      const isYounger = pid > 0 && pid !== this.executor && startTimeOf(pid) >= this.startTime;
      if (!isYounger || !readProc(pid, 'environ').includes(`${FAMILY_VARIABLE}=${this.mark}\0`)) continue;
      kill(-pid);
      kill(pid);
    }
  }
}

/**
 * Returns a process's start time (field 22 of `/proc/<pid>/stat`), or NaN if the process is gone. Fields are counted from the end of the
 * command name (field 2), because the name may contain spaces.
 */
function startTimeOf(pid: number): number {
  const stat = readProc(pid, 'stat');
  return Number(stat.slice(stat.lastIndexOf(')')).split(' ')[20]);
}

function readProc(pid: number, file: string): string {
  return orElse('', () => readFileSync(`/proc/${pid}/${file}`, 'latin1'));
}

function kill(pid: number): void {
  orElse(false, () => process.kill(pid, 'SIGKILL'));
}

/**
 * Runs a system call on another process, and returns `fallback` if the call fails. Failures are expected, because the process may have
 * exited or may belong to another user.
 */
function orElse<T>(fallback: T, call: () => T): T {
  try {
    return call();
  } catch {
    return fallback;
  }
}
