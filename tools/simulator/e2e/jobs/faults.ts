import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { descendantsOf, type Seen } from '@synod/harness';
import type { RunningProcess } from '@synod/launcher';
import type { ProcessCluster } from '../process-cluster';
import type { Machines } from './machines';

const HOUR_MS = 3_600_000;

/** Processes that a job depends on. A test looks them up in advance, so that it can inject a fault fast enough to hit a short job phase. */
export interface Targets {
  readonly processes: ProcessCluster;
  readonly machines: Machines;
  readonly master: RunningProcess;
  readonly worker: RunningProcess;
  readonly consensusLeader: RunningProcess;
  readonly shardLeader: RunningProcess;
}

/**
 * Faults that a test can inject into processes and machines. Most faults last until the job ends. A fault is repaired earlier only if it
 * would keep the job from finishing.
 */
export const FAULTS: Readonly<Record<string, (targets: Targets) => Promise<void> | void>> = {
  'killed executors': ({ worker }) => signalAll(descendantsOf(worker.pid), 'SIGKILL'),
  'a killed worker': ({ processes, worker }) => processes.signal([worker], 'SIGKILL'),
  'a killed master': ({ processes, master }) => processes.signal([master], 'SIGKILL'),
  'a killed consensus leader': ({ processes, consensusLeader }) => processes.signal([consensusLeader], 'SIGKILL'),
  'a killed shard leader': ({ processes, shardLeader }) => processes.signal([shardLeader], 'SIGKILL'),
  'a frozen worker': ({ worker }) => signalAll([worker, ...descendantsOf(worker.pid)], 'SIGSTOP'),
  'a frozen master': ({ master }) => signalAll([master], 'SIGSTOP'),
  'a crash of all workers': ({ processes }) => crash(processes, 'mapreduce-worker'),
  'a crash of all coordinators': ({ processes }) => crash(processes, 'txn-coordinator'),
  async 'a crash of the standby during its takeover'({ processes, master }) {
    await processes.signal([master], 'SIGKILL');
    await crash(processes, 'mapreduce-master');
  },
  'a crash of the whole cluster': ({ processes }) => crash(processes),
  'a rolling restart': ({ processes, master, worker }) => processes.rollingRestart([master, worker]),
  'a cut between a worker and the masters': ({ machines, worker }) =>
    machines.setLinks('cut', worker.id, 'mapreduce-master'),
  'a cut between the workers': ({ machines, worker }) => machines.setLinks('cut', worker.id, 'mapreduce-worker'),
  'a cut around the master': ({ machines, master }) => machines.setLinks('cut', master.id),
  'a one-way link to the masters': ({ machines, worker }) =>
    machines.setLinks('one-way', worker.id, 'mapreduce-master'),
  'a one-way link between the workers'({ machines, worker }) {
    for (const link of machines.links(worker.id, 'mapreduce-worker')) if (link.to === worker.id) link.state = 'one-way';
  },
  'a reset of all connections': ({ machines }) => machines.links('').forEach((link) => link.reset()),
  'a full disk': ({ machines, worker }) => machines.failWrites(worker.id, 'ENOSPC'),
  'a jump of two clocks'({ machines, master, worker }) {
    machines.shiftClock(master.id, HOUR_MS);
    machines.shiftClock(worker.id, -HOUR_MS);
  },
};

/** Kinds of damage to the file of a map output. */
export const DAMAGES: Readonly<Record<string, (file: string) => void>> = {
  deleted: (file) => rmSync(file),
  truncated: (file) => writeFileSync(file, readFileSync(file).subarray(0, -1)),
  'changed in one bit': (file) =>
    writeFileSync(
      file,
      readFileSync(file).map((byte, at, { length }) => (at === length >> 1 ? byte ^ 1 : byte)),
    ),
};

export function runFilesIn(folder: string): string[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith('.run'))
    .map((name) => path.join(folder, name));
}

/** Sends a signal to processes. Ignores a process that has ended. */
export function signalAll(processes: readonly Pick<Seen, 'pid'>[], signal: NodeJS.Signals): void {
  for (const { pid } of processes) {
    try {
      process.kill(pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
}

async function crash(processes: ProcessCluster, service?: RunningProcess['service']): Promise<void> {
  await processes.signal(processes.all(service), 'SIGKILL');
  await processes.heal();
}
