import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { cpus } from 'node:os';
import path from 'node:path';
import { type ClusterShape, DEFAULT_SHAPE, type Supervisor } from '@synod/launcher';
import type { System } from '../consensus/system';
import { Trio } from '../consensus/trio';
import { startSynod } from '../store/synod-cluster';
import { familyOf } from '../store/system';

/** Cluster that the benchmark has started on loopback, with all its processes on one core. */
export interface Target extends AsyncDisposable {
  readonly api: 'store' | 'etcd';
  readonly endpoints: readonly string[];
  /** URL of each node's metrics. */
  readonly metrics: readonly string[];
  /** Returns the ids of the running nodes' processes. */
  pids(): number[];
  /** Returns a number that grows with each change of a leader. */
  elections(): Promise<number>;
}

/** Confines a process to the first core, or to the others. Otherwise the load's own process would take the cluster's time. */
export function pin(pid: number, side: 'cluster' | 'clients'): void {
  spawnSync('taskset', ['-acp', side === 'cluster' ? '0' : `1-${cpus().length - 1}`, String(pid)]);
}

export async function wholeCluster(
  say: (text: string) => void,
  changes: Partial<ClusterShape> = {},
): Promise<Target & { readonly supervisor: Supervisor }> {
  const shape = { ...DEFAULT_SHAPE, 'mapreduce-master': 0, 'mapreduce-worker': 0, ...changes };
  const cluster = await startSynod(say, 'plain', { shape });
  const { supervisor, endpoints, folder } = cluster;
  const { processes } = supervisor.plan;
  const pids = (): number[] => supervisor.running().map(({ pid }) => pid);
  for (const pid of pids().flatMap(familyOf)) pin(pid, 'cluster');
  const logs = (): string =>
    processes.map(({ id }) => readFileSync(path.join(folder, 'logs', `${id}.log`), 'utf8')).join('');
  return {
    api: 'store',
    supervisor,
    endpoints,
    metrics: processes.map(({ ports }) => `http://127.0.0.1:${ports.http}/metrics`),
    pids,
    elections: () => Promise.resolve(logs().split('no longer leads').length),
    [Symbol.asyncDispose]: () => cluster.remove(),
  };
}

export async function threeMembers(system: System): Promise<Target> {
  const trio = await Trio.start(system);
  for (const pid of trio.pids) pin(pid, 'cluster');
  const metrics = trio.addresses.map((address) => `http://${address}/metrics`);
  return {
    api: 'etcd',
    endpoints: trio.addresses,
    metrics,
    pids: () => trio.pids,
    elections: () => totalOf(metrics.slice(0, 1), 'etcd_server_leader_changes_seen_total'),
    [Symbol.asyncDispose]: () => trio.remove(),
  };
}

/** Returns the sum of a metric over some nodes. */
export async function totalOf(urls: readonly string[], name: string): Promise<number> {
  const pages = await Promise.all(urls.map(async (url) => (await fetch(url)).text()));
  const samples = pages.join('\n').matchAll(new RegExp(`^${name}\\S* (\\S+)$`, 'gm'));
  return [...samples].reduce((sum, [, value]) => sum + Number(value), 0);
}
