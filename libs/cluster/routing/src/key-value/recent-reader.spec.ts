import type { NewestValue, StorageRequest } from '@synod/messages';
import { RecentReader } from './recent-reader';
import { MemoryNodes } from '../testing/memory-nodes';

const FOUND = { value: Buffer.from('v'), version: 1n };

/** Returns a reader for one shard. The replica's state is 30 ms old, and each answer takes 20 ms. */
async function readerOf(atReplica: NewestValue) {
  const cluster = new MemoryNodes(1);
  const { time } = cluster;
  const { routing, router } = cluster.client();
  await time.until(routing.ready());
  const sent: StorageRequest[] = [];
  const reader = new RecentReader(cluster.ports('client:1'), router);
  jest.spyOn(router, 'send').mockImplementation(async (request) => {
    sent.push(request);
    await new Promise<void>((resolve) => time.after(20_000, resolve));
    if (request.kind !== 'get-recent') return { kind: 'got', values: [FOUND] };
    return { kind: 'got-recent', values: request.keys.map(() => atReplica), ageUs: 30_000 };
  });
  return { time, sent, reader, get: (maxAgeMs: number) => reader.get(Buffer.from('k'), maxAgeMs) };
}

it('the age at the replica, the round trip and the time in the cache add up to at most 90 % of the bound', async () => {
  const { time, get, reader } = await readerOf(FOUND);
  void get(100);
  await time.advance(60_000);
  void get(100);
  await time.advance(1);
  void get(100);
  expect(reader.cache.metrics()).toMatchObject({ hits: 1, misses: 2 });
});

it('the cache does not serve a value that is too old only with its age at the replica', async () => {
  const { time, get, sent } = await readerOf(FOUND);
  await time.until(get(100));
  await time.until(get(100));
  expect(sent).toHaveLength(1);
  // The request is then 75 ms old, and the value 105 ms.
  await time.advance(55_000);
  await time.until(get(100));
  expect(sent).toHaveLength(2);
});

it('a batch asks for the strictest bound of its gets', async () => {
  const { time, get, sent } = await readerOf(FOUND);
  await time.until(Promise.all([get(500), get(100), get(300)]));
  expect(sent).toMatchObject([{ maxAgeUs: 90_000 }]);
});

it('a key that is locked at the replica is read from the leader', async () => {
  const { time, get, sent } = await readerOf('locked');
  expect(await time.until(get(100))).toEqual(FOUND);
  expect(sent).toMatchObject([{ kind: 'get-recent' }, { kind: 'get', wait: true }]);
});
