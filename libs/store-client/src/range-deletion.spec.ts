import { LOGICAL_BITS } from '@synod/metadata';
import { rangeOf } from '@synod/routing';
import { deleteRange } from './range-deletion';
import { MemoryCluster } from './testing/memory-cluster';

it.each([
  { pageMs: 0, snapshots: 1, left: ['k/5-new'] },
  { pageMs: 400_000, snapshots: 2, left: ['k/5-new', 'k/7'] },
])('a deletion whose pages take $pageMs ms reads $snapshots snapshots', async ({ pageMs, snapshots, left }) => {
  const cluster = new MemoryCluster(1);
  const client = cluster.client();
  const { time } = cluster;
  await time.until(Promise.all([0, 1, 2, 3, 4, 5, 6, 7].map((index) => client.kv.put(`k/${index}`, 'old'))));
  const pages = jest.spyOn(client, 'pages');
  const onProgress = (deleted: number): void => {
    cluster.nextTs(pageMs * 2 ** Number(LOGICAL_BITS));
    if (deleted > 2) return;
    for (const key of ['k/5-new', 'k/7']) cluster.shards[0]?.state.write(key, cluster.nextTs(), Buffer.from('new'));
  };
  const count = await time.until(deleteRange(client, rangeOf({ prefix: 'k/' }), { limit: 2, onProgress }));
  expect([count, pages.mock.calls.length]).toEqual([9 - left.length, snapshots]);
  const { rows } = await time.until(client.kv.scan());
  expect(rows.map(({ key }) => key.toString())).toEqual(left);
});
