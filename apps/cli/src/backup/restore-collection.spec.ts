import { type Progress, restoreBackup, restoreCollection, saveBackup } from '@synod/backup';
import { MemoryFolder } from '@synod/backup/testing';
import { Namespace, ORDERED_PREFIX, type Row } from '@synod/messages';
import { encodeDefinition, Layout } from '@synod/records';
import { rangeOf } from '@synod/routing';
import { type Client, type Collection, gte, ref } from '@synod/sdk';
import { inMemory } from '@synod/sdk/testing';
import { restoreWithRules } from './restore-collection';

const key = ['id'];
const RULES = {
  version: 3,
  shape: { type: 'object', required: key },
  checks: { positive: { id: gte(0) } },
  references: {
    customer: ref('customers', { id: 'customer' }, { onDelete: 'cascade' }),
    first: ref('orders', { id: 'first' }),
  },
};

interface Shop {
  readonly customers: Collection;
  readonly orders: Collection;
  /** Restores from a backup of the first state, and returns the report. */
  readonly restore: (from: string, to: string, options?: { withoutReferences: true }) => Promise<string>;
}

async function aShop(synod: Client): Promise<Shop> {
  const { store } = synod;
  const customers: Collection = await synod.collection('customers', { key });
  const orders: Collection = await synod.collection('orders', { key, ...RULES });
  for (const id of [1, 2]) await customers.put({ id });
  for (const order of [{ id: 9 }, { id: 1, customer: 1, first: 9 }, { id: 2, customer: 2 }, { id: 3, customer: 2 }])
    await orders.put(order);
  const timestamp = await store.timestamps.next();
  const saved: Row[] = [];
  for await (const page of store.pages(rangeOf({ prefix: ORDERED_PREFIX }), { limit: 1_000 })) saved.push(...page.rows);
  const open = async (only: (key: Buffer) => boolean) => ({
    timestamp,
    async *pages() {
      yield { rows: saved.filter((row) => only(row.key)), fraction: 0 };
    },
  });
  const restore: Shop['restore'] = async (from, to, options) => {
    const names = { from: new Layout(from), to: new Layout(to) };
    const lines: string[] = [];
    await restoreWithRules(
      synod,
      { ...names, ...options },
      (accept) => restoreCollection(store, { ...names, open, accept }),
      (line) => lines.push(line),
    );
    return lines.join('\n');
  };
  return { customers, orders, restore };
}

it(
  'a dropped collection comes back with all its rules, and its parents know of it',
  inMemory(async ({ synod }) => {
    const { customers, orders, restore } = await aShop(synod);
    const before = await synod.collections();
    await orders.drop();
    await restore('orders', 'orders');
    expect(await synod.collections()).toEqual(before);
    await customers.delete({ id: 2 });
    await expect(orders.delete({ id: 9 })).rejects.toMatchObject({ details: { reason: 'record-referenced' } });
    expect(await orders.check()).toMatchObject({ records: 2, problems: [] });
  }),
);

it(
  'a restore that would bring back orphans writes nothing, unless it leaves out the references',
  inMemory(async ({ synod }) => {
    const { customers, restore } = await aShop(synod);
    await customers.delete({ id: 2 });
    await expect(restore('orders', 'copy')).rejects.toThrow(
      /2 saved records would lack a parent: \{"id":2\} \(customer to customers\), \{"id":3\}.*--without-references/,
    );
    expect(await synod.collections()).toHaveLength(2);
    await restore('orders', 'copy', { withoutReferences: true });
    const copy = await synod.collection('copy');
    const info = await copy.describe();
    expect(info).toMatchObject({ version: 3, shape: RULES.shape, checks: [{ name: 'positive', state: 'ready' }] });
    expect([info.references, info.referrers, await copy.check()]).toEqual([
      undefined,
      undefined,
      { records: 4, entries: 0, problems: [] },
    ]);
  }),
);

it(
  'a copy refers to itself where the original did, and nothing refers to the copy of a parent',
  inMemory(async ({ synod }) => {
    const { orders, restore } = await aShop(synod);
    await orders.delete({ id: 1 });
    await orders.delete({ id: 9 });
    await restore('orders', 'copy');
    expect(await (await synod.collection('copy')).describe()).toMatchObject({
      references: [{ collection: 'customers' }, { collection: 'copy' }],
      referrers: ['copy'],
    });
    expect(await restore('customers', 'former')).toContain('The references of orders to customers');
    await (await synod.collection('former')).delete({ id: 2 });
    expect(await orders.find({}).count()).toBe(2);
  }),
);

it(
  'a restore is refused while the collection of the parents is missing',
  inMemory(async ({ synod }) => {
    const { customers, orders, restore } = await aShop(synod);
    await orders.drop();
    await customers.drop();
    await expect(restore('orders', 'orders')).rejects.toThrow(
      /names customers, which does not exist.*--without-references/,
    );
    await expect(restore('orders', 'customers')).rejects.toThrow('choose another name');
    expect(await synod.collections()).toEqual([]);
  }),
);

it('a whole backup keeps references, also in a circle', async () => {
  const folder = new MemoryFolder();
  let before: unknown;
  await inMemory(async ({ synod }) => {
    await aShop(synod);
    const customers = await synod.collection('customers', { key, references: { last: ref('orders', { id: 'last' }) } });
    await customers.put({ id: 2, last: 1 });
    before = await synod.collections();
    await saveBackup(synod.store, folder);
  })();
  await inMemory(async ({ synod }) => {
    await restoreBackup(synod.store, folder);
    expect(await synod.collections()).toEqual(before);
    const [customers, orders] = [await synod.collection('customers'), await synod.collection('orders')];
    await expect(customers.delete({ id: 1 })).rejects.toMatchObject({ details: { rule: 'last' } });
    await expect(orders.put({ id: 4, customer: 3 })).rejects.toMatchObject({ details: { rule: 'customer' } });
    await customers.delete({ id: 2 });
    expect(await orders.check()).toMatchObject({ records: 2, problems: [] });
  })();
});

const sourceOf = (rows: Omit<Row, 'version'>[]) => async () => ({
  timestamp: 1n,
  async *pages() {
    yield { rows, fraction: 0, endFraction: 1 };
  },
});
const definitionRow = ({ prefix }: Layout) => ({
  key: prefix,
  value: encodeDefinition({ key, indexes: [], nextId: 1 }),
  deadline: undefined,
});

it.each([
  ['ten', 'no collection "p2" in the namespace ten at that moment; it has "p".'],
  [undefined, 'no collection "p2" at that moment; it has "plain".'],
])('the error for a missing collection lists only those of the namespace %s', (name, message) =>
  inMemory(async ({ synod }) => {
    const saved = [new Layout('plain'), Layout.in(Namespace.of('ten'), 'p'), Layout.in(Namespace.of('imp'), 'cats')];
    const from = Layout.in(Namespace.of(name), 'p2');
    const open = sourceOf(saved.map(definitionRow));
    await expect(restoreCollection(synod.store, { from, to: from, open })).rejects.toThrow(message);
  })(),
);

it(
  'the progress of a restore advances within a page',
  inMemory(async ({ synod }) => {
    const from = new Layout('things');
    const records = Array.from({ length: 1_999 }, (_, id) => ({
      key: from.keyAt(from.recordPlace(key, { id })),
      value: from.recordValue(JSON.stringify({ id }), []),
      deadline: undefined,
    }));
    const fractions: number[] = [];
    const onProgress = ({ fraction }: Progress): void => void fractions.push(fraction);
    await restoreCollection(synod.store, {
      from,
      to: from,
      open: sourceOf([definitionRow(from), ...records]),
      onProgress,
    });
    expect(fractions).toEqual([0, 0.5]);
  }),
);

it(
  'the progress of a backup stops counting the garbage that it has passed, and reaches its end',
  inMemory(async (client) => {
    const { store } = client.synod;
    await client.things(
      {},
      Array.from({ length: 2_500 }, (_, id) => ({ id })),
    );
    const send = store.router.send.bind(store.router);
    const sendWithGarbage = (...[request, options]: Parameters<typeof send>): Promise<unknown> => {
      if (request.kind !== 'survey') return send(request, options);
      const garbage = { start: Buffer.from(request.start), bytes: 1e6 };
      const rows = { start: new Layout('things').prefix, bytes: 90_000 };
      const isWhole = request.pieceBytes > garbage.bytes;
      return Promise.resolve({ kind: 'surveyed', pieces: isWhole ? [garbage] : [garbage, rows] });
    };
    jest.spyOn(store.router, 'send').mockImplementation(sendWithGarbage as typeof send);
    const fractions: number[] = [];
    await saveBackup(store, new MemoryFolder(), { onProgress: ({ fraction }) => void fractions.push(fraction) });
    expect(fractions.at(-2)).toBeGreaterThan(0.4);
    expect(fractions.at(-1)).toBe(1);
  }),
);
