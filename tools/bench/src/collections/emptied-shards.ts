import { serviceDefinition } from '@synod/messages';
import { Layout } from '@synod/records';
import { type Client, type Collection, openClient } from '@synod/sdk';
import { Comparison } from '../store/comparison';
import { fill } from '../store/keys';
import { startSynod } from '../store/synod-cluster';

const SPLIT_BYTES = 8_000;
const WARM_UP_CALLS = 3_000;
const TEXT = 'x'.repeat(150);
/** Number of records that exceed the split size. */
const RECORDS_PER_SHARD = 40;

/** Compares queries of a log whose first shards are emptied with those of a log on one shard. */
export async function emptiedShardRows(say: (text: string) => void, count: number): Promise<string> {
  if (!Number.isInteger(count) || count < 1)
    throw new Error('npm run bench -- elastic emptied [SHARDS], with a whole number above 0');
  const cluster = await startSynod(say);
  const client = await openClient({ endpoints: cluster.endpoints });
  try {
    const log = await client.collection('log', { key: ['id'] });
    const total = (count + 1) * RECORDS_PER_SHARD;
    await fill(total, (id) => log.insert({ id, text: TEXT }), 64);
    const firstId = await split(client, count);
    await fill(firstId, (id) => log.delete({ id }), 64);
    // The first page lies on one shard, wherever the next cut has fallen.
    await fill(RECORDS_PER_SHARD, (at) => log.insert({ id: firstId + 1 / (at + 2), text: TEXT }), 64);
    const fresh = await client.collection('fresh', { key: ['id'] });
    await fill(RECORDS_PER_SHARD, (at) => fresh.insert({ id: firstId + at, text: TEXT }), 64);
    const rows: Record<string, (records: Collection) => Promise<Record<string, unknown> | undefined>> = {
      first: (records) => records.find({}).first(),
      'page of 20': async (records) => (await records.find({}).page({ limit: 20 })).records[0],
    };
    const comparison = new Comparison(say, /./, { rounds: 3, seconds: 1.5 });
    for (const [row, query] of Object.entries(rows)) {
      const sides = Object.entries({ 'none emptied': fresh, [`${count} emptied`]: log }).map(([name, records]) => ({
        name,
        system: cluster,
        operation: async (): Promise<void> => {
          if ((await query(records))?.['id'] !== firstId) throw new Error('a query has missed the first record');
        },
      }));
      for (const { operation } of sides) await fill(WARM_UP_CALLS, operation, 16);
      await comparison.run(`${row}, 16 in flight`, 16, sides);
      await comparison.run(`${row}, alone`, 1, sides);
    }
    return comparison.toString();
  } finally {
    await client.close();
    await cluster.remove();
  }
}

/** Lets the log split, and returns the id of the first record after `count` shards. */
async function split({ etcd, store: { routing } }: Client, count: number): Promise<number> {
  const { ChangeSettings } = serviceDefinition('synod.consensus.v1.StoreAdmin');
  await etcd.write(ChangeSettings, { splitBytes: SPLIT_BYTES });
  await routing.store.waitFor(() => routing.map.descriptors[count]);
  await etcd.write(ChangeSettings, { splitBytes: 2 ** 30 });
  await routing.store.waitFor(() => routing.map.descriptors.every(({ pending }) => pending !== true) || undefined);
  const [{ map }, layout] = [routing, new Layout('log')];
  const shard = map.heirsOf(map.hashedCount)[count];
  for (let id = 0; ; id++) if (map.shardOf(layout.keyAt(layout.recordPlace(['id'], { id }))) === shard) return id;
}
