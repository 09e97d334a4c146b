import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** Running database that a benchmark measures. */
export interface System {
  /** Returns the server processes, each with the name of its role. */
  processes(): readonly { readonly role: string; readonly pid: number }[];
  /** Stops the servers and deletes their data. */
  remove(): Promise<void>;
}

/** Resources used so far. All counters are 0 on systems without /proc. */
export interface Usage {
  /** Processor time by role, including this process as `client`. */
  readonly cpuUs: ReadonlyMap<string, number>;
  readonly writtenBytes: number;
  /** Processor time that the hypervisor gave to other virtual machines. */
  readonly stolenUs: number;
}

/** Length of a clock tick in /proc, in microseconds. */
const TICK_US = 10_000;
/** Processor time in one second below which the servers of a role have no merge or checkpoint running. */
const IDLE_US = 150_000;

export function usageOf(system: Pick<System, 'processes'>): Usage {
  const cpuUs = new Map<string, number>();
  let writtenBytes = 0;
  for (const { role, pid } of [{ role: 'client', pid: process.pid }, ...system.processes()]) {
    const [user = 0, kernel = 0] = statOf(pid).slice(11);
    cpuUs.set(role, (cpuUs.get(role) ?? 0) + TICK_US * (user + kernel));
    writtenBytes += Number(/^write_bytes: (\d+)/m.exec(readProc(`${pid}/io`))?.[1] ?? 0);
  }
  return { cpuUs, writtenBytes, stolenUs: stolenUs() };
}

/** Waits until the servers have been idle for two seconds. */
export async function untilIdle(system: Pick<System, 'processes'>): Promise<void> {
  for (let idleSeconds = 0; idleSeconds < 2;) {
    const before = usageOf(system).cpuUs;
    await sleep(1_000);
    const isBusy = [...usageOf(system).cpuUs].some(
      ([role, us]) => role !== 'client' && us - (before.get(role) ?? 0) > IDLE_US,
    );
    idleSeconds = isBusy ? 0 : idleSeconds + 1;
  }
}

export function stolenUs(): number {
  return TICK_US * Number(readProc('stat').split(/\s+/)[8] ?? 0);
}

/** Returns the ids of the running processes that the main thread of a process has started. */
export function childrenOf(pid: number): number[] {
  return readProc(`${pid}/task/${pid}/children`).split(' ').filter(Boolean).map(Number);
}

/** Returns a process id together with the ids of its children. */
export function familyOf(pid: number): number[] {
  return [pid, ...childrenOf(pid)];
}

/** Returns the processor time of the children of a process that have ended. */
export function endedChildrenCpuUs(pid: number): number {
  const [user = 0, kernel = 0] = statOf(pid).slice(13);
  return TICK_US * (user + kernel);
}

/** Returns the processor time of a process and its children, those that have ended included. */
export function familyCpuUs(pid: number): number {
  return (
    TICK_US *
    familyOf(pid)
      .flatMap((member) => statOf(member).slice(11, 15))
      .reduce((sum, ticks) => sum + ticks, 0)
  );
}

/** Returns the most resident memory that a process has had, in bytes. */
export function peakMemoryBytes(pid: number): number {
  return 1024 * Number(/^VmHWM:\s*(\d+)/m.exec(readProc(`${pid}/status`))?.[1] ?? 0);
}

/** Returns the resident memory of a process that no file backs, in bytes. */
export function anonymousBytes(pid: number): number {
  return 1024 * Number(/^RssAnon:\s*(\d+)/m.exec(readProc(`${pid}/status`))?.[1] ?? 0);
}

/** Returns the fields of /proc/PID/stat that follow the program name. */
function statOf(pid: number): number[] {
  return readProc(`${pid}/stat`).split(') ')[1]?.split(' ').map(Number) ?? [];
}

function readProc(file: string): string {
  try {
    return readFileSync(`/proc/${file}`, 'utf8');
  } catch {
    return ''; // The process has ended, or this is not Linux.
  }
}
