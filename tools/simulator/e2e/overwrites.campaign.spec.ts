import { randomBytes, randomInt } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '@synod/harness';
import type { Mutation } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { type Client, openClient } from '@synod/sdk';
import { ProcessCluster } from './process-cluster';

const OVERWRITES = Number(process.env.SYNOD_OVERWRITES ?? 10_000_000);
const KEYS = Number(process.env.SYNOD_OVERWRITE_KEYS ?? 2_000_000);
const VALUE_BYTES = Number(process.env.SYNOD_OVERWRITE_BYTES ?? 100);
/** Prefix of all keys. A prefix with a hash tag puts the whole load on one shard. */
const PREFIX = process.env.SYNOD_OVERWRITE_PREFIX ?? 'key/';
/** Maximum size of the write-ahead log, whatever the amount of data: two active segments of 16 MiB, and two more that await removal. */
const LOG_BYTES_MAX = 64 << 20;
const WRITERS = 10;
/** Number of later batches that may begin while one is unfinished. A full node refuses at random, so one batch could lose for ever. */
const OVERTAKING_MAX = 2 * WRITERS;
const BATCH_PUTS = 1_000;
const PATIENT = { timeoutUs: 60_000_000 };
const SAMPLE_MS = 100;
const LIMIT_MS = 3_600_000;
/** Source of incompressible values. */
const NOISE = randomBytes(64 << 20);

const keyOf = (number: number): Buffer => Buffer.from(`${PREFIX}${number}`);

function valueOf(put: number): Buffer {
  const start = (put * VALUE_BYTES) % (NOISE.length - VALUE_BYTES);
  return NOISE.subarray(start, start + VALUE_BYTES);
}

it(
  `${OVERWRITES} overwrites with a retention of one second never grow the store beyond twice its keys and values`,
  () =>
    withShortRetention(async (client, cluster) => {
      await client.store.routing.ready();
      const load = new Load(client);
      const peak = { tables: 0, wal: 0 };
      const sampler = setInterval(() => {
        for (const part of ['tables', 'wal'] as const) peak[part] = Math.max(peak[part], bytesOf(cluster, part));
      }, SAMPLE_MS);
      await load.write().finally(() => clearInterval(sampler));
      const { current, liveBytes } = await load.read();
      process.stdout.write(`${JSON.stringify({ liveBytes, peak, finalBytes: bytesOf(cluster, 'tables') })}\n`);
      expect(current).toBe(KEYS);
      expect(peak.tables).toBeLessThanOrEqual(2 * liveBytes);
      expect(peak.wal).toBeLessThanOrEqual(LOG_BYTES_MAX);
    }),
  LIMIT_MS,
);

it('a slow transaction and a slow scan outlive the retention time, and a released snapshot expires', () =>
  withShortRetention(async (client) => {
    const write = (value: string) => Promise.all(['a', 'b'].map((key) => client.kv.put(key, value)));
    const outlastLease = () => sleep(7_000);
    await write('old');
    const seen: string[] = [];
    // With pages of one row, the second row is read after the pause.
    for await (const { rows } of client.store.pages(rangeOf({}), { limit: 1 })) {
      if (seen.push(...rows.map(({ value }) => value.toString())) === 1) await write('new').then(outlastLease);
    }
    expect(seen).toEqual(['old', 'old']);
    const readTs = await client.transaction(async (transaction) => {
      await write('newer').then(outlastLease);
      transaction.put('c', 'slow');
      return transaction.timestamp;
    });
    const failure = await eventually('an expired snapshot', () =>
      client
        .snapshot((snapshot) => snapshot.entries().toArray(), { at: readTs })
        .then(
          () => undefined,
          (error: unknown) => error,
        ),
    );
    expect(failure).toMatchObject({ kind: 'expired' });
  }));

async function withShortRetention(test: (client: Client, cluster: ProcessCluster) => Promise<void>): Promise<void> {
  // The size of a replica does not depend on the other replicas.
  const cluster = await ProcessCluster.plan({ consensus: 1, 'storage-shard': 1, 'txn-coordinator': 1 });
  try {
    await cluster.heal();
    await cluster.setRetention(1_000);
    const client = await openClient({ endpoints: cluster.endpoints });
    await test(client, cluster).finally(() => client.close());
    expect(cluster.crashes).toEqual([]);
  } finally {
    await cluster.remove();
  }
}

/**
 * Load generator that sends whole batches of puts directly to the shards.
 * Under Jest, creating a promise for each put would cost more than the storage node's own work.
 */
class Load {
  /** Indexes of the test keys, grouped by shard. Shards without keys are omitted. */
  private readonly shards: { readonly shard: number; readonly numbers: number[] }[];
  /** Sequence number of the latest put to each key. */
  private readonly lastPuts = new Uint32Array(KEYS);
  private puts = 0;

  constructor(private readonly client: Client) {
    const shards = Array.from({ length: client.store.routing.shardCount }, (_, shard) => ({
      shard,
      numbers: [] as number[],
    }));
    for (let number = 0; number < KEYS; number++)
      shards[client.store.routing.shardOf(keyOf(number))]?.numbers.push(number);
    this.shards = shards.filter(({ numbers }) => numbers.length > 0);
  }

  /** Inserts all keys, then overwrites random keys. The shards take turns, and each shard has at most one batch in flight. */
  async write(): Promise<void> {
    const session = await this.client.store.timestamps.next();
    const turns = this.shards.map((each) => ({ ...each, sequence: 0 }));
    const latest: Promise<unknown>[] = [];
    let count = 0;
    const writer = async (): Promise<void> => {
      for (let turn = turns.shift(); turn !== undefined && this.puts < KEYS + OVERWRITES; turn = turns.shift()) {
        const { shard, numbers } = turn;
        const mutations = this.batchOf(numbers, turn.sequence * BATCH_PUTS);
        const request = { kind: 'mutate', shard, session, sequence: ++turn.sequence, mutations, wait: true } as const;
        const slot = count++ % (OVERTAKING_MAX + 1);
        latest[slot] = Promise.resolve(latest[slot]).then(() => this.client.store.router.send(request, PATIENT));
        await latest[slot];
        turns.push(turn);
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, writer));
  }

  /** Reads all keys. Returns how many of them hold the value of their latest put, and the total size of those keys and values. */
  async read(): Promise<{ current: number; liveBytes: number }> {
    const found = { current: 0, liveBytes: 0 };
    for (const { shard, numbers } of this.shards) {
      for (let start = 0; start < numbers.length;) {
        const part = numbers.slice(start, start + BATCH_PUTS);
        const answer = await this.client.store.router.send(
          { kind: 'get', shard, keys: part.map(keyOf), wait: true },
          PATIENT,
        );
        // A shard answers only the first keys if its slice of time ends.
        start += answer.values.length;
        answer.values.forEach((got, index) => {
          const number = part[index] as number;
          if (got === 'locked' || got.value?.equals(valueOf(this.lastPuts[number] as number)) !== true) return;
          found.current++;
          found.liveBytes += `${PREFIX}${number}`.length + VALUE_BYTES;
        });
      }
    }
    return found;
  }

  /** Returns a batch of puts for the keys in `numbers`, beginning at index `start`. After the end of the list, picks random keys from it. */
  private batchOf(numbers: readonly number[], start: number): Mutation[] {
    return Array.from({ length: BATCH_PUTS }, (_, index) => {
      const number = (numbers[start + index] ?? numbers[randomInt(numbers.length)]) as number;
      this.lastPuts[number] = this.puts;
      return { kind: 'put', key: keyOf(number), value: valueOf(this.puts++) };
    });
  }
}

/** Returns the size of all files in a part of the storage node's data folder. */
function bytesOf(cluster: ProcessCluster, part: string): number {
  return cluster
    .all('storage-shard')
    .flatMap(({ dataDir }) => readdirSync(path.join(dataDir, part)).map((name) => path.join(dataDir, part, name)))
    .reduce((sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0), 0);
}
