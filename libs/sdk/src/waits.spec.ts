import type { Collection } from './api/collections';
import type { CallOptions } from './api/options';
import type { Client } from './client';
import { collect } from './testing/memory-client';
import { MemoryCollections } from './testing/memory-collections';

type Use = (synod: Client, things: Collection, options: CallOptions) => Promise<unknown>;

const CALLS: Record<string, Use> = {
  put: ({ kv }, _, options) => kv.put('k', '1', options),
  get: ({ kv }, _, options) => kv.get('k', options),
  increment: ({ kv }, _, options) => kv.increment('k', 1, options),
  list: ({ kv }, _, options) => collect(kv.entries('', options)),
  transaction: (synod, _, options) => synod.transaction(async (tx) => tx.put('k', (await tx.get('a')) ?? ''), options),
  'locking read': (synod, _, options) => synod.transaction((tx) => tx.get('a', { lock: true }), options),
  snapshot: (synod, _, options) => synod.snapshot((snapshot) => snapshot.get('a'), options),
  execute: (synod, _, options) => synod.execute({ then: [{ get: 'a' }, { put: 'k', value: '1' }] }, options),
  'put of a record': (_, things, options) => things.put({ id: 2, n: 1 }, options),
  'update of a record': (_, things, options) => things.update({ id: 1 }, { n: 2 }, options),
  'increment of a record': (_, things, options) => things.increment({ id: 1 }, { n: 1 }, options),
  'record in a transaction': (synod, things, options) =>
    synod.transaction((tx) => things.in(tx).get({ id: 1 }), options),
  'query in a transaction': (synod, things, options) =>
    synod.transaction((tx) => things.in(tx).find({ n: 1 }).count(), options),
  'query in a snapshot': (synod, things, options) =>
    synod.snapshot((at) => things.in(at).find({ n: 1 }).count(), options),
  'new collection': (synod, _, options) => synod.collection('others', { key: ['id'] }, options),
  enqueue: (synod, _, options) => synod.queues.enqueue('mail', 'hello', options),
  'enqueue in a transaction': (synod, _, options) =>
    synod.transaction(async (tx) => tx.enqueue('mail', 'hello'), options),
};

const OPTIONS = { timeoutMs: 300 };

async function withRecord(): Promise<{ client: MemoryCollections; things: Collection }> {
  const client = new MemoryCollections();
  return { client, things: await client.time.until(client.things({ indexes: { byN: ['n'] } }, [{ id: 1, n: 1 }])) };
}

describe('a call that runs out of time', () => {
  it.each(Object.entries(CALLS))('names the shard for which it waited: %s', async (_name, use) => {
    const { client, things } = await withRecord();
    client.beginOutage();
    const { end } = await client.endOf(use(client.synod, things, OPTIONS));
    expect(end).toMatchObject({
      kind: 'unavailable',
      message: expect.stringMatching(/^shard \d did not answer in /) as string,
    });
  });

  it.each(['put', 'increment', 'list', 'transaction', 'enqueue'])(
    'names the timestamp for which it waited: %s',
    async (name) => {
      const { client, things } = await withRecord();
      const newcomer = client.connect();
      client.cluster.oracleLeader = 'nobody:1';
      const { end } = await client.endOf((CALLS[name] as Use)(newcomer, things, OPTIONS));
      expect(end).toMatchObject({ kind: 'unavailable', message: expect.stringContaining('for a timestamp') as string });
    },
  );

  it('names the cause that holds up the batch ahead of it', async () => {
    const { client } = await withRecord();
    client.losesAnswers = true;
    const ahead = client.synod.kv.put('k', '1', { timeoutMs: 9_000 });
    ahead.catch(() => undefined);
    await client.time.advance(1_000);
    const { end } = await client.endOf(client.synod.kv.put('k', '2', { timeoutMs: 3_000 }));
    expect(end).toMatchObject({ kind: 'unavailable', message: expect.stringContaining('fell silent') as string });
  });

  it('names the function of a transaction if that function hangs', async () => {
    const { client } = await withRecord();
    const { end } = await client.endOf(client.synod.snapshot(() => client.sleep(1_000), OPTIONS));
    expect(end).toMatchObject({
      kind: 'unavailable',
      message: expect.stringContaining("the transaction's function") as string,
    });
  });
});
