import { dispatchProtocol, Namespace, type QueueRequest, type QueueResponse } from '@synod/messages';
import { QueueKeys } from '@synod/queues';
import { storageAddress } from '@synod/routing/testing';
import { serveRequests, storeSupports, UNLIMITED } from '@synod/runtime';
import { DispatchClient } from './dispatch-client';
import { KEYS, QueueBench } from './testing/queue-bench';

const TAKE = { worker: 'w', count: 1, holdMs: 1_000 };
const IN_SHOP = new QueueKeys('q', Namespace.of('shop'));

async function bench(lacking?: 'dispatchers' | 'namespaces') {
  const queue = new QueueBench();
  const { cluster, dispatchers, time } = queue;
  await queue.put('a');
  if (lacking !== undefined) {
    let version = 1;
    while (!storeSupports(version + 1, lacking)) version++;
    cluster.finalizeUpgrade(version);
  }
  serveRequests<QueueRequest, QueueResponse>(
    cluster.ports(storageAddress(cluster.leaders.get(0)!)),
    dispatchProtocol(),
    (request) => dispatchers.handle(request, () => false),
    { inflightMax: 9 },
  );
  return { queue, time, client: new DispatchClient(cluster.ports('worker:0'), cluster.client('worker:0')) };
}

it('a client asks the leader of the settings, and names its namespace', async () => {
  const { queue, time, client } = await bench();
  expect(await queue.names(client.take(KEYS, TAKE, UNLIMITED))).toEqual(['a']);
  expect((await time.until(client.count(IN_SHOP, UNLIMITED))).counts?.waiting).toBe(0);
  expect(queue.dispatchers.all.length).toBe(2);
});

it('a client dispatches for itself until the cluster has dispatchers', async () => {
  const { queue, time, client } = await bench('dispatchers');
  expect(await queue.names(client.take(KEYS, TAKE, UNLIMITED))).toEqual(['a']);
  expect((await time.until(client.count(KEYS, UNLIMITED))).counts).toBeUndefined();
  expect(queue.dispatchers.all.length).toBe(0);
  queue.cluster.finalizeUpgrade();
  await time.advance(1e6);
  await queue.names(client.take(KEYS, TAKE, UNLIMITED));
  expect(queue.dispatchers.all.length).toBe(1);
});

it('a client sends no namespace to a cluster that would ignore it', async () => {
  const { time, client } = await bench('namespaces');
  const refusal = { kind: 'failed-precondition' };
  await expect(time.until(client.take(IN_SHOP, TAKE, UNLIMITED))).rejects.toMatchObject(refusal);
  await expect(time.until(client.count(IN_SHOP, UNLIMITED))).rejects.toMatchObject(refusal);
});
