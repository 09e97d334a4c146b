import { Rights, type User } from '@synod/access';
import { guardOn } from '@synod/access/testing';
import { collectionPrefix } from '@synod/messages';
import type { StoreBench } from './store-bench';

export const ADA = { user: 'ada' };
/** Condition on orders, which 15 of the 40 meet. */
export const GERMAN = { $has: { $one: 'customers', on: { id: 'customerId' }, where: { country: 'DE' } } };

/** Stores ten customers, and 40 orders of the first eight. */
export async function aShop({ synod }: StoreBench) {
  await synod.collection('customers', { key: ['id'] });
  await synod.collection('orders', {
    key: ['id'],
    indexes: { byCustomer: ['customerId'], byText: { words: ['title', 'note'] } },
  });
  const [customers, orders] = [await synod.collection('customers'), await synod.collection('orders')];
  await customers.insertMany(
    Array.from({ length: 10 }, (_, id) => ({ id, name: 'kJiHgFeDcB'[id], country: ['DE', 'FR', 'CN'][id % 3] })),
  );
  await orders.insertMany(
    Array.from({ length: 40 }, (_, id) => ({
      id,
      customerId: id % 8,
      status: id % 5 < 2 ? 'open' : 'sent',
      cents: (id * id * 37) % 101,
      at: new Date(Date.UTC(2030, id % 7)),
      title: ['green tea', 'tea pot for tea', 'cup'][id % 3],
      note: ['tea, more tea', 'a gift', 'goes with tea', 'fragile'][id % 4],
    })),
  );
  return { customers, orders };
}

export function adaWith(uses: Record<string, 'read' | 'read-write'>): User {
  const grants = Object.entries(uses).map(
    ([name, use]) => ({ kind: 'store', prefix: collectionPrefix(name), use }) as const,
  );
  return { kind: 'user', name: 'ada', rights: new Rights(grants) };
}

/** Makes Ada the only user. Returns the list of users, which the test may change. */
export function grant(bench: StoreBench, uses: Parameters<typeof adaWith>[0]): User[] {
  const users = [adaWith(uses)];
  bench.guard = guardOn(bench.cluster.ports('guard:0'), users);
  return users;
}
