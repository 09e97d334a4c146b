import { connect } from '@synod/sdk';
import { closedLoop } from '../measure';
import type { Order, Target } from './client-processes';
import { uniform } from './keys';
import { postgresClient, redisClient } from './peers';
import { type Clients, operationOf } from './workloads';

/** Client process of `ClientProcesses`: runs each load that its parent orders. A failed operation ends the process. */
function main(): void {
  const clients = new Map<string, Clients[keyof Clients]>();
  const run = async ({ target, workload, keys, inflight, seconds }: Order): Promise<void> => {
    const key = JSON.stringify(target);
    const client = clients.get(key) ?? (await clientOf(target));
    clients.set(key, client);
    process.send?.(await closedLoop(inflight, seconds, operationOf(workload, target.system, client, uniform(keys))));
  };
  process.on('message', (order: Order) => void run(order));
  process.on('disconnect', () => process.exit(0));
}

async function clientOf(target: Target): Promise<Clients[keyof Clients]> {
  if (target.system === 'synod') return connect({ endpoints: target.endpoints });
  return target.system === 'redis' ? redisClient(target.port) : postgresClient(target.port);
}

main();
