import { randomBytes } from 'node:crypto';
import { eventually } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { type EtcdCoordination, readStoreState, remainingMoves } from '@synod/metadata';
import { operating } from './elastic/operated-cluster';

it('a node that stays down past the grace time is replaced, and gets replicas again when it returns', () =>
  operating({}, async (cluster, load) => {
    await cluster.addStorage();
    await cluster.synod('moves', '--wait');
    await cluster.synod('settings', '--grace', '2s');
    await cluster.supervisor.kill('storage-shard-1');
    await eventually('the replacement of all replicas', async () => {
      await load.progress();
      return /storage-shard-1 +not running +0 replicas/.test(await cluster.synod('status'));
    });
    await cluster.healthy();

    await cluster.restart(['storage-shard-1']);
    await cluster.synod('moves', '--wait');
    expect(await cluster.synod('status')).toMatch(/storage-shard-1 .* 12 replicas/);
  }));

it('moves finish after the planner is killed in the middle of a copy', () =>
  operating({}, async (cluster, _load, { kv, etcd: coordination }) => {
    // Each shard needs several chunks, because the rate limit only delays the chunks after the first.
    const values = Array.from({ length: 256 }, () => randomBytes(64 << 10));
    for (const [index, value] of values.entries()) await kv.put(`ballast/${index}`, value);
    await cluster.synod('settings', '--move-rate', '100kB');
    await cluster.addStorage();
    await eventually('a learner', async () => {
      const { shards } = await readStoreState(coordination);
      return shards.some(({ report }) => report.members.some(({ learner }) => learner));
    });

    await cluster.supervisor.kill(await eventually('a planner', () => consensusLeader(coordination)));
    expect(remainingMoves(await readStoreState(coordination))).not.toEqual([]);
    await cluster.synod('settings', '--move-rate', '32MiB');
    await cluster.synod('moves', '--wait');

    expect((await cluster.synod('status')).match(/ 12 replicas/g)).toHaveLength(4);
    for (const [index, value] of values.entries())
      expect(value.equals((await kv.getBytes(`ballast/${index}`)) ?? Buffer.alloc(0))).toBe(true);
  }));

/** Returns the node id of the consensus leader, which runs the planner. */
async function consensusLeader(coordination: EtcdCoordination): Promise<string | undefined> {
  const { leader } = await coordination.read(serviceDefinition('etcdserverpb.Maintenance').Status, {});
  const { members } = await coordination.read(serviceDefinition('etcdserverpb.Cluster').MemberList, {});
  return members.find(({ ID }) => ID === leader)?.name;
}
