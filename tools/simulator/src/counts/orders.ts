import { indexPlace, Layout, RECORDS } from '@synod/records';
import { recordType } from '@synod/sdk';
import type { SimulatedCluster } from '../simulated-cluster';
import type { Operation } from './operations';
import { inClient, splitAt } from './split-collection';

const ITEMS = 2_000;

/**
 * Returns an order of the first client: a transaction that takes five items from the stock, and inserts a record. The stock, the records
 * and each of their two indexes have a shard of their own.
 */
export async function prepareOrders(cluster: SimulatedCluster): Promise<Operation> {
  let order: Operation | undefined;
  await inClient(cluster, async ({ client, random }) => {
    const indexes = { byGroup: ['group'], byName: { fields: ['name'], unique: true } } as const;
    const orders = await client.collection('orders', { key: ['id'], indexes });
    const stock = await client.collection('stock', { schema: recordType<{ id: number; left: number }>(), key: ['id'] });
    await stock.insertMany(Array.from({ length: ITEMS }, (_, id) => ({ id, left: 1e6 })));
    let count = 0;
    order = () => {
      const [first, number] = [random.below(ITEMS), count++];
      const cart = Array.from({ length: 5 }, (_, at) => (first + at * 97) % ITEMS);
      return client.transaction(async (tx) => {
        await Promise.all(cart.map((id) => stock.in(tx).update({ id }, (item) => ({ ...item, left: item.left - 1 }))));
        await orders.in(tx).insert({ id: number, name: `order ${number}`, group: 1 });
      });
    };
  });
  const layout = new Layout('orders');
  const cuts = [layout.keyAt(indexPlace(2)), layout.keyAt(RECORDS), new Layout('stock').prefix];
  await splitAt(cluster, cuts.map((key) => key.toString('latin1')).sort());
  await cluster.world.run(cluster.world.now + 5_000_000);
  return order as Operation;
}
