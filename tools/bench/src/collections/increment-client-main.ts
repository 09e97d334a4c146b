import { connect, gte } from '@synod/sdk';
import { MongoClient } from 'mongodb';
import { closedLoop } from '../measure';
import type { IncrementOrder } from './increments';

/** Client process of the increments' rows. Each call takes one from a field unless it is 0, and returns the record. */
function main(): void {
  const clients = new Map<string, (field: string) => Promise<unknown>>();
  const run = async (order: IncrementOrder): Promise<void> => {
    const take = clients.get(order.system) ?? (await clientOf(order));
    clients.set(order.system, take);
    process.send?.(await closedLoop(order.inflight, order.seconds, () => take(order.workload)));
  };
  process.on('message', (order: IncrementOrder) => void run(order));
  process.on('disconnect', () => process.exit(0));
}

async function clientOf({ system, address, _id }: IncrementOrder): Promise<(field: string) => Promise<unknown>> {
  if (system === 'synod') {
    const stock = await (await connect({ endpoints: address.split(',') })).collection('stock');
    return (field) => stock.increment({ _id }, { [field]: -1 }, { if: { [field]: gte(1) } });
  }
  const stock = (await MongoClient.connect(address)).db('bench').collection<{ _id: number }>('stock');
  return async (field) =>
    (await stock.findOneAndUpdate(
      { _id, [field]: { $gte: 1 } },
      { $inc: { [field]: -1 } },
      { returnDocument: 'after' },
    )) ?? Promise.reject(new Error('the record is missing'));
}

main();
