import { STORAGE_NODES } from '@synod/routing/testing';
import { MemoryCluster, serveMemoryCoordinator } from '../testing';
import type { WatchOptions } from './store-watches';

function aStore() {
  const cluster = new MemoryCluster();
  serveMemoryCoordinator(cluster, 'coordinator-1', 'coordinator-1:2600');
  const client = cluster.client();
  const { time } = cluster;
  const put = (key: string, value: string) => time.until(client.kv.put(key, value));
  const watch = async (options: WatchOptions = {}) => {
    const { ready, batches } = client.watches.open({ key: Buffer.from('seat/'), isPrefix: true }, options);
    await time.until(ready);
    const seen = { changes: [] as string[], cursor: '' };
    const ended = (async () => {
      for await (const { changes, cursor } of batches) {
        seen.changes.push(...changes.map(({ key, value }) => `${key.toString()}=${value?.toString()}`));
        seen.cursor = cursor;
      }
    })();
    /** Returns the changes since the last call. */
    const news = () => Promise.race([ended, time.advance(200_000)]).then(() => seen.changes.splice(0));
    return { seen, ended, news };
  };
  return { cluster, client, time, put, watch };
}

it('a watch reports the later changes of its prefix from all shards, in the order of their commits', async () => {
  const { client, time, put, watch } = aStore();
  await put('seat/0', 'before');
  const { news } = await watch();
  for (const key of ['seat/3', 'other', 'seat/1', 'seat/2']) await put(key, 'ada');
  await time.until(client.kv.delete('seat/1'));
  expect(await news()).toEqual(['seat/3=ada', 'seat/1=ada', 'seat/2=ada', 'seat/1=undefined']);
});

it('a snapshot comes in the order of its keys, before the changes', async () => {
  const { put, watch } = aStore();
  for (const key of ['seat/3', 'seat/1', 'seat/2']) await put(key, 'ada');
  const { news } = await watch({ snapshot: true, pageRows: 2 });
  await put('seat/1', 'bob');
  expect(await news()).toEqual(['seat/1=ada', 'seat/2=ada', 'seat/3=ada', 'seat/1=bob']);
});

it('a signal ends a watch, and its cursor continues at other leaders without a gap or a repeat', async () => {
  const { cluster, time, put, watch } = aStore();
  const stop = new AbortController();
  const first = await watch({ signal: stop.signal });
  await put('seat/1', 'ada');
  expect(await first.news()).toEqual(['seat/1=ada']);
  stop.abort();
  await time.until(first.ended);
  await put('seat/2', 'bob');
  for (const shard of cluster.leaders.keys()) cluster.leaders.set(shard, STORAGE_NODES[2]);
  const second = await watch({ after: first.seen.cursor });
  expect(await second.news()).toEqual(['seat/2=bob']);
});
