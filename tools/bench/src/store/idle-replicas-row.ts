import { setTimeout as pause } from 'node:timers/promises';
import { readStoreState } from '@synod/metadata';
import { openClient } from '@synod/sdk';
import { table, whole } from '../measure';
import { useOf } from './idle-row';
import { startSynod } from './synod-cluster';

/** Numbers of shards. Each of the three storage nodes has a replica of every shard. */
const [FEW, MANY] = [16, 1_024];
/** Time in which the first cycles of garbage collection reach all shards, and the shards come to rest. */
const SETTLE_MS = 150_000;
/** Length of the measurement: two cycles of garbage collection. */
const MEASURED_MS = 60_000;

/** Measures the processor time of an idle storage node with few and with many empty replicas, one cluster after the other. */
export async function idleReplicasRow(say: (text: string) => void): Promise<string> {
  if (process.platform !== 'linux') return 'idle replicas: not measured, needs /proc';
  const many = await measure(MANY, say);
  const few = await measure(FEW, say);
  return table([
    ['replicas of an idle node', 'processor ms/s', 'ratio'],
    [whole(FEW), few.toFixed(1), ''],
    [whole(MANY), many.toFixed(1), (many / few).toFixed(2)],
  ]);
}

/** Returns the mean processor time of a storage node, in milliseconds a second. */
async function measure(shardCount: number, say: (text: string) => void): Promise<number> {
  const cluster = await startSynod(say, 'plain', { environment: { SYNOD_SHARDS: String(shardCount) } });
  try {
    const client = await openClient({ endpoints: cluster.endpoints });
    const { shards } = await readStoreState(client.etcd).finally(() => client.close());
    if (shards.length !== shardCount) throw new Error(`the cluster has ${shards.length} shards, not ${shardCount}`);
    say(`waiting until ${whole(shardCount)} shards rest`);
    await pause(SETTLE_MS);
    const pids = cluster.supervisor
      .running()
      .filter(({ service }) => service === 'storage-shard')
      .map(({ pid }) => pid);
    const before = useOf(pids);
    await pause(MEASURED_MS);
    const rate = (useOf(pids).cpuMs - before.cpuMs) / pids.length / (MEASURED_MS / 1_000);
    say(`${whole(shardCount)} replicas: ${rate.toFixed(1)} ms/s`);
    return rate;
  } finally {
    await cluster.remove();
  }
}
