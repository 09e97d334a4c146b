import type { SimNode } from '@synod/simulation';
import { Broken } from '../broken';
import type { SimulatedCluster } from '../simulated-cluster';
import { type ClientHost, sleep } from '../workload/workload';
import { times } from './bursts';

const SECOND_US = 1_000_000;
const SYNC_US = [2 * SECOND_US, 5 * SECOND_US] as const;
const SLOW_FOR_US = 30 * SECOND_US;
const PATIENT = { timeoutMs: 120_000 };

/** Incidents in which every sync of some disks takes 2 to 5 s, in both services. */
export const SLOW_DISKS: Readonly<Record<string, (cluster: SimulatedCluster, host: ClientHost) => Promise<void>>> = {
  'all-disks-slow': (cluster, host) =>
    whileSlow(cluster.servers, async () => {
      const { leaderChanges } = cluster.watcher;
      for (const endUs = cluster.world.now + SLOW_FOR_US; cluster.world.now < endUs;) await writeEverywhere(host);
      const elections = cluster.watcher.leaderChanges - leaderChanges;
      if (elections > 0) throw misplaced(`${elections} leaders have changed, although no disk was faster`);
    }),

  'one-disk-slow': (cluster, host) =>
    whileSlow(leaders(cluster), async () => {
      const { world } = cluster;
      const write = async (): Promise<void> => {
        await Promise.all([writeEverywhere(host), host.client.coordination.put('slow', '').catch(() => undefined)]);
        await sleep(host, SECOND_US / 2);
      };
      for (const endUs = world.now + SLOW_FOR_US / 2; world.now < endUs;) await write();
      for (const endUs = world.now + SLOW_FOR_US; world.now < endUs; await sleep(host, SECOND_US / 2)) {
        const startUs = world.now;
        await writeEverywhere(host);
        if (world.now - startUs > SECOND_US)
          throw misplaced(`writes still wait ${world.now - startUs} µs for the slow disk`);
      }
    }),

  'election-on-slow-disks': (cluster, host) =>
    whileSlow(cluster.servers, async () => {
      const victims = leaders(cluster);
      await writeEverywhere(host);
      for (const node of victims) node.kill('process');
      await writeEverywhere(host);
      for (const node of victims) node.start();
    }),
};

/** Returns the leader of the consensus service, and a storage node that leads shards. */
function leaders(cluster: SimulatedCluster): SimNode<unknown>[] {
  const storage = cluster.storage.find(({ host }) => host?.statuses().some(({ status }) => status.role === 'leader'));
  return cluster.servers.filter(({ name }) => name === cluster.leader() || name === storage?.name);
}

async function whileSlow(nodes: readonly SimNode<unknown>[], work: () => Promise<void>): Promise<void> {
  for (const { disk } of nodes) disk.delaySyncs(...SYNC_US);
  await work();
  for (const { disk } of nodes) disk.delaySyncs(0, 0);
}

async function writeEverywhere({ client }: ClientHost): Promise<void> {
  await Promise.all(times(32, (index) => client.kv.put(`slow/${index}`, '', PATIENT)));
}

function misplaced(message: string): Broken {
  return new Broken('liveness', 'leadership-moves-where-it-helps', message);
}
