import { dispatchProtocol, Namespace, type QueueRequest, type QueueResponse } from '@synod/messages';
import { QueueKeys } from '@synod/queues';
import { storageAddress } from '@synod/routing/testing';
import { serveRequests, UNLIMITED } from '@synod/runtime';
import { DispatchClient } from './dispatch-client';
import { KEYS, QueueBench } from './testing/queue-bench';

const TAKE = { worker: 'w', count: 1, holdMs: 1_000 };
const IN_SHOP = new QueueKeys('q', Namespace.of('shop'));

async function bench() {
  const queue = new QueueBench();
  const { cluster, dispatchers, time } = queue;
  await queue.put('a');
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
