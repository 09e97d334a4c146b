import { Rights } from '@synod/access';
import { collectionPrefix } from '@synod/messages';
import { type Client, type Collection, ref, type ReferenceOptions } from '@synod/sdk';
import { type ClientHost, onCluster } from '@synod/simulator';

type Grants = Readonly<Record<string, 'read' | 'read-write'>>;

interface Shop {
  readonly userWith: (grants: Grants) => Client;
  /** Handles of root. */
  readonly customers: Collection;
  readonly orders: Collection;
}

const DENIED = { kind: 'permission-denied' };
const ORDER = { id: 1, customerId: 1 };

/** Returns a test on a secure cluster with the customers 1 and 2. The first has an order. */
function inShop(onDelete: ReferenceOptions['onDelete'], test: (shop: Shop) => Promise<void>): () => Promise<void> {
  return onCluster(
    async ({ cluster }) => {
      const { client: root, security } = cluster.clients[0]?.host as ClientHost;
      const { users, connectAs } = security as NonNullable<typeof security>;
      const customers = await root.collection('customers', { key: ['id'] });
      const references = { customer: ref(customers, { id: 'customerId' }, { onDelete }) };
      const orders = await root.collection('orders', { key: ['id'], references });
      await customers.insertMany([{ id: 1 }, { id: 2 }]);
      await orders.insert(ORDER);
      const userWith = (grants: Grants): Client => {
        const name = `user-${users.rights.size}`;
        const rights = Object.entries(grants).map(([of, use]) => ({
          kind: 'store' as const,
          prefix: collectionPrefix(of),
          use,
        }));
        users.rights.set(name, new Rights(rights));
        return connectAs(name);
      };
      await test({ userWith, customers, orders });
    },
    { secure: true, clients: 1 },
  );
}

it(
  'the writer of a child needs the right to read the parents, and without it learns nothing about them',
  inShop('restrict', async ({ userWith, orders }) => {
    const blind = userWith({ orders: 'read-write' });
    const own = await blind.collection('orders');
    for (const customerId of [2, 7]) {
      await expect(own.insert({ id: 2, customerId })).rejects.toMatchObject(DENIED);
      await expect(own.update({ id: 1 }, { customerId })).rejects.toMatchObject(DENIED);
      await expect(own.increment({ id: 1 }, { customerId: customerId - 1 })).rejects.toMatchObject(DENIED);
      await expect(blind.transaction((tx) => own.in(tx).insert({ id: 2, customerId }))).rejects.toMatchObject(DENIED);
    }
    expect(await orders.find({}).toArray()).toEqual([ORDER]);
    await own.update({ id: 1 }, { note: 'keeps its parent' });

    const allowed = await userWith({ orders: 'read-write', customers: 'read' }).collection('orders');
    await allowed.insert({ id: 2, customerId: 2 });
    await expect(allowed.insert({ id: 3, customerId: 7 })).rejects.toMatchObject({
      details: { reason: 'parent-missing' },
    });
  }),
);

it(
  'the deleter of a parent needs the right to read the children that may restrict it',
  inShop('restrict', async ({ userWith, customers }) => {
    const blind = await userWith({ customers: 'read-write' }).collection('customers');
    for (const id of [1, 2]) await expect(blind.delete({ id })).rejects.toMatchObject(DENIED);
    await blind.put({ id: 1, name: 'Ada' });

    const allowed = await userWith({ customers: 'read-write', orders: 'read' }).collection('customers');
    await expect(allowed.delete({ id: 1 })).rejects.toMatchObject({ details: { reason: 'record-referenced' } });
    await allowed.delete({ id: 2 });
    expect(await customers.find({}).toArray()).toEqual([{ id: 1, name: 'Ada' }]);
  }),
);

it.each(['cascade', 'setNull'] as const)(
  '%s needs the right to write the children, even if the function catches errors',
  (onDelete) =>
    inShop(onDelete, async ({ userWith, customers, orders }) => {
      for (const grants of [{}, { orders: 'read' }] as const) {
        const user = userWith({ customers: 'read-write', ...grants });
        const own = await user.collection('customers');
        await expect(own.delete({ id: 1 })).rejects.toMatchObject(DENIED);
        await expect(
          user.transaction((tx) => Promise.allSettled([own.in(tx).delete({ id: 1 })])),
        ).rejects.toMatchObject(DENIED);
      }
      expect([await customers.get({ id: 1 }), await orders.get({ id: 1 })]).toEqual([{ id: 1 }, ORDER]);

      await (
        await userWith({ customers: 'read-write', orders: 'read-write' }).collection('customers')
      ).delete({ id: 1 });
      expect(await orders.find({}).toArray()).toEqual(onDelete === 'cascade' ? [] : [{ id: 1, customerId: null }]);
    })(),
);

it(
  'a reference is added and dropped only with the right to write the parents',
  inShop('restrict', async ({ userWith, customers, orders }) => {
    const user = userWith({ orders: 'read-write', notes: 'read-write', customers: 'read' });
    const references = { customer: ref('customers', { id: 'customerId' }) };
    await expect(user.collection('notes', { key: ['id'], references })).rejects.toMatchObject(DENIED);
    const own = await user.collection('orders', { key: ['id'], references });
    await expect(own.dropReference('customer')).rejects.toMatchObject(DENIED);
    expect(await customers.describe()).toMatchObject({ referrers: ['orders'] });
    expect(await orders.describe()).toMatchObject({ references: [{ name: 'customer', state: 'ready' }] });
  }),
);
