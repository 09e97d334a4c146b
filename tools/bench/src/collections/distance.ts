import path from 'node:path';
import { isolated, missing } from '../../../storm/src/machines/isolation';
import { createNetwork, roundTripMs } from '../../../storm/src/machines/network';
import { median } from '../measure';
import type { ReplicaSet } from '../mongodb';
import type { SynodCluster } from '../store/synod-cluster';
import { familyOf } from '../store/system';
import { startReplicaSet, startSynod, SYNOD_ENDPOINTS } from '../zones/hosts';

/** Round trip between any two hosts of the distant rows. The emulated cables allow only even numbers. */
export const DISTANCE_MS = 36;

/** Synod and its peer, on loopback or on distant machines. */
export interface Systems {
  readonly distanceMs: number;
  /** Measured round trip; undefined on loopback. */
  readonly roundTripMs?: number;
  readonly cluster: Pick<SynodCluster, 'endpoints' | 'processes'>;
  readonly mongo: ReplicaSet | undefined;
}

/** Runs the program of some distant rows in namespaces of its own. The program prints its results. */
export async function runDistant(
  say: (text: string) => void,
  rows: 'count' | 'increments' | 'writes',
  args: string[],
): Promise<void> {
  const lack = missing();
  if (lack !== undefined) say(`without the ${rows} at ${DISTANCE_MS} ms: needs ${lack}`);
  else if ((await isolated(path.join(__dirname, `distant-${rows}-main.js`), args)) !== 0)
    throw new Error(`the benchmark of the distant ${rows} has failed`);
}

/** Creates the distant machines, and returns their measured round trip in milliseconds. */
export async function createDistance(): Promise<number> {
  await createNetwork(DISTANCE_MS);
  const probesMs: number[] = [];
  while (probesMs.length < 9) probesMs.push((await roundTripMs('m1')) ?? NaN);
  return median(probesMs);
}

/** Starts both systems on three distant machines. This process is on a fourth. */
export async function startDistant(folder: string): Promise<Systems> {
  const measuredMs = await createDistance();
  const mongo = await startReplicaSet();
  const others = familyOf(process.pid);
  await (await startSynod(folder, undefined)).close();
  const pids = familyOf(process.pid)
    .filter((pid) => !others.includes(pid))
    .flatMap(familyOf);
  const cluster = { endpoints: SYNOD_ENDPOINTS, processes: () => pids.map((pid) => ({ role: 'server', pid })) };
  return { distanceMs: DISTANCE_MS, roundTripMs: measuredMs, cluster, mongo };
}
