import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  addressesOf,
  type ClusterShape,
  DEFAULT_SHAPE,
  freePorts,
  listedPorts,
  planCluster,
  portCount,
  securePlan,
  Supervisor,
} from '@synod/launcher';
import { connect, type Synod } from '@synod/sdk';
import { addBenchUser } from './bench-user';
import { type System, untilIdle } from './system';

const SHAPE = { ...DEFAULT_SHAPE, 'mapreduce-master': 0, 'mapreduce-worker': 0 };
/** Variable for the shards of a measured cluster. The published figures are for 16, unless they name `auto`. */
export const MEASURED_SHARDS = { SYNOD_SHARDS: process.env['SYNOD_SHARDS'] || '16' };
export const READY_MS = 120_000;
/** Time after the last write by which a storage node has flushed, and has begun the merges that wait for a quiet store. */
const QUIET_MS = 22_000;

export interface SynodCluster extends System {
  /** Temporary folder that is removed with the cluster. */
  readonly folder: string;
  readonly supervisor: Supervisor;
  readonly synod: Synod;
  readonly endpoints: readonly string[];
}

/** Starts a cluster and connects the SDK to it. The default shape is that of `synod up`, without MapReduce. */
export async function startSynod(
  say: (text: string) => void,
  mode: 'plain' | 'secure' = 'plain',
  { shape = SHAPE, environment = {} }: { shape?: ClusterShape; environment?: Record<string, string> } = {},
): Promise<SynodCluster> {
  const folder = await mkdtemp(path.join(tmpdir(), 'synod-bench-'));
  const plain = planCluster(shape, listedPorts(await freePorts(portCount(shape))));
  const plan = mode === 'secure' ? await securePlan(plain, folder) : plain;
  const programs = path.resolve(__dirname, '../../apps');
  const supervisor = new Supervisor({
    plan,
    folder,
    programs,
    environment: { ...MEASURED_SHARDS, ...environment },
    restart: false,
    report: (event) => say(JSON.stringify(event)),
  });
  await supervisor.start();
  await supervisor.ready(READY_MS);
  const endpoints = addressesOf(plan, 'consensus');
  const user = plan.security && (await addBenchUser(endpoints[0] ?? '', plan.security.certsDir));
  const synod = await connect({ endpoints, ...user });
  return {
    folder,
    supervisor,
    synod,
    endpoints,
    processes: () => supervisor.running().map(({ service, pid }) => ({ role: service, pid })),
    remove: async () => {
      await synod.close();
      await supervisor.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

/** Lets the merges end, and restarts all storage nodes. They then have nothing in memory from their writes. */
export async function restartStorage(cluster: SynodCluster): Promise<void> {
  const { supervisor } = cluster;
  const ids = supervisor.running().flatMap(({ service, id }) => (service === 'storage-shard' ? id : []));
  await sleep(QUIET_MS);
  await untilIdle(cluster);
  await supervisor.restart(ids);
  await supervisor.ready(READY_MS, ids);
}

export interface NamedCluster extends SynodCluster {
  /** Name in the table of results. */
  readonly name: string;
}

/** Starts a cluster with a fixed number of shards, and one with `--shards auto`. */
export async function startBothSettings(
  say: (text: string) => void,
): Promise<[fixed: NamedCluster, auto: NamedCluster]> {
  const fixed = await startSynod(say);
  const auto = await startSynod(say, 'plain', { environment: { SYNOD_SHARDS: 'auto' } });
  return [
    { ...fixed, name: `synod, ${(await fixed.synod.status()).shards} shards` },
    { ...auto, name: 'synod, auto' },
  ];
}
