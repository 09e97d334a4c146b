// @ts-check
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';

/**
 * All processes of one command: its process group, and on Linux also the descendants that have left the group. Those are known by a
 * variable that they inherit.
 */
export class ProcessFamily {
  /** Name of the variable that the command must get. */
  marker = `TEST_COMMAND_${randomBytes(8).toString('hex')}`;
  /** @type {number | undefined} */
  group = undefined;

  askToEnd() {
    if (this.group !== undefined) send(-this.group, 'SIGTERM');
  }

  kill() {
    if (this.group !== undefined) send(-this.group, 'SIGKILL');
    const pids = existsSync('/proc/self/environ') ? readdirSync('/proc').filter((name) => /^\d+$/.test(name)) : [];
    for (const pid of pids) if (this.#isMarked(pid)) send(Number(pid), 'SIGKILL');
  }

  /** @param {string} pid */
  #isMarked(pid) {
    try {
      return readFileSync(`/proc/${pid}/environ`).includes(this.marker);
    } catch {
      return false; // The process has ended, or belongs to another user.
    }
  }
}

/**
 * @param {number} target
 * @param {NodeJS.Signals} signal
 */
function send(target, signal) {
  try {
    process.kill(target, signal);
  } catch {
    // The target has ended.
  }
}
