import { type Budget, Dispatchers } from '@synod/dispatch';
import { dispatchProtocol, type QueueRequest } from '@synod/messages';
import { ORACLE_NODES, STORAGE_NODES, storageAddress } from '@synod/routing/testing';
import { serveRequests } from '@synod/runtime';
import { StoreClient } from '@synod/store-client';
import { timeOf } from '../store/time';
import { MemoryClient } from './memory-client';

/** Returns a client whose cluster has dispatchers, with shorthands for the queue `mail`. */
export function aQueue(budget?: Budget) {
  const client = new MemoryClient();
  const { cluster, time, synod, warnings } = client;
  cluster.oracleHasClock = true;
  const ports = cluster.ports('dispatcher:0');
  const dispatchers = new Dispatchers(new StoreClient(cluster.coordination, () => ORACLE_NODES, ports), ports, budget);
  const handle = (request: QueueRequest) => dispatchers.handle(request, () => false);
  for (const node of STORAGE_NODES)
    serveRequests(cluster.ports(storageAddress(node)), dispatchProtocol(), handle, { inflightMax: 1_000 });
  const settle = <T>(call: Promise<T>): Promise<T> => time.until(call, 600_000_000);
  return {
    ...{ client, time, synod, warnings, settle, dispatchers },
    queues: synod.queues,
    enqueue: async (...all: unknown[]) => {
      for (const data of all) await settle(synod.queues.enqueue('mail', data));
    },
    pass: (ms = 1_000) => time.advance(ms * 1_000),
    sleep: (ms: number) => new Promise<void>((resolve) => void time.after(ms * 1_000, resolve)),
    nowMs: () => settle(synod.snapshot((now) => Promise.resolve(timeOf(now.timestamp)))),
    peek: () => settle(synod.queues.peek('mail', { limit: Infinity })),
  };
}
