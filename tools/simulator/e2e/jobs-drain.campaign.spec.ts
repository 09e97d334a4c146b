import { synod } from '@synod/harness';
import { readStoreState } from '@synod/metadata';
import { JobCluster } from './jobs/job-cluster';
import { RECORDS } from './jobs/programs';

// Six storage nodes leave room to move all three replicas of a shard.
const SHAPE = { consensus: 1, 'storage-shard': 6, 'txn-coordinator': 1, 'mapreduce-master': 1, 'mapreduce-worker': 1 };

let cluster: JobCluster;
beforeAll(async () => void (cluster = await JobCluster.start(SHAPE)));
beforeEach(() => cluster.reset());
afterAll(() => cluster.remove());

it('a scan keeps its snapshot while all replicas of an unread shard move to other nodes', async () => {
  const { client, processes } = cluster;
  const env = { SYNOD_ENDPOINTS: processes.endpoints.join() };
  const nodesOfLastShard = async (): Promise<string[]> =>
    (await readStoreState(client.etcd)).shards.at(-1)!.report.members.map(({ nodeId }) => nodeId);

  // The only map reads the shards in order, and stands at the gate before the middle of the input.
  const id = await cluster.submit('gatedBackfill', 'store', { maps: 1 });
  await cluster.atGate();
  await Promise.all(Array.from({ length: RECORDS }, (_, number) => client.kv.put(`in/${number}`, 'changed')));
  const drained = await nodesOfLastShard();
  expect(drained).toHaveLength(3);
  for (const drain of await Promise.all(drained.map((node) => synod(['node', 'drain', node], { env }))))
    expect(drain.output).toContain('is drained');
  expect((await nodesOfLastShard()).filter((node) => drained.includes(node))).toEqual([]);

  cluster.openGate();
  const job = await cluster.until(id);
  await cluster.expectExact(job);
  expect(job).toMatchObject({ maps: { total: 1 }, machineFaults: 0 });
  await cluster.expectClean(id);
});
