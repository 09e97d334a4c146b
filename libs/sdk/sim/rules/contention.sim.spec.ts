import { placeOfKey } from '@synod/messages';
import { orderSplit } from '@synod/metadata';
import { Layout, RECORDS } from '@synod/records';
import { type Collection, ref, type ReferenceOptions } from '@synod/sdk';
import { onCluster, type TestProcess } from '@synod/simulator';

interface Shop {
  readonly customers: Collection;
  readonly orders: Collection;
}

const LAYOUTS = ['whole', 'split'];
const FAR = { roundTripUs: 2_000 };
const ITEMS = {
  key: ['orderId', 'id'],
  references: { order: ref('orders', { id: 'orderId' }, { onDelete: 'cascade' }) },
};
const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

/** Declares customer 1 and its orders. In the layout `split`, the records and the indexes of both lie on four shards. */
async function declare(
  { synod, asOperator, sleep }: TestProcess,
  layout: string,
  onDelete: ReferenceOptions['onDelete'] = 'cascade',
): Promise<void> {
  const customers = await synod.collection('customers', { key: ['id'] });
  const references = { customer: ref(customers, { id: 'customerId' }, { onDelete }) };
  await synod.collection('orders', { key: ['id'], references });
  await customers.insert({ id: 1, visits: 0 });
  const { routing } = synod.store;
  const cuts = [
    new Layout('customers').keyAt(RECORDS),
    new Layout('orders').prefix,
    new Layout('orders').keyAt(RECORDS),
  ];
  for (const cut of layout === 'split' ? cuts : []) {
    const child = await orderSplit(asOperator(), routing.shardOf(cut), placeOfKey(cut));
    while (routing.map.spanOf(child.shard) === undefined) await sleep(10);
  }
  await sleep(1_000);
}

async function shopOf(client: TestProcess['synod']): Promise<Shop> {
  return { customers: await client.collection('customers'), orders: await client.collection('orders') };
}

/** Repeats a call in some loops. The result ends them, and returns the number of calls. */
function repeat(loops: number, call: (number: number) => Promise<unknown>): () => Promise<number> {
  let [count, isOver] = [0, false];
  const loop = async (): Promise<void> => {
    for (;;) {
      await call(count++);
      if (isOver) return;
    }
  };
  const running = Promise.all(range(loops).map(loop));
  return () => {
    isOver = true;
    return running.then(() => count);
  };
}

describe.each(LAYOUTS)('in collections that are %s', (layout) => {
  it(
    'transactions that insert children of one parent run once, and so do those that update the parent',
    onCluster(async (process) => {
      const { synod, other, sleep } = process;
      await declare(process, layout);
      const [{ orders }, { customers }] = [await shopOf(synod), await shopOf(other)];
      const attempts = new Set<number>();
      const count = (client: TestProcess['synod']): void => {
        const { transactions } = client.store;
        const run = transactions.run.bind(transactions);
        transactions.run = async (...args) => {
          const committed = await run(...args);
          attempts.add(committed.attempts);
          return committed;
        };
      };
      [synod, other].forEach(count);
      const inserts = repeat(8, (id) => synod.transaction((tx) => orders.in(tx).insert({ id, customerId: 1 })));
      const updates = repeat(1, (visits) => other.transaction((tx) => customers.in(tx).update({ id: 1 }, { visits })));
      await sleep(300);
      const [inserted, updated] = await Promise.all([inserts(), updates()]);
      expect([...attempts]).toEqual([1]);
      expect(updated).toBeGreaterThan(5);
      expect(await orders.find({}).count()).toBe(inserted);
    }, FAR),
  );

  it(
    'single inserts of children of one parent need no second try, and neither do updates of the parent',
    onCluster(async (process) => {
      const { synod, other, sleep } = process;
      await declare(process, layout);
      const [own, others] = [await shopOf(synod), await shopOf(other)];
      // A plan that fails runs again as a transaction.
      const retries = [synod, other].map(({ store }) => jest.spyOn(store.transactions, 'run'));
      const loops = [
        repeat(4, (id) => own.orders.insert({ id, customerId: 1 })),
        repeat(4, (id) => others.orders.insert({ id: -1 - id, customerId: 1 })),
        repeat(1, (visits) => others.customers.update({ id: 1 }, { visits })),
      ];
      await sleep(300);
      expect(Math.min(...(await Promise.all(loops.map((end) => end()))))).toBeGreaterThan(5);
      for (const retry of retries) expect(retry).not.toHaveBeenCalled();
    }, FAR),
  );

  describe.each(['cascade', 'setNull'] as const)('a deletion with %s', (onDelete) => {
    it.each(['single inserts', 'transactions'])('is not starved by %s of children', (way) =>
      onCluster(async (process) => {
        const { synod, other, sleep } = process;
        await declare(process, layout, onDelete);
        const [{ customers }, { orders }] = [await shopOf(synod), await shopOf(other)];
        const insert = (order: { id: number; customerId: number }): Promise<unknown> =>
          way === 'transactions' ? other.transaction((tx) => orders.in(tx).insert(order)) : orders.insert(order);
        const refusals = new Set<unknown>();
        const inserts = repeat(4, (id) =>
          insert({ id, customerId: 1 }).catch(({ details }: { details: { reason?: string } }) =>
            refusals.add(details.reason),
          ),
        );
        await sleep(50);
        let runs = 0;
        const deleting = synod.transaction(
          (tx) => {
            runs++;
            return customers.in(tx).delete({ id: 1 });
          },
          { attemptsMax: 8 },
        );
        await Promise.allSettled([deleting]);
        await sleep(50);
        await inserts();
        expect(await deleting).toBe(true);
        expect(runs).toBeLessThanOrEqual(4);
        expect([...refusals]).toEqual(['parent-missing']);
        expect(await orders.find({ customerId: 1 }, { scan: true }).count()).toBe(0);
      }, FAR)(),
    );
  });

  it(
    'a cascade is not starved by updates of its children and inserts of their children',
    onCluster(async (process) => {
      const { synod, other, sleep } = process;
      await declare(process, layout);
      const [{ customers }, { orders }] = [await shopOf(synod), await shopOf(other)];
      const items = await other.collection('items', ITEMS);
      await orders.insertMany(range(100).map((id) => ({ id, customerId: 1 })));
      const loops = [
        repeat(2, (id) => Promise.allSettled([items.insert({ id, orderId: (7 * id) % 100 })])),
        repeat(2, (id) => Promise.allSettled([orders.update({ id: (13 * id) % 100 }, { seen: id })])),
      ];
      await sleep(50);
      const deleting = synod.transaction((tx) => customers.in(tx).delete({ id: 1 }), { attemptsMax: 8 });
      await Promise.allSettled([deleting]);
      await Promise.all(loops.map((end) => end()));
      expect([await deleting, await items.find({}).count()]).toEqual([true, 0]);
    }, FAR),
  );

  it(
    'a cascade with more ranges than a commit holds is not starved by inserts between them',
    onCluster(async (process) => {
      const { synod, other, sleep } = process;
      await declare(process, layout);
      const [{ customers }, { orders }] = [await shopOf(synod), await shopOf(other)];
      const items = await other.collection('items', ITEMS);
      await customers.insert({ id: 2 });
      await orders.insertMany(range(240).map((id) => ({ id, customerId: 1 + (id % 2) })));
      const inserts = repeat(4, (id) => items.insert({ id, orderId: (14 * id + 1) % 240 }));
      await sleep(50);
      const deleting = synod.transaction((tx) => customers.in(tx).delete({ id: 1 }), { attemptsMax: 8 });
      await Promise.allSettled([deleting]);
      const inserted = await inserts();
      expect([await deleting, await items.find({}).count()]).toEqual([true, inserted]);
    }, FAR),
  );

  it(
    'a watch and a live query see a cascade as one commit',
    onCluster(async (process) => {
      const { synod, other, sleep } = process;
      await declare(process, layout);
      const [{ customers }, seen] = [await shopOf(synod), await shopOf(other)];
      const items = await synod.collection('items', ITEMS);
      await seen.orders.insertMany(range(30).map((id) => ({ id, customerId: 1 })));
      await items.insertMany(range(60).map((id) => ({ id, orderId: id % 30 })));
      const [counts, pages, versions, sizes]: [number[], number[], bigint[], number[]] = [[], [], [], []];
      const watches = [seen.customers, seen.orders, await other.collection('items')].map((each) => each.watch());
      void Promise.allSettled([
        follow(seen.orders.find({}).liveCount(), (count) => counts.push(count)),
        follow(items.find({}).live({ limit: 50 }), ({ records }) => pages.push(records.length)),
        ...watches.map((watch) =>
          follow(watch, ({ changes }) => {
            if (changes.length > 0) sizes.push(changes.length);
            versions.push(...changes.map(({ version }) => version));
          }),
        ),
      ]);
      await sleep(1_000);
      await customers.delete({ id: 1 });
      await sleep(2_000);
      expect({ counts, pages }).toEqual({ counts: [30, 0], pages: [50, 0] });
      expect(sizes.toSorted((a, b) => a - b)).toEqual([1, 30, 60]);
      expect(new Set(versions).size).toBe(1);
    }, FAR),
  );
});

it(
  'on one shard, an insert with a reference sends the same requests as one without',
  onCluster(async (process) => {
    const { synod, requests } = process;
    await declare(process, 'whole');
    await synod.collection('plain', { key: ['id'] });
    const requestsOf = async (name: string): Promise<string[]> => {
      const collection = await synod.collection(name);
      requests.length = 0;
      await collection.insert({ id: 1, customerId: 1 });
      await collection.insertMany([2, 3].map((id) => ({ id, customerId: 1 })));
      return [...requests];
    };
    expect([await requestsOf('orders'), await requestsOf('plain')]).toEqual([
      ['mutate', 'mutate'],
      ['mutate', 'mutate'],
    ]);
  }),
);

async function follow<T>(values: AsyncIterable<T>, handle: (value: T) => unknown): Promise<void> {
  for await (const value of values) handle(value);
}
