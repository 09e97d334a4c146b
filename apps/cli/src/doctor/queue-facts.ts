import { QUEUE_BYTES_MAX } from '@synod/queues';
import type { Client } from '@synod/sdk';
import { findQueues, type FoundQueue } from '@synod/store-client';
import { DEADLINE_MS, type Examiner } from './examiner';
import type { Coordination, CountedQueue, NodeFacts, QueueFacts } from './facts';

/** Number of queues whose messages the doctor counts. Each count starts a dispatcher. */
export const COUNTED_QUEUES_MAX = 1_000;
const COUNTS_AT_ONCE = 16;

/** Reads the sizes of the queues. Returns undefined while a storage node is in trouble: the reads might delay that more urgent finding. */
export async function queueFactsOf(
  client: Client,
  coordination: Coordination,
  nodes: readonly NodeFacts[],
  examiner: Examiner,
): Promise<QueueFacts | undefined> {
  if (coordination.state !== 'available' || coordination.store.shards.length === 0) return undefined;
  const storage = nodes.filter(({ service }) => service === 'storage-shard');
  if (storage.some(({ down, outOfReach, notReady }) => (down ?? outOfReach ?? notReady) !== undefined))
    return undefined;
  const store = { nodeId: 'the store' };
  const found = await examiner.attempt(store, 'queues', () => queuesOf(client));
  if (found === undefined) return undefined;
  const names = found.flatMap(({ name, isBare }) => (isBare ? [] : name));
  const filled = await examiner.attempt(store, 'messages', () => filledOf(client, names.slice(0, COUNTED_QUEUES_MAX)));
  return { count: found.length, filled: filled ?? [] };
}

async function queuesOf({ stored: { kv } }: Client): Promise<FoundQueue[]> {
  const signal = AbortSignal.timeout(DEADLINE_MS);
  const found = await findQueues(async (start, end, limit) => {
    const page = await kv.entries({ start, end }, { limit, keysOnly: true, signal }).toArray();
    return page.map(({ keyBytes }) => keyBytes);
  });
  // A name that no call accepts can still lie in the store.
  return found.filter(({ name }) => Buffer.byteLength(name) <= QUEUE_BYTES_MAX);
}

async function filledOf({ queues }: Client, names: readonly string[]): Promise<CountedQueue[]> {
  const signal = AbortSignal.timeout(DEADLINE_MS);
  const count = async (name: string): Promise<CountedQueue> => {
    const { waiting, dead, lagMs } = await queues.counts(name, { signal });
    const settings = dead > 0 ? await queues.settings(name, { signal }) : undefined;
    return { name, waiting, dead, lagMs, deadLetterTtlMs: settings?.deadLetterTtlMs };
  };
  const counted: CountedQueue[] = [];
  for (let at = 0; at < names.length; at += COUNTS_AT_ONCE)
    counted.push(...(await Promise.all(names.slice(at, at + COUNTS_AT_ONCE).map(count))));
  return counted.filter(({ waiting, dead }) => waiting + dead > 0);
}
