import { decodeDefinition, Layout } from '@synod/records';
import { ref } from '@synod/sdk';
import { onCluster } from '@synod/simulator';

const ORDERS = { key: ['id'], references: { customer: ref('customers', { id: 'customerId' }) } };

it(
  'a transaction cannot renew an orphan that had expired when a new reference was validated',
  onCluster(async ({ synod, other, sleep }) => {
    await synod.collection('customers', { key: ['id'] });
    const orders = await other.collection('orders', { key: ['id'] });
    const orphan = { id: 1, customerId: 7 };
    await orders.insert(orphan, { ttlMs: 1_000 });
    const expired = sleep(1_001);
    // This build stops in its validation, so the reference binds the transaction below.
    const stop = ({ index }: { index: string }): void => {
      if (index === 'customer') throw new Error('stopped');
    };
    const isBinding = async (): Promise<boolean> => {
      const { value } = await synod.store.direct.get(new Layout('orders').prefix);
      return decodeDefinition('orders', value as Buffer).references?.[0]?.state === 'building';
    };
    await expect(synod.collection('orders', ORDERS, { onProgress: stop })).rejects.toThrow('stopped');
    expect(await isBinding()).toBe(true);

    const validated = Promise.withResolvers<unknown>();
    const renewal = other.transaction(async (tx) => {
      await orders.in(tx).put(orphan);
      await validated.promise;
    });
    await expired;
    const [build] = await Promise.allSettled([
      synod.collection('orders', ORDERS, { onProgress: validated.resolve }),
      renewal,
    ]);
    const ends = [
      { build: 'fulfilled', orders: [] },
      { build: 'rejected', orders: [orphan] },
    ];
    expect(ends).toContainEqual({ build: build.status, orders: await orders.find({}).toArray() });
  }),
);
