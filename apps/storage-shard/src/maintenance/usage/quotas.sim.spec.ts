import { setQuota } from '@synod/metadata';
import { World } from '@synod/simulation';
import { onePhaseOf, prepareOf } from '../../testing/requests';
import { StorageCluster } from '../../testing/storage-cluster';

const SHARDS = 4;
const QUOTA_BYTES = 100_000;
const REFUSAL = { kind: 'no-space', details: { reason: 'quota-exceeded', namespace: 'shop' } };
const PROMISED_US = 30_000_000;

async function aCluster(seed = 1) {
  const cluster = new StorageCluster(new World({ seed }), SHARDS);
  await cluster.ready();
  await setQuota(cluster.coordination, 'shop', QUOTA_BYTES);
  let count = 0;
  const keyOf = (shard: number, name: string, namespace = 'shop') =>
    cluster.keyOf(shard, `\0synod/n/${namespace}/${name}/`);
  const write = (shard: number, name: string, bytes: number | undefined, namespace?: string) => {
    const value = bytes === undefined ? undefined : 'x'.repeat(bytes);
    return cluster.ask(onePhaseOf(shard, { txn: `t${count++}`, writes: { [keyOf(shard, name, namespace)]: value } }));
  };
  const running = () => cluster.nodes.filter(({ state }) => state === 'running');
  async function becomes(isFull: boolean) {
    const startUs = cluster.world.now;
    expect(await cluster.world.run(() => running().every(({ host }) => host?.quotas.full.has('shop') === isFull))).toBe(
      true,
    );
    expect(cluster.world.now - startUs).toBeLessThan(PROMISED_US);
  }
  async function pass(us: number) {
    const endUs = cluster.world.now + us;
    await cluster.world.run(() => cluster.world.now >= endUs);
  }
  async function fill() {
    for (let shard = 0; shard < SHARDS; shard++) await write(shard, 'big', 0.3 * QUOTA_BYTES);
    await becomes(true);
  }
  return { cluster, keyOf, write, becomes, pass, fill };
}

it('the parts of all shards add up, and a full namespace takes only deletions', async () => {
  const { cluster, keyOf, write, becomes, fill } = await aCluster();
  await fill();
  for (let shard = 0; shard < SHARDS; shard++) {
    await expect(write(shard, 'more', 1)).rejects.toMatchObject(REFUSAL);
    await write(shard, 'more', QUOTA_BYTES, 'other');
  }
  const prepare = prepareOf(1, { txn: 'p', writes: { [keyOf(1, 'more')]: 'x' } });
  await expect(cluster.ask(prepare)).rejects.toMatchObject(REFUSAL);
  await write(0, 'big', undefined);
  await becomes(false);
  expect(await write(1, 'more', 1)).toMatchObject({ record: { state: 'committed' } });
});

it('a full namespace takes a drop, and then has room again', async () => {
  const { cluster, write, becomes, pass, fill } = await aCluster();
  await fill();
  await pass(PROMISED_US);
  const written = await write(0, 'last', undefined, 'other');
  const upTo = (written as { record: { commitTs: bigint } }).record.commitTs;
  const [start, end] = [Buffer.from('\0synod/n/shop/'), Buffer.from('\0synod/n/shop0')];
  await cluster.ask({ kind: 'drop-range', shard: 0, start, end, upTo });
  await becomes(false);
});

it('overwrites of one key never fill a quota', async () => {
  const { cluster, write, pass } = await aCluster();
  for (let round = 0; round < 20; round++) {
    await write(0, 'same', 0.6 * QUOTA_BYTES);
    await pass(1_000_000);
  }
  await pass(PROMISED_US);
  expect(cluster.nodes[0]?.host?.quotas.all()[0]?.usedBytes).toBeCloseTo(0.6 * QUOTA_BYTES, -2);
});

it('small writes after a long rest fill a quota', async () => {
  const { write, becomes, pass } = await aCluster();
  await write(0, 'big', 0.97 * QUOTA_BYTES);
  await pass(120_000_000);
  for (let at = 0; at < 40; at++) await write(1, `small${at}`, 100).catch(() => undefined);
  await becomes(true);
});

it.each([2, 3, 4])('a quota holds through the loss of every leader, and follows deletions (seed %i)', async (seed) => {
  const { cluster, write, becomes, fill } = await aCluster(seed);
  await fill();
  for (const node of cluster.nodes) {
    node.kill('power');
    for (let shard = 0; shard < SHARDS; shard++) await expect(write(shard, 'more', 1)).rejects.toThrow();
    node.start();
    await cluster.ready();
  }
  await write(2, 'big', undefined);
  cluster.leaderOf(2)?.kill('power');
  await becomes(false);
});

it('a namespace at rest writes no metadata, and a removed quota leaves none', async () => {
  const { cluster, becomes, pass, fill } = await aCluster();
  const records = async () =>
    (await cluster.coordination.range(Buffer.from('\0synod/quotas/'), Buffer.from('\0synod/quotas0'))).entries;
  await fill();
  await pass(PROMISED_US);
  const before = await records();
  await pass(PROMISED_US);
  expect(await records()).toEqual(before);
  await setQuota(cluster.coordination, 'shop', undefined);
  await becomes(false);
  expect(await records()).toEqual([]);
});
