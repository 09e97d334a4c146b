import { connect } from '@synod/sdk';
import { closedLoop } from '../measure';
import type { Order, Target } from './client-processes';
import { type Draw, uniform } from './keys';
import { postgresClient, redisClient } from './peers';
import { pair, transferOnPostgres, transferOnSynod } from './transfers';
import { type Clients, operationOf } from './workloads';

/** Client process of `ClientProcesses`: runs each load that its parent orders. A failed operation ends the process. */
function main(): void {
  const clients = new Map<string, Clients[keyof Clients]>();
  const run = async ({ target, workload, keys, inflight, seconds }: Order): Promise<void> => {
    const key = JSON.stringify(target);
    const client = clients.get(key) ?? (await clientOf(target));
    clients.set(key, client);
    const draw = uniform(keys);
    const operation =
      workload === 'transfer' ? transferOf(target, client, draw) : operationOf(workload, target.system, client, draw);
    process.send?.(await closedLoop(inflight, seconds, operation));
  };
  process.on('message', (order: Order) => void run(order));
  process.on('disconnect', () => process.exit(0));
}

function transferOf({ system }: Target, client: Clients[keyof Clients], draw: Draw): () => Promise<unknown> {
  if (system === 'synod') return () => transferOnSynod(client as Clients['synod'], pair(draw));
  return () => transferOnPostgres(client as Clients['postgres'], pair(draw));
}

async function clientOf(target: Target): Promise<Clients[keyof Clients]> {
  if (target.system === 'synod') return connect({ endpoints: target.endpoints });
  return target.system === 'redis' ? redisClient(target.port) : postgresClient(target.port);
}

main();
