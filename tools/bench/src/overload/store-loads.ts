import { storageProtocol, type StorageRequest } from '@synod/messages';
import { dialCluster, FailoverClient } from '@synod/routing';
import { type Client, openClient } from '@synod/sdk';
import { anyOf, below, CALL_MS, CONNECTIONS, type Load, times } from './load';

const CALL = { timeoutMs: CALL_MS };
const SMALL = 'v'.repeat(100);
const MEDIUM = Buffer.alloc(16 << 10);

/** Loads of a whole cluster, by the names of their rows. */
export const STORE_LOADS: Readonly<Record<string, Load>> = {
  'puts, 16 in a request': { inflight: 128, open: (endpoints) => barePuts(endpoints, 16, 100) },
  'large values, 128 KiB': { inflight: 16, open: (endpoints) => barePuts(endpoints, 1, 128 << 10) },
  'gets of one key, 64 in a request': {
    inflight: 64,
    open: async (endpoints) => {
      const { client, send } = await bareStreams(endpoints);
      const key = Buffer.from('popular');
      await client.kv.put(key, 'v'.repeat(1_000));
      const request = {
        kind: 'get',
        shard: client.store.routing.shardOf(key),
        keys: times(64, () => key),
        wait: false,
      } as const;
      return () => send(request);
    },
  },
  'SDK: puts of 16 KiB': throughSdk(64, ({ kv }) => kv.put(`key/${below(1_000)}`, MEDIUM, CALL)),
  'SDK: pages of 200 rows': throughSdk(16, ({ kv }) => kv.entries('row/', { limit: 200, ...CALL }).toArray(), fill),
  'SDK: transactions on one key': throughSdk(8, (client) =>
    client.transaction(async (tx) => tx.put('counter', String(Number((await tx.get('counter')) ?? 0) + 1)), CALL),
  ),
  'SDK: watches that read 200 changes': throughSdk(
    16,
    async ({ kv }, after) => {
      let count = 0;
      const signal = AbortSignal.timeout(CALL_MS);
      for await (const { changes } of kv.watch(`row/${below(10)}/`, { after, signal, ...CALL }))
        if ((count += changes.length) >= 200) return;
      signal.throwIfAborted();
    },
    fill,
  ),
  'SDK: locks, 16 names': throughSdk(32, ({ locks }) => locks.with(`lock-${below(16)}`, CALL, () => Promise.resolve())),
  'SDK: job submissions': throughSdk(
    4,
    ({ jobs }) => jobs.run('wordcount', { input: 'store:row/0/', output: `store:out/${below(2 ** 40)}/`, ...CALL }),
    fill,
  ),
};

function throughSdk<Prepared = undefined>(
  inflight: number,
  call: (client: Client, prepared: Prepared) => Promise<unknown>,
  prepare?: (client: Client) => Promise<Prepared>,
): Load {
  const open: Load['open'] = async (endpoints) => {
    const clients = await Promise.all(times(CONNECTIONS, () => openClient({ endpoints })));
    const prepared = (await prepare?.(anyOf(clients))) as Prepared;
    return () => call(anyOf(clients), prepared);
  };
  return { inflight, open };
}

/** Writes 200 rows under each of ten prefixes. Returns a timestamp from before. */
async function fill({ kv, store }: Client): Promise<bigint> {
  // The nodes record the changes of watched keys. Otherwise the first seconds would measure scans of the history.
  await Promise.all(times(10, (index) => kv.watch(`row/${index}/`).ready));
  const before = await store.timestamps.next();
  await Promise.all(times(2_000, (index) => kv.put(`row/${index % 10}/${index}`, SMALL)));
  return before;
}

/**
 * Opens streams without the SDK's queues and retries. The SDK holds back what a node cannot take, so one process of it could not flood a
 * node as a fleet of them does.
 */
async function bareStreams(
  endpoints: readonly string[],
): Promise<{ client: Client; send: (request: StorageRequest) => Promise<unknown> }> {
  const client = await openClient({ endpoints });
  const { router } = client.store;
  const links = await Promise.all(times(CONNECTIONS, () => dialCluster({ endpoints })));
  const streams = links.map(({ ports }) => new FailoverClient(ports, storageProtocol()));
  // These gets teach the router the leaders of all shards.
  await Promise.all(times(500, (index) => client.kv.get(`key/${index}`)));
  return {
    client,
    send: (request) => anyOf(streams).askAt(router.leaderOf(request.shard) ?? '', request, CALL_MS * 1_000),
  };
}

async function barePuts(
  endpoints: readonly string[],
  count: number,
  valueBytes: number,
): Promise<() => Promise<unknown>> {
  const { client, send } = await bareStreams(endpoints);
  const value = Buffer.alloc(valueBytes, 'v');
  const batches = times(1_000, (tag) => ({
    shard: client.store.routing.shardOf(Buffer.from(`{${tag}}`)),
    mutations: times(count, (index) => ({ kind: 'put', key: Buffer.from(`{${tag}}/${index}`), value }) as const),
  }));
  let unused = await client.store.timestamps.next(1 << 18);
  // A session carries one request at a time.
  const idle = times(client.store.routing.shardCount, (): bigint[] => []);
  let sequence = 0;
  return () => {
    const { shard, mutations } = anyOf(batches);
    const session = idle[shard]?.pop() ?? unused++;
    return send({ kind: 'mutate', shard, session, sequence: ++sequence, mutations, wait: false }).finally(() =>
      idle[shard]?.push(session),
    );
  };
}
