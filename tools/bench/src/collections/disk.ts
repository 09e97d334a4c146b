import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { freePorts } from '@synod/launcher';
import { serviceDefinition } from '@synod/messages';
import { openClient } from '@synod/sdk';
import { table, whole } from '../measure';
import { limitCache, type ReplicaSet, startMongo } from '../mongodb';
import { restartStorage, startSynod, type SynodCluster } from '../store/synod-cluster';
import { untilIdle } from '../store/system';
import { loadTickets, mongoTickets, synodTickets } from './ticket-stores';
import { Tickets } from './tickets';

type Size = readonly [name: string, bytes: number];

const ONE_COPY = {
  consensus: 1,
  'storage-shard': 1,
  'txn-coordinator': 1,
  'mapreduce-master': 0,
  'mapreduce-worker': 0,
};

/** Compares the files of one copy of a collection and its indexes with MongoDB's. Logs do not count, and no compaction is forced. */
export async function diskRows(say: (text: string) => void, megabytes: number): Promise<string> {
  const mongo = await startMongo((await freePorts(1)).map((port) => ({ host: '127.0.0.1', port })));
  if (mongo === undefined) say('without MongoDB: needs mongod');
  const cluster = await startSynod(say, 'plain', { shape: ONE_COPY });
  const client = await openClient({ endpoints: cluster.endpoints });
  try {
    // During a split, the moved rows would count twice.
    await client.etcd.write(serviceDefinition('synod.consensus.v1.StoreAdmin').ChangeSettings, { splitBytes: 2 ** 40 });
    // The keys are random, so the load touches all pages of the indexes.
    if (mongo !== undefined) await limitCache(mongo, Math.max(512, 4 * megabytes));
    const stores = [await synodTickets(client), ...(mongo ? [await mongoTickets(mongo.client)] : [])];
    const tickets = Tickets.ofSize(megabytes * 1e6);
    const loaded = await loadTickets(say, tickets, stores);
    const sizes = (await Promise.all([mongo ? mongoSizes(mongo) : [], synodSizes(cluster)])).flat();
    const rows = sizes.map(([name, bytes]) => [
      name,
      whole(bytes / 1e6),
      whole(bytes / tickets.count),
      (bytes / (sizes[0]?.[1] ?? NaN)).toFixed(2),
    ]);
    return `${loaded}\n${table([['disk', 'MB', 'bytes for a record', 'ratio'], ...rows])}`;
  } finally {
    await client.close();
    await Promise.all([cluster.remove(), mongo?.remove()]);
  }
}

async function synodSizes(cluster: SynodCluster): Promise<Size[]> {
  // The restart writes the last rows to a table.
  await restartStorage(cluster);
  await untilIdle(cluster);
  await cluster.supervisor.stop();
  const folder = path.join(cluster.folder, 'storage-shard-1', 'tables');
  return [['synod', readdirSync(folder).reduce((sum, name) => sum + statSync(path.join(folder, name)).size, 0)]];
}

/** The baseline leaves out the blocks of earlier checkpoints, whose number depends on the speed of the load. */
async function mongoSizes({ client }: ReplicaSet): Promise<Size[]> {
  await client.db('admin').command({ fsync: 1 });
  const stats = await client.db('bench').command({ dbStats: 1, freeStorage: 1 });
  const { totalSize, totalFreeStorageSize } = stats as { totalSize: number; totalFreeStorageSize: number };
  return [
    ['MongoDB, blocks in use', totalSize - totalFreeStorageSize],
    ['MongoDB, whole files', totalSize],
  ];
}
