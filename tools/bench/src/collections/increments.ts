import { randomBytes } from 'node:crypto';
import { eventually } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { readStoreState, splitLimitsOf } from '@synod/metadata';
import { Layout, RECORDS } from '@synod/records';
import { type Client, openClient } from '@synod/sdk';
import { startMongo } from '../mongodb';
import { ClientProcesses } from '../store/client-processes';
import { Comparison, type Side } from '../store/comparison';
import { fill } from '../store/keys';
import { startSynod } from '../store/synod-cluster';
import { DISTANCE_MS, runDistant, type Systems } from './distance';

/** Message that makes a client process increment a record. */
export interface IncrementOrder {
  readonly system: 'synod' | 'MongoDB';
  readonly address: string;
  readonly _id: number;
  /** Name of the field. */
  readonly workload: string;
  readonly inflight: number;
  readonly seconds: number;
}

const PROCESSES = 8;
const WARM_UP = { inflight: 128, seconds: 4 };
const RECORD = { _id: 1_000_000, name: 'tea', left: 1e9, rank: 1e9, text: 'x'.repeat(100) };
/** Records that make the collection split, and a split size that they exceed. */
const FILLERS = { count: 300, bytes: 10_000, splitBytes: 2 << 20 };
const LOADS = [
  { title: '8 in flight', workload: 'left', inflight: 8 },
  { title: '128 in flight', workload: 'left', inflight: 128 },
  { title: 'indexed field', workload: 'rank', inflight: 8 },
];

/** Benchmarks increments of one record from several processes against MongoDB. The program of the distant rows prints its own table. */
export async function incrementRows(say: (text: string) => void, only: RegExp): Promise<string> {
  if (rowsAt(DISTANCE_MS, only).length > 0) await runDistant(say, 'increments', [only.source]);
  if (rowsAt(0, only).length === 0) return '';
  const [mongo, cluster] = [await startMongo(), await startSynod(say)];
  try {
    return await compareIncrements(say, only, { distanceMs: 0, cluster, mongo });
  } finally {
    await Promise.all([cluster.remove(), mongo?.remove()]);
  }
}

export async function compareIncrements(
  say: (text: string) => void,
  only: RegExp,
  { distanceMs, cluster, mongo }: Systems,
): Promise<string> {
  const comparison = new Comparison(say, only, { rounds: 3, seconds: 2 });
  const client = await openClient({ endpoints: cluster.endpoints });
  const clients = new ClientProcesses<IncrementOrder>(PROCESSES, 'increment-client-main.js');
  const ours = { system: 'synod', address: cluster.endpoints.join(), servers: cluster } as const;
  const targets = mongo ? [{ system: 'MongoDB', address: mongo.url, servers: mongo } as const, ours] : [ours];
  const { _id } = RECORD;
  try {
    await (await client.collection('stock', { key: ['_id'], indexes: { byRank: ['rank'] } })).insert(RECORD);
    const peer = mongo?.client.db('bench').collection<typeof RECORD>('stock');
    await peer?.createIndex({ rank: 1 });
    await peer?.insertOne(RECORD);
    for (const { name, layout, workload, inflight } of rowsAt(distanceMs, only)) {
      if (layout === 'split') await split(client);
      for (const { system, address } of targets)
        await clients.run({ system, address, _id, workload: 'left', ...WARM_UP });
      const sides = targets.map(({ system, address, servers }): Side => ({
        name: system,
        system: { processes: () => [...servers.processes(), ...clients.processes()] },
        load: (_, seconds) => clients.run({ system, address, _id, workload, inflight, seconds }),
      }));
      await comparison.run(name, inflight, sides);
    }
    return comparison.toString();
  } finally {
    await Promise.all([clients.remove(), client.close()]);
  }
}

function rowsAt(distanceMs: number, only: RegExp): ((typeof LOADS)[number] & { name: string; layout: string })[] {
  const place = distanceMs === 0 ? 'loopback' : `${distanceMs} ms`;
  return ['whole', 'split']
    .flatMap((layout) =>
      LOADS.map((load) => ({ ...load, layout, name: `increment, ${place}, ${layout}, ${load.title}` })),
    )
    .filter(({ name }) => only.test(name));
}

/** Splits the collection until the record lies on another shard than the index. */
async function split(client: Client): Promise<void> {
  const [{ etcd, store }, layout] = [client, new Layout('stock')];
  const shardOf = (place: string): number => store.routing.shardOf(layout.keyAt(place));
  const isApart = (): boolean => shardOf(RECORDS) !== shardOf(layout.recordPlace(['_id'], RECORD));
  if (isApart()) return;
  const stock = await client.collection('stock');
  await fill(FILLERS.count, (_id) => stock.insert({ _id, bytes: randomBytes(FILLERS.bytes) }), 16);
  const { ChangeSettings } = serviceDefinition('synod.consensus.v1.StoreAdmin');
  const { splitBytes } = splitLimitsOf(await readStoreState(etcd));
  await etcd.write(ChangeSettings, { splitBytes: FILLERS.splitBytes });
  await eventually('the collection to split', isApart);
  await etcd.write(ChangeSettings, { splitBytes });
}
