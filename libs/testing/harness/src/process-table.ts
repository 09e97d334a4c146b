import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { eventually } from './eventually';

/** Whether this system lists its processes in /proc. Without it, the functions of this file find no process. */
export const PROCESSES_SHOW = existsSync('/proc/self/stat');

/** Process id and start time. The id alone is not unique, because the operating system reuses ids. */
export interface Seen {
  readonly pid: number;
  readonly startTime: string;
}

export function seen(pid: number): Seen {
  return { pid, startTime: statOf(pid)?.startTime ?? '' };
}

/** Returns all descendants of a process. */
export function descendantsOf(pid: number): Seen[] {
  const children = allPids().filter((each) => statOf(each)?.parent === pid);
  return children.flatMap((child) => [seen(child), ...descendantsOf(child)]);
}

export function isAlive({ pid, startTime }: Seen): boolean {
  const stat = statOf(pid);
  return stat !== undefined && stat.startTime === startTime && stat.state !== 'Z';
}

/** Waits for all processes to exit, and returns the elapsed time. */
export async function msUntilGone(processes: readonly Seen[]): Promise<number> {
  const since = performance.now();
  await eventually('all processes to end', () => !processes.some(isAlive));
  return performance.now() - since;
}

/** Returns the ids of processes whose command line contains a text. */
export function processesNaming(text: string): number[] {
  return allPids().filter((pid) => commandOf(pid).includes(text));
}

function commandOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
  } catch {
    return ''; // Zombies have an empty command line, too.
  }
}

function allPids(): number[] {
  if (!PROCESSES_SHOW) return [];
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => pid > 0);
}

function statOf(pid: number): { state: string; parent: number; startTime: string } | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
    return { state: fields[0] ?? '', parent: Number(fields[1]), startTime: fields[19] ?? '' };
  } catch {
    return undefined;
  }
}
