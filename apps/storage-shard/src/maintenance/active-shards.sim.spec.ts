import { orderSplit } from '@synod/metadata';
import { calmBut, World } from '@synod/simulation';
import { StorageCluster } from '../testing/storage-cluster';

const SHARDS = 256;
let cluster: StorageCluster;

const pass = (seconds: number): Promise<boolean> => cluster.world.run(cluster.world.now + seconds * 1e6);
const active = (): Set<number> => new Set(cluster.nodes.flatMap(({ host }) => host?.replicas.active() ?? []));
/** Returns a resting shard that garbage collection has just asked, so that its next turn is far away. */
async function aRestingShard(): Promise<number> {
  const before = [...active()];
  await pass(35);
  const after = active();
  const shard = before.find((each) => !after.has(each));
  expect(shard).toBeDefined();
  return shard!;
}

describe('shards at rest', () => {
  beforeAll(async () => {
    cluster = new StorageCluster(new World({ seed: 1, shape: calmBut({}) }), SHARDS);
    await cluster.ready();
    await pass(150);
  }, 120_000);

  it('are visited by no heartbeat, flush or task', async () => {
    const shard = await aRestingShard();
    expect(active().size).toBeLessThan(SHARDS / 2);
    const looks = cluster.nodes.map(({ host }) => jest.spyOn(host!.groups.get(shard)!, 'configuration', 'get'));
    await pass(20);
    for (const look of looks) expect(look).not.toHaveBeenCalled();
    jest.restoreAllMocks();
  });

  it('report a load of reads alone, keep it across an election, and withdraw it', async () => {
    const shard = await aRestingShard();
    const read = {
      kind: 'get',
      shard,
      wait: false,
      keys: Array<Buffer>(300).fill(Buffer.from(cluster.keyOf(shard))),
    } as const;
    for (let second = 0; second < 25; second++) {
      await cluster.ask(read);
      await pass(1);
    }
    const { load, leader } = cluster.routing.reportOf(shard)!;
    expect(load).toBeGreaterThan(200);
    const successor = leader === 's1' ? 's2' : 's1';
    void cluster.leaderOf(shard)?.host?.groups.get(shard)?.transferLeadership(successor);
    await pass(1);
    expect(cluster.routing.reportOf(shard)).toMatchObject({ leader: successor, load });
    await pass(45);
    expect(cluster.routing.reportOf(shard)?.load).toBeUndefined();
  });

  it('split on an order', async () => {
    const child = await orderSplit(cluster.coordination, await aRestingShard());
    await pass(5);
    expect(cluster.routing.map.spanOf(child.shard)).toBeDefined();
  });

  it.each(['power', 'process'] as const)('elect new leaders without a request, after a loss of %s', async (loss) => {
    await pass(90);
    const [lost, ...others] = cluster.nodes;
    expect(lost?.host?.replicas.led().length).toBeGreaterThan(SHARDS / 4);
    lost?.kill(loss);
    await pass(loss === 'power' ? 3 : 0.7);
    expect(others.flatMap(({ host }) => host!.replicas.led())).toHaveLength(cluster.routing.shardCount);
    lost?.start();
    await cluster.ready();
  });
});
