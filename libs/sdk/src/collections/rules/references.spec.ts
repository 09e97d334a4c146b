import { Layout } from '@synod/records';
import { z } from 'zod';
import type { Collection } from '../../api/collections';
import type { AnyRecord } from '../../api/declarations';
import type { ReferenceOptions } from '../../api/rules';
import { inMemory, type MemoryCollections, numbered } from '../../testing/memory-collections';
import { not } from '../operators';
import { desc } from '../orders';
import { ref } from './ref';

const reason = (name: string) => ({ details: { reason: name } });
const all = (collection: Collection) => collection.find({}).toArray();

/** Declares customers 0 to 2, and orders that refer to them. */
async function shop({ synod }: MemoryCollections, options?: ReferenceOptions<'customerId'>, declaration: object = {}) {
  const customers = await synod.collection('customers', { key: ['id'] });
  await customers.insertMany(numbered(3));
  const references = { customer: ref(customers, { id: 'customerId' }, options) };
  const orders: Collection = await synod.collection('orders', { key: ['id'], references, ...declaration });
  return { customers, orders };
}

function ordersOf(customerId: number, count: number, first = 0): AnyRecord[] {
  return Array.from({ length: count }, (_, at) => ({ id: first + at, customerId }));
}

describe('a child', () => {
  it(
    'needs its parent, and the error names the rule and both records',
    inMemory(async (client) => {
      const { orders } = await shop(client);
      await expect(orders.insert({ id: 1, customerId: 7 })).rejects.toMatchObject({
        kind: 'failed-precondition',
        message:
          'collection orders: the record {"id":1} breaks the reference customer: the record {"id":7} does not exist in customers',
        details: { reason: 'parent-missing', rule: 'customer', collection: 'orders' },
      });
      await orders.insert({ id: 1, customerId: 2 });
      await expect(orders.update({ id: 1 }, { customerId: '2' })).rejects.toMatchObject(reason('parent-missing'));
      await expect(orders.put({ id: 1, customerId: [2] })).rejects.toThrow('must hold one value or null');
      await expect(orders.insertMany([...ordersOf(1, 2, 5), ...ordersOf(7, 1, 9)])).rejects.toMatchObject(
        reason('parent-missing'),
      );
      expect(await all(orders)).toEqual([{ id: 1, customerId: 2 }]);
    }),
  );

  it(
    'refers to nothing with null or a missing field',
    inMemory(async (client) => {
      const { orders } = await shop(client);
      await orders.insertMany([{ id: 1, customerId: null }, { id: 2 }]);
      expect(await orders.find({}).count()).toBe(2);
    }),
  );

  it(
    'is inserted by one request',
    inMemory(async (client) => {
      const { orders } = await shop(client);
      client.requests.length = 0;
      await orders.insertMany([...ordersOf(1, 2), ...ordersOf(2, 1, 5)]);
      expect(client.requests.map(({ kind }) => kind)).toEqual(['mutate']);
    }),
  );

  it(
    'may come before its parent in a transaction, which fails at its end if the parent does not',
    inMemory(async (client) => {
      const { customers, orders } = await shop(client);
      const write = (id: number, customerId: number) =>
        client.synod.transaction(async (tx) => {
          await orders.in(tx).insert({ id, customerId });
          await customers.in(tx).put({ id: 7, order: id });
        });
      await write(1, 7);
      await expect(write(2, 8)).rejects.toMatchObject(reason('parent-missing'));
      expect([await all(orders), await customers.get({ id: 7 })]).toEqual([ordersOf(7, 1, 1), { id: 7, order: 1 }]);
    }),
  );

  it(
    'does not make its transaction run again when the parent is updated, but does when it is deleted',
    inMemory(async (client) => {
      const { customers, orders } = await shop(client);
      const other = await client.connect().collection('customers');
      const insertDuring = async (id: number, meanwhile: () => Promise<unknown>) => {
        let runs = 0;
        const outcome = await client.synod
          .transaction(async (tx) => {
            await orders.in(tx).insert({ id, customerId: id });
            if (++runs === 1) await meanwhile();
          })
          .then(
            () => 'stored',
            (error: { details: { reason: string } }) => error.details.reason,
          );
        return [outcome, runs];
      };
      expect(await insertDuring(1, () => other.update({ id: 1 }, { n: 9 }))).toEqual(['stored', 1]);
      expect(await insertDuring(2, () => other.delete({ id: 2 }))).toEqual(['parent-missing', 2]);
      expect(await customers.find({}).count()).toBe(2);
    }),
  );
});

describe('a parent', () => {
  it(
    'with children cannot be deleted by default, also through a handle from before the reference',
    inMemory(async (client) => {
      const { customers, orders } = await shop(client);
      await orders.insertMany(ordersOf(1, 2));
      await expect(customers.delete({ id: 1 })).rejects.toMatchObject({
        kind: 'failed-precondition',
        message: expect.stringMatching(
          /\{"id":1\} cannot be deleted.*\{"id":0\} of orders.*orders.find\(\{"customerId":1\}\)/,
        ) as string,
        details: { reason: 'record-referenced', rule: 'customer' },
      });
      expect(await customers.delete({ id: 2 })).toBe(true);
      await client.synod.transaction(async (tx) => {
        await customers.in(tx).delete({ id: 1 });
        await orders.in(tx).find({ customerId: 1 }).deleteMany();
      });
      expect([await all(customers), await all(orders)]).toEqual([numbered(1), []]);
    }),
  );

  it.each([
    ['a hidden index', {}],
    ['the key', { key: ['customerId', 'id'] }],
    ['a unique index', { indexes: { byCustomer: { fields: ['customerId', 'id'], unique: true } } }],
    ['an index with an array and a direction', { indexes: { byCustomer: ['customerId', 'tags', desc('id')] } }],
    ['a hidden index beside a partial one', { indexes: { some: { fields: ['customerId'], where: { id: 0 } } } }],
  ])('takes its children with it, found by %s', (_, declaration) =>
    inMemory(async (client) => {
      const { customers, orders } = await shop(client, { onDelete: 'cascade' }, declaration);
      const records = [...ordersOf(1, 700), ...ordersOf(2, 1, 700)].map((order) => ({ ...order, tags: ['a', 'b'] }));
      await orders.insertMany(records);
      await customers.delete({ id: 1 });
      expect(await all(orders)).toEqual(records.slice(700));
      expect([(await orders.check()).problems, (await customers.check()).problems]).toEqual([[], []]);
    })(),
  );

  it(
    'leaves null in its children, unless their rules forbid that',
    inMemory(async (client) => {
      const { customers, orders } = await shop(
        client,
        { onDelete: 'setNull' },
        { schema: z.object({ id: z.int(), customerId: z.int().nullable() }) },
      );
      await orders.insertMany([...ordersOf(1, 1), ...ordersOf(2, 1, 1)]);
      await customers.delete({ id: 1 });
      expect(await all(orders)).toEqual([{ id: 0, customerId: null }, ...ordersOf(2, 1, 1)]);

      const required = { key: ['id'], version: 1, schema: z.object({ id: z.int(), customerId: z.int() }) } as const;
      await expect(client.synod.collection('orders', required)).rejects.toThrow('refuses null in "customerId"');

      await orders.delete({ id: 0 });
      await client.synod.collection('orders', { key: ['id'], checks: { owned: { customerId: not(null) } } });
      await expect(customers.delete({ id: 2 })).rejects.toMatchObject({
        details: { reason: 'check-failed', rule: 'owned' },
      });
      expect(await customers.get({ id: 2 })).toBeDefined();
    }),
  );

  it(
    'with more children than a transaction holds stays whole, even if the function catches the error',
    inMemory(async (client) => {
      const { customers, orders } = await shop(client, { onDelete: 'cascade' }, { key: ['customerId', 'id'] });
      for (const first of [0, 5_000]) await orders.insertMany(ordersOf(1, 5_000, first));
      const tooLarge = {
        message: expect.stringContaining('orders.find({"customerId":1}).deleteMany()') as string,
        details: { reason: 'too-large', rule: 'customer' },
      };
      const careless = client.synod.transaction((tx) =>
        customers
          .in(tx)
          .delete({ id: 1 })
          .catch(() => 'ignored'),
      );
      await expect(careless).rejects.toMatchObject(tooLarge);
      expect([await orders.find({}).count(), await customers.find({}).count()]).toEqual([10_000, 3]);
    }),
    60_000,
  );

  it(
    'cannot have a deadline, while a child can',
    inMemory(async (client) => {
      const { customers, orders } = await shop(client);
      await expect(customers.put({ id: 7 }, { ttlMs: 1_000 })).rejects.toMatchObject(reason('record-referenced'));
      await expect(orders.put({ id: 1, customerId: 1 }, { ttlMs: 1_000 })).resolves.toBeDefined();
    }),
  );
});

describe('a collection that refers to itself', () => {
  const tree = (onDelete: 'cascade' | 'restrict') => ({
    references: { parent: ref('things', { id: 'parentId' }, { onDelete }) },
  });

  it(
    'takes children before their parents in one insertMany, and a cascade ends at a cycle',
    inMemory(async (client) => {
      const things = await client.things(tree('cascade'));
      await things.insertMany([1, 2, 3, 4, 0].map((parentId, id) => ({ id, parentId })));
      await things.insert({ id: 9, parentId: 9 });
      await things.delete({ id: 2 });
      expect(await all(things)).toEqual([{ id: 9, parentId: 9 }]);
    }),
  );

  it(
    'lets a record that is only its own parent go, and can be dropped',
    inMemory(async (client) => {
      const things = await client.things(tree('restrict'), [{ id: 1, parentId: 1 }]);
      expect(await things.delete({ id: 1 })).toBe(true);
      await things.drop();
      expect(await client.synod.collections()).toEqual([]);
    }),
  );
});

describe('a new reference', () => {
  const references = { customer: ref('customers', { id: 'customerId' }) };

  it(
    'fails with the number and first keys of the orphans, and leaves nothing behind',
    inMemory(async ({ synod }) => {
      const customers = await synod.collection('customers', { key: ['id'] });
      const orders = await synod.collection('orders', { key: ['id'] });
      await customers.insertMany(numbered(20));
      await orders.insertMany([...ordersOf(1, 20), ...ordersOf(77, 2, 20), { id: 22, customerId: [1] }, { id: 23 }]);
      const before = await synod.collections();
      await expect(synod.collection('orders', { key: ['id'], references })).rejects.toMatchObject({
        message: expect.stringContaining(
          'missing for 3 records ({"id":20}, {"id":21}, {"id":22}); the reference customer was not',
        ) as string,
        details: { reason: 'rule-broken', rule: 'customer' },
      });
      expect(await synod.collections()).toEqual(before);
      expect([(await customers.check()).entries, (await orders.check()).entries]).toEqual([0, 0]);

      await orders.find({ customerId: not(1) }).deleteMany();
      await orders.delete({ id: 22 });
      await synod.collection('orders', { key: ['id'], references });
      await expect(customers.delete({ id: 1 })).rejects.toMatchObject(reason('record-referenced'));
    }, 7),
  );

  it(
    'is built once by several processes that start together',
    inMemory(async (client) => {
      await (await client.synod.collection('customers', { key: ['id'] })).insertMany(numbered(30));
      await (await client.synod.collection('orders', { key: ['id'] })).insertMany(ordersOf(1, 30));
      const starts = [0, 1, 2].map(() => client.connect().collection('orders', { key: ['id'], references }));
      const [orders] = await Promise.all(starts);
      expect(await client.synod.collections()).toEqual([
        { name: 'customers', key: ['id'], indexes: [], referrers: ['orders'] },
        {
          name: 'orders',
          key: ['id'],
          indexes: [],
          references: [
            {
              name: 'customer',
              collection: 'customers',
              on: { id: 'customerId' },
              onDelete: 'restrict',
              state: 'ready',
            },
          ],
        },
      ]);
      expect(await orders?.check()).toEqual({ records: 30, entries: 30, problems: [] });
    }, 7),
  );

  it.each([
    [{ references: { r: ref('nobody', { id: 'a' }) } }, 'names nobody, which does not exist'],
    [{ references: { r: ref('parents', { id: 'a' }) } }, 'must name its key, ["tenant","id"]'],
    [{ references: { r: ref('parents', { tenant: 'a', id: 'a' }) } }, 'needs another field'],
    [{ references: { r: ref('parents', { tenant: 't', id: 'a.b' }) } }, 'no nested one'],
    [{ references: { r: ref('parents', { tenant: 't', id: 'a' }, { onDelete: 'setNull' }) } }, 'pass clear'],
    [{ references: { r: ref('things', { id: 'id' }, { onDelete: 'setNull' }) } }, 'all its fields belong to the key'],
    [{ references: { r: ref('things', { id: 'a' }, { onDelete: 'drop' as never }) } }, 'onDelete must be'],
    [
      { references: { r: ref('things', { id: 'a' }, { onDelete: 'setNull' }) }, derive: () => ({}) },
      'cannot run derive',
    ],
    [{ references: { r: ref('things', { id: 'a' }) }, schema: z.object({ id: z.int() }) }, 'is not in the schema'],
    [
      {
        references: { r: ref('things', { id: 'a' }, { onDelete: 'setNull' }) },
        schema: z.object({ id: z.int(), a: z.int().optional() }),
      },
      'refuses null in "a"',
    ],
    [
      { references: { r: ref('things', { id: 'a' }) }, schema: z.object({ id: z.int(), a: z.string().nullable() }) },
      '"a" has the type string or null, but id of things has number',
    ],
    [
      { references: { r: ref('things', { id: 'a' }) }, schema: z.object({ id: z.int(), a: z.array(z.int()) }) },
      '"a" has the type array',
    ],
    [{ references: { r: { collection: 'parents' } } }, 'a result of ref'],
  ])('is refused if it cannot work: case %#', (declaration, message) =>
    inMemory(async (client) => {
      await client.synod.collection('parents', { key: ['tenant', 'id'] });
      await expect(client.things(declaration as never)).rejects.toThrow(message);
      expect(await client.synod.collections()).toEqual([{ name: 'parents', key: ['tenant', 'id'], indexes: [] }]);
    })(),
  );
});

describe('a drop', () => {
  it(
    'of the parents is refused until the children or the reference have gone',
    inMemory(async (client) => {
      const { customers, orders } = await shop(client);
      await expect(customers.drop()).rejects.toMatchObject(reason('record-referenced'));
      await orders.drop();
      expect(await customers.check()).toEqual({ records: 3, entries: 0, problems: [] });
      await customers.drop();
      expect(await client.synod.collections()).toEqual([]);
    }),
  );

  it(
    'of one reference leaves the other references to the same parents',
    inMemory(async (client) => {
      const { customers, orders } = await shop(client);
      const references = { payer: ref(customers, { id: 'payerId' }) };
      await client.synod.collection('orders', { key: ['id'], references });
      await orders.put({ id: 1, customerId: 1, payerId: 2 });
      await orders.dropReference('customer');
      await customers.delete({ id: 1 });
      await expect(customers.delete({ id: 2 })).rejects.toMatchObject({ details: { rule: 'payer' } });
    }),
  );

  it(
    'of the index that lists the children is refused until another does',
    inMemory(async (client) => {
      const { customers, orders } = await shop(client, {}, { indexes: { old: ['customerId'] } });
      await orders.put({ id: 1, customerId: 1 });
      await expect(orders.dropIndex('old')).rejects.toThrow('the reference customer needs an index that begins with');
      await client.synod.collection('orders', { key: ['id'], indexes: { newer: ['customerId', 'at'] } });
      expect(await orders.dropIndex('old')).toBe(true);
      await expect(customers.delete({ id: 1 })).rejects.toMatchObject(reason('record-referenced'));
    }),
  );
});

it(
  'check() finds the records that a program has written past the rules',
  inMemory(async (client) => {
    const { orders } = await shop(client, {}, { key: ['customerId'], checks: { paid: { cents: 1 } } });
    const layout = new Layout('orders');
    await client.synod.store.transactions.run(async (tx) => {
      await tx.get(layout.prefix);
      const key = layout.keyAt(layout.recordPlace(['customerId'], { customerId: 7 }));
      tx.write({ key, value: layout.recordValue('{"customerId":7}', []) });
    });
    expect((await orders.check()).problems).toEqual([
      'the record {"customerId":7} breaks the rule paid',
      'the record {"customerId":7} breaks the rule customer',
    ]);
  }),
);
