import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type SynodClient } from '@synod/client';
import { eventually } from '@synod/harness';
import { ProcessCluster } from './process-cluster';

const OVERWRITES = Number(process.env.SYNOD_OVERWRITES ?? 10_000_000);
const KEYS = Number(process.env.SYNOD_OVERWRITE_KEYS ?? 500_000);
const VALUE_BYTES = Number(process.env.SYNOD_OVERWRITE_BYTES ?? 100);
/** Prefix of all keys. A prefix with a hash tag puts the whole load on one shard. */
const PREFIX = process.env.SYNOD_OVERWRITE_PREFIX ?? 'key/';
/** Disk space for the two journal files that LevelDB may keep during writes. It does not depend on the store's size. */
const JOURNALS_BYTES = 2 * (64 << 20);
const WRITERS = 2_000;
const LIMIT_MS = 3_600_000;

const keyOf = (index: number): string => `${PREFIX}${index % KEYS}`;
const valueOf = (index: number): string => String(index).padEnd(VALUE_BYTES);

it(
  `${OVERWRITES} overwrites with a retention of one second leave the store below twice its size`,
  () =>
    withShortRetention(async (client, cluster) => {
      await putAll(client, 0, KEYS);
      const liveBytes = storeBytes(cluster);
      let peakBytes = liveBytes;
      const sampler = setInterval(() => (peakBytes = Math.max(peakBytes, storeBytes(cluster))), 500);
      await putAll(client, KEYS, KEYS + OVERWRITES).finally(() => clearInterval(sampler));
      await eventually('a store below twice its size', () => storeBytes(cluster) <= 2 * liveBytes || undefined);
      process.stdout.write(`${JSON.stringify({ liveBytes, peakBytes, finalBytes: storeBytes(cluster) })}\n`);
      expect(peakBytes).toBeLessThan(2 * liveBytes + JOURNALS_BYTES);
      let current = 0;
      for await (const { value } of client.kv.rows()) if (Number(value.toString()) >= OVERWRITES) current++;
      expect(current).toBe(KEYS);
    }),
  LIMIT_MS,
);

it('a slow transaction and a slow scan outlive the retention time, and a released snapshot expires', () =>
  withShortRetention(async (client) => {
    const write = (value: string) => Promise.all(['a', 'b'].map((key) => client.kv.put(key, value)));
    const outlastLease = () => sleep(7_000);
    await write('old');
    const seen: string[] = [];
    for await (const { value } of client.kv.rows({ pageRows: 1 })) {
      if (seen.push(value.toString()) === 1) await write('new').then(outlastLease);
    }
    expect(seen).toEqual(['old', 'old']);
    const readTs = await client.transaction(async (transaction) => {
      await write('newer').then(outlastLease);
      transaction.put('c', 'slow');
      return transaction.readTs;
    });
    const failure = await eventually('an expired snapshot', () =>
      client.kv.scan({ readTs }).then(
        () => undefined,
        (error: unknown) => error,
      ),
    );
    expect(failure).toMatchObject({ kind: 'expired' });
  }));

async function withShortRetention(
  test: (client: SynodClient, cluster: ProcessCluster) => Promise<void>,
): Promise<void> {
  const cluster = await ProcessCluster.plan();
  try {
    await cluster.heal();
    await cluster.setRetention(1_000);
    const client = await connect({ endpoints: cluster.endpoints });
    await test(client, cluster).finally(() => client.close());
    expect(cluster.crashes).toEqual([]);
  } finally {
    await cluster.remove();
  }
}

/** Runs the puts numbered from `start` to `end - 1`. Each key has one writer, so puts to the same key stay in order. */
async function putAll({ kv }: SynodClient, start: number, end: number): Promise<void> {
  const writer = async (offset: number): Promise<void> => {
    for (let index = start + offset; index < end; index += WRITERS) await kv.put(keyOf(index), valueOf(index));
  };
  await Promise.all(Array.from({ length: WRITERS }, (_, offset) => writer(offset)));
}

/** Returns the size of the largest LevelDB folder. */
function storeBytes(cluster: ProcessCluster): number {
  const sizeOf = (folder: string): number =>
    readdirSync(folder).reduce(
      (sum, name) => sum + (statSync(path.join(folder, name), { throwIfNoEntry: false })?.size ?? 0),
      0,
    );
  return Math.max(...cluster.all('storage-shard').map(({ dataDir }) => sizeOf(path.join(dataDir, 'level'))));
}
