import { readdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { DEFAULT_SHAPE, freePorts, listedPorts, planCluster, portCount, Supervisor } from '@synod/launcher';
import { median, table, whole } from '../measure';
import { MEASURED_SHARDS, READY_MS } from './synod-cluster';

export const IDLE_ROW = 'idle cluster';
/** Time after the start in which the processes still compile code and collect the garbage of their start. */
const SETTLE_MS = 40_000;
const ROUNDS = 3;
/** Length of a round: a multiple of the periods of all frequent timers. */
const ROUND_MS = 20_000;

/** Use of the processors by a set of processes. */
interface Use {
  readonly cpuMs: number;
  /** Number of times that a thread has gone to sleep. */
  readonly wakeUps: number;
}

/**
 * Measures the thirteen processes of a default cluster without clients. If SYNOD_BENCH_AGAINST names the folder `programs` of an installed
 * package, a cluster of that release is measured afterwards. The two never run together, because busy processors wake up cheaply.
 */
export async function idleRow(say: (text: string) => void): Promise<string> {
  if (process.platform !== 'linux') return `${IDLE_ROW}: not measured, needs /proc`;
  const against = process.env['SYNOD_BENCH_AGAINST'];
  const own = await measure(path.resolve(__dirname, '../../apps'), say);
  const other = against === undefined ? undefined : await measure(path.resolve(against), say);
  const rowOf = (name: string, { cpuMs, wakeUps }: Use): string[] => [
    name,
    cpuMs.toFixed(1),
    whole(wakeUps),
    other === undefined ? '' : (cpuMs / other.cpuMs).toFixed(2),
  ];
  const header = ['', 'processor ms/s', 'wake-ups/s', other === undefined ? '' : 'ratio'];
  return table([header, rowOf(IDLE_ROW, own), ...(other === undefined ? [] : [rowOf('other release', other)])]);
}

/** Returns the use for each second. */
async function measure(programs: string, say: (text: string) => void): Promise<Use> {
  const folder = await mkdtemp(path.join(tmpdir(), 'synod-bench-'));
  const plan = planCluster(DEFAULT_SHAPE, listedPorts(await freePorts(portCount(DEFAULT_SHAPE))));
  const supervisor = new Supervisor({
    plan,
    folder,
    programs,
    environment: MEASURED_SHARDS,
    restart: false,
    report: (event) => say(JSON.stringify(event)),
  });
  try {
    await supervisor.start();
    await supervisor.ready(READY_MS);
    await pause(SETTLE_MS);
    const pids = supervisor.running().map(({ pid }) => pid);
    const rounds: Use[] = [];
    while (rounds.length < ROUNDS) {
      const before = useOf(pids);
      await pause(ROUND_MS);
      const after = useOf(pids);
      const rate = (field: keyof Use): number => (after[field] - before[field]) / (ROUND_MS / 1_000);
      rounds.push({ cpuMs: rate('cpuMs'), wakeUps: rate('wakeUps') });
      say(`round ${rounds.length}: ${IDLE_ROW} ${rate('cpuMs').toFixed(1)} ms/s`);
    }
    return { cpuMs: median(rounds.map(({ cpuMs }) => cpuMs)), wakeUps: median(rounds.map(({ wakeUps }) => wakeUps)) };
  } finally {
    await supervisor.stop();
    await rm(folder, { recursive: true, force: true });
  }
}

/** Returns the use since the start of the processes. The scheduler's statistics count nanoseconds, and /proc/PID/stat only whole ticks. */
export function useOf(pids: readonly number[]): Use {
  let [cpuMs, wakeUps] = [0, 0];
  for (const thread of pids.flatMap((pid) => readdirSync(`/proc/${pid}/task`).map((id) => `/proc/${pid}/task/${id}`))) {
    cpuMs += Number(readFileSync(`${thread}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
    wakeUps += Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(readFileSync(`${thread}/status`, 'utf8'))?.[1]);
  }
  return { cpuMs, wakeUps };
}
