import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { asDropping, decodeDefinition, encodeDefinition, Layout } from '@synod/records';
import { QueueKeys } from '@synod/queues';
import { rangeOf } from '@synod/routing';
import { OLDEST_STORE_VERSION, STORE_VERSION } from '@synod/runtime';
import { type Client, dropNamespace } from '@synod/sdk';
import { dropRange } from '@synod/store-client';
import { onCluster, type TestProcess } from '@synod/simulator';

const THINGS = { key: ['id'], indexes: { byN: ['n'], byM: ['m'] } };
const LAYOUT = new Layout('things');
const upTo = (count: number): number[] => [...Array(count).keys()];

async function fill(synod: Client, count: number) {
  const things = await synod.collection('things', THINGS);
  await Promise.all(upTo(count).map((id) => things.put({ id, n: id % 3, m: 0 })));
  return things;
}

async function splitAt({ synod, asOperator, sleep }: TestProcess, id: number): Promise<void> {
  const { routing } = synod.store;
  const cut = LAYOUT.keyAt(LAYOUT.recordPlace(['id'], { id }));
  const child = await orderSplit(asOperator(), routing.shardOf(cut), placeOfKey(cut));
  while (routing.map.spanOf(child.shard) === undefined) await sleep(10);
}

async function storedKeys({ store }: Client, prefix: Buffer | string): Promise<string[]> {
  const pages = await Array.fromAsync(store.pages(rangeOf({ prefix }), { limit: 1_000 }));
  return pages.flatMap(({ rows }) => rows.map(({ key }) => key.toString('latin1')));
}

it(
  'the drops of an index and of a split collection send the same requests for 10 records and for 300',
  onCluster(async (process) => {
    const { other, requests } = process;
    await fill(other, 10);
    await splitAt(process, 5);
    await (await other.collection('things')).drop();
    const requestsFor = async (count: number): Promise<string[]> => {
      const things = await fill(other, count);
      requests.length = 0;
      await things.dropIndex('byN');
      const sent = requests.splice(0);
      expect(await storedKeys(other, LAYOUT.prefix)).toHaveLength(1 + 2 * count);
      requests.length = 0;
      await things.drop();
      sent.push(...requests);
      expect(await storedKeys(other, LAYOUT.prefix)).toEqual([]);
      return sent;
    };
    const few = await requestsFor(10);
    expect(few.filter((kind) => kind === 'drop-range')).toHaveLength(3);
    expect(await requestsFor(300)).toEqual(few);
  }),
);

it.each([OLDEST_STORE_VERSION, STORE_VERSION])(
  'at store version %d, a late copy of a drop spares the keys that were written since',
  (initialStoreVersion) =>
    onCluster(
      async ({ synod, requests }) => {
        const { store, kv } = synod;
        await Promise.all(['other', ...upTo(30).map((id) => `k/${id}`)].map((key) => kv.put(key, 'old')));
        const ts = await store.timestamps.next();
        await kv.put('k/1', 'new');
        await dropRange(store, rangeOf({ prefix: 'k/' }), ts);
        await kv.put('k/2', 'new');
        await dropRange(store, rangeOf({ prefix: 'k/' }), ts);
        expect(await storedKeys(synod, '')).toEqual(['k/1', 'k/2', 'other']);

        await (await fill(synod, 30)).drop();
        expect(await storedKeys(synod, LAYOUT.prefix)).toEqual([]);
        expect(requests.includes('drop-range')).toBe(initialStoreVersion === STORE_VERSION);
      },
      { initialStoreVersion },
    )(),
);

it(
  'the next call finishes a drop that has ended after its mark, also if an index is dropped meanwhile',
  onCluster(async ({ synod, other }) => {
    const things = await fill(synod, 10);
    await synod.store.transactions.run(async (tx) => {
      const stored = decodeDefinition('things', (await tx.get(LAYOUT.prefix)) as Buffer);
      tx.write({ key: LAYOUT.prefix, value: encodeDefinition(asDropping(stored)) });
    });
    const { router } = other.store;
    const send = router.send.bind(router);
    let meanwhile: Promise<unknown> | undefined;
    jest.spyOn(router, 'send').mockImplementation(async (request, options) => {
      if (request.kind === 'drop-range') await (meanwhile ??= things.dropIndex('byN').catch((error: unknown) => error));
      return send(request, options);
    });
    await (await other.collection('things')).drop();
    expect(await meanwhile).toMatchObject({ details: { reason: 'collection-dropping' } });
    expect(await storedKeys(synod, LAYOUT.prefix)).toEqual([]);
  }),
);

it(
  'a watch of a collection resumes in the middle of a drop, after the name was used again',
  onCluster(async (process) => {
    const { synod, other } = process;
    await fill(synod, 12);
    const things = await other.collection('things');
    const startTs = await other.store.timestamps.next();
    await things.drop();
    await (await synod.collection('things', THINGS)).put({ id: 3, n: 0, m: 0 });

    const seen: string[] = [];
    for (let after: string | bigint = startTs; seen.length < 4;) {
      // Each batch comes from a watch of its own, and the shard splits between the first two.
      for await (const { changes, cursor, partial } of things.watch({}, { after })) {
        seen.push(changes.map(({ type, key }) => `${type} ${String(key['id'])}`).join() + (partial ? ' …' : ''));
        after = cursor;
        break;
      }
      if (seen.length === 1) await splitAt(process, 7);
    }
    expect(seen).toEqual([
      'delete 0,delete 1,delete 2,delete 3,delete 4 …',
      'delete 5,delete 6,delete 7,delete 8,delete 9 …',
      'delete 10,delete 11',
      'put 3',
    ]);
  }),
);

it(
  'a live count reads again after a drop, and lists none of the dropped keys',
  onCluster(async ({ synod, requests, sleep }) => {
    const things = await fill(synod, 12);
    const counts = things.find({}, { index: 'byN' }).liveCount()[Symbol.asyncIterator]();
    expect((await counts.next()).value).toBe(12);
    requests.length = 0;
    const next = counts.next().catch((error: unknown) => error);
    await things.drop();
    expect(await next).toMatchObject({ kind: 'not-found' });
    await sleep(1_000);
    expect(requests).not.toContain('list');
  }),
);

it(
  'a dispatcher forgets the messages of a dropped queue, and offers the new ones',
  onCluster(async ({ synod, sleep }) => {
    const { queues, store } = synod;
    await Promise.all(upTo(2_500).map((id) => queues.enqueue('mail', `old ${id}`)));
    expect(await queues.counts('mail')).toMatchObject({ waiting: 2_500 });
    await dropRange(store, rangeOf({ prefix: new QueueKeys('mail').prefix }), await store.timestamps.next());
    await queues.enqueue('mail', 'new');
    expect(await queues.counts('mail')).toMatchObject({ waiting: 1 });
    const handled: unknown[] = [];
    const worker = queues.work('mail', ({ data }) => void handled.push(data));
    await sleep(5_000);
    await worker.close();
    expect(handled).toEqual(['new']);
  }),
);

it(
  'the drop of a namespace deletes a key that has passed the fence, and lists the dropped keys no more',
  onCluster(
    async ({ cluster }) => {
      const staging = cluster.clients[0]?.host?.connectTo?.('staging') as Client;
      await Promise.all(upTo(30).map((id) => staging.kv.put(`k/${id}`, 'old')));
      // No node learns of this fence.
      jest.spyOn(staging.etcd, 'write').mockResolvedValue({ wasFenced: false });
      const { router } = staging.store;
      const send = router.send.bind(router);
      const kinds: string[] = [];
      let late: Promise<unknown> | undefined;
      jest.spyOn(router, 'send').mockImplementation(async (request, options) => {
        if (request.kind === 'drop-range') await (late ??= staging.kv.put('late', ''));
        if (late !== undefined) kinds.push(request.kind);
        return send(request, options);
      });
      expect(await dropNamespace(staging, () => Promise.resolve())).toMatchObject({ hadKeys: true });
      expect(kinds).not.toContain('list');
      expect(await staging.kv.entries('').toArray()).toEqual([]);
    },
    { clients: 1 },
  ),
);
