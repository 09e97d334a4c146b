import { type SimNode, World } from '@synod/simulation';
import type { StorageNode } from './storage-node';
import { commitOf, handleOf, onePhaseOf, prepareOf, readOf } from '../testing/requests';
import { BACKLOG_BYTES, StorageCluster } from '../testing/storage-cluster';

const SHARDS = 8;

async function bootstrapped(seed: number): Promise<StorageCluster> {
  const cluster = new StorageCluster(new World({ seed }), SHARDS);
  await cluster.ready();
  return cluster;
}

async function valueOf(cluster: StorageCluster, shard: number, key: string): Promise<string | undefined> {
  const answer = await cluster.ask(readOf(shard, [key], await cluster.now()));
  return answer.kind === 'read' ? answer.values[0]?.value?.toString() : answer.kind;
}

describe('storage nodes', () => {
  it('found the shards that are placed on them, led by the preferred members, and serve them', async () => {
    const cluster = await bootstrapped(1);
    expect([...cluster.joined.values()]).toEqual(['c1', 'c1', 'c1']);
    for (const node of cluster.nodes) expect(node.host?.statuses()).toHaveLength(SHARDS);
    const leaders = Array.from({ length: SHARDS }, (_, shard) => cluster.leaderOf(shard)?.name);
    expect(new Set(leaders).size).toBe(3);
    for (const shard of [0, 3, 7]) {
      const key = cluster.keyOf(shard);
      const answer = await cluster.ask(onePhaseOf(shard, { txn: `t${shard}`, writes: { [key]: 'x' } }));
      expect(answer).toMatchObject({ kind: 'record', record: { state: 'committed' } });
      expect(await valueOf(cluster, shard, key)).toBe('x');
    }
  });

  it.each([2, 3, 4])(
    'keep what was acknowledged when a leader loses power, and take it back afterwards (seed %i)',
    async (seed) => {
      const cluster = await bootstrapped(seed);
      const key = cluster.keyOf(0);
      await cluster.ask(onePhaseOf(0, { txn: 't', writes: { [key]: 'before' } }));
      const leader = cluster.leaderOf(0);
      leader?.kill('power');
      expect(await valueOf(cluster, 0, key)).toBe('before');
      await cluster.ask(onePhaseOf(0, { txn: 'u', writes: { [key]: 'during' } }));
      leader?.start();
      await cluster.ready();
      expect(leader?.host?.statuses()).toHaveLength(SHARDS);
      cluster.nodes.filter((node) => node !== leader)[0]?.kill('power');
      expect(await valueOf(cluster, 0, key)).toBe('during');
    },
  );

  it('resume from their logs when all lose power at once', async () => {
    const cluster = await bootstrapped(5);
    const key = cluster.keyOf(2);
    await cluster.ask(onePhaseOf(2, { txn: 't', writes: { [key]: 'kept' } }));
    for (const node of cluster.nodes) node.kill('power');
    for (const node of cluster.nodes) node.start();
    await cluster.ready();
    // Wait until the client has noticed which connections lead to dead machines.
    await cluster.world.run(cluster.world.now + cluster.world.shape.network.silenceMaxUs);
    expect(await valueOf(cluster, 2, key)).toBe('kept');
  });

  it('leave nothing in doubt within 10 s after their coordinator and a leader died', async () => {
    const cluster = await bootstrapped(6);
    const [a, b] = [cluster.keyOf(1), cluster.keyOf(2)];
    const orphan = { txn: 'orphan', anchor: 1 };
    await cluster.ask(prepareOf(1, { ...orphan, writes: { [a]: 'lost' } }));
    await cluster.ask(prepareOf(2, { ...orphan, writes: { [b]: 'lost' } }));
    const decided = { txn: 'decided', anchor: 3 };
    const c = cluster.keyOf(4);
    await cluster.ask(prepareOf(4, { ...decided, writes: { [c]: 'kept' } }));
    await cluster.ask(commitOf(handleOf('decided', 3)));
    expect(cluster.inDoubt()).toBe(3);
    const leader = cluster.leaderOf(2);
    leader?.kill('power');
    leader?.start();
    await cluster.ready();
    const healedUs = cluster.world.now;
    expect(await cluster.world.run(() => cluster.inDoubt() === 0)).toBe(true);
    expect(cluster.world.now - healedUs).toBeLessThan(10_000_000);
    expect(await valueOf(cluster, 2, b)).toBeUndefined();
    expect(await valueOf(cluster, 4, c)).toBe('kept');
  });

  it('refuse a data folder of another cluster', async () => {
    const cluster = new StorageCluster(new World({ seed: 8 }), SHARDS);
    cluster.joined.set('s2', 'c0');
    await cluster.world.run(() => cluster.refusals.size > 0);
    expect(cluster.refusals.get('s2')).toContain(
      'the data folder of s2 belongs to cluster c0, the coordination service to c1',
    );
  });

  it('send whoever asks the wrong node on', async () => {
    const cluster = await bootstrapped(9);
    const leader = cluster.leaderOf(0);
    const other = cluster.nodes.find((node) => node !== leader);
    let refusal: unknown;
    void other?.host?.handle(readOf(0, [cluster.keyOf(0)], 5n)).catch((error: unknown) => (refusal = error));
    await cluster.world.run(() => refusal !== undefined);
    expect(refusal).toMatchObject({ kind: 'not-leader', details: { hint: `${leader?.name}:2500` } });
  });
});

describe('stalled stores', () => {
  const VALUE = 'x'.repeat(64 << 10);
  const write = (cluster: StorageCluster, index: number): Promise<unknown> =>
    cluster.ask(onePhaseOf(0, { txn: `t${index}`, writes: { [cluster.keyOf(0)]: VALUE } }));
  const statuses = ({ nodes }: StorageCluster) => nodes.map(({ host }) => host?.groups.get(0)?.status());

  it('make writers wait, while reads continue and the leader stays', async () => {
    const cluster = await bootstrapped(11);
    for (const { name } of cluster.nodes) cluster.stalled.add(name);
    for (let index = 0; index < 4; index++) await write(cluster, index);
    const ballots = statuses(cluster).map((status) => status?.promised);
    await expect(write(cluster, 4)).rejects.toMatchObject({ kind: 'outcome-unknown' });
    for (const { host } of cluster.nodes) expect(host?.backlogBytes).toBeLessThan(5 * VALUE.length);
    expect(await valueOf(cluster, 0, cluster.keyOf(0))).toBe(VALUE);
    cluster.stalled.clear();
    expect(await write(cluster, 4)).toMatchObject({ record: { state: 'committed' } });
    expect(statuses(cluster).map((status) => status?.promised)).toEqual(ballots);
  });

  it('make a follower drop entries at its limit, and catch up later', async () => {
    const cluster = await bootstrapped(12);
    const follower = cluster.nodes.find((node) => node !== cluster.leaderOf(0)) as SimNode<StorageNode>;
    cluster.stalled.add(follower.name);
    for (let index = 0; index < 48; index++) await write(cluster, index);
    expect(follower.host?.backlogBytes).toBeLessThan(BACKLOG_BYTES + 4 * VALUE.length);
    cluster.stalled.clear();
    const agree = (): boolean => new Set(statuses(cluster).map((status) => status?.appliedThrough)).size === 1;
    expect(await cluster.world.run(agree)).toBe(true);
  });
});
