import { readFileSync } from 'node:fs';

const POLL_MS = 500;

/**
 * Calls `onEnd` when the ancestor npm or npx process exits. Does nothing outside npm. Uses polling, because Node.js has no event for a
 * parent's exit.
 */
export function watchNpm(onEnd: () => void): void {
  const npm = process.env['npm_command'] === undefined ? undefined : npmAncestor();
  if (npm !== undefined) watchLink(npm.child, npm.pid, onEnd);
}

/**
 * Calls `onEnd` when the parent process exits.
 * @param parent process id of the parent; pass it explicitly if the parent may have exited already
 */
export function watchParent(onEnd: () => void, parent = process.ppid): void {
  watchLink(process.pid, parent, onEnd);
}

function watchLink(child: number, parent: number, onEnd: () => void): void {
  const timer = setInterval(() => {
    if (parentOf(child) === parent) return;
    clearInterval(timer);
    onEnd();
  }, POLL_MS);
  timer.unref();
}

/**
 * Finds this process's nearest npm or npx ancestor.
 * @returns the process ids of that ancestor (`pid`) and of its child on the path to this process (`child`)
 */
function npmAncestor(): { pid: number; child: number } | undefined {
  let child = process.pid;
  for (let pid = process.ppid; pid > 1; pid = parentOf(pid) ?? 0) {
    if (isNpm(commandOf(pid))) return { pid, child };
    child = pid;
  }
  return undefined;
}

/** Reports whether a command line belongs to npm or npx. Matches either the process title ("npm exec synod up") or the script path. */
function isNpm(command: readonly string[]): boolean {
  const [program = '', script = ''] = command;
  return /^np[mx]\b/.test(program) || /\bnp[mx](-cli\.js)?$/.test(script);
}

function commandOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0');
  } catch {
    return [];
  }
}

/** Returns the id of a process's parent; undefined if the process has ended. */
function parentOf(pid: number): number | undefined {
  if (pid === process.pid) return process.ppid;
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]);
  } catch {
    return undefined;
  }
}
