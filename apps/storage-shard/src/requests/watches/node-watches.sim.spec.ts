import { World } from '@synod/simulation';
import { onePhaseOf, prepareOf } from '../../testing/requests';
import { StorageCluster } from '../../testing/storage-cluster';

const SEATS = { key: Buffer.from('seat/'), isPrefix: true };

async function aShard() {
  const cluster = new StorageCluster(new World({ seed: 1 }), 1);
  await cluster.ready();
  const put = (key: string, value: string) =>
    cluster.ask(onePhaseOf(0, { txn: key + value, writes: { [key]: value } }));
  const changesAfter = async (afterTs: bigint) => {
    const throughTs = await cluster.now();
    const answer = await cluster.ask({
      kind: 'changes',
      shard: 0,
      otherShards: [],
      keys: SEATS,
      afterTs,
      throughTs,
      keysOnly: false,
    });
    if (answer.kind !== 'changes') throw new Error(answer.kind);
    const changes = answer.changes.map(({ key, value }) => `${key.toString()}=${value?.toString()}`);
    return { changes, isComplete: answer.completeTs >= throughTs };
  };
  return { cluster, put, changesAfter };
}

it('a leader reports each change of the watched keys, and its successor finds the same in its history', async () => {
  const { cluster, put, changesAfter } = await aShard();
  await put('seat/0', 'before');
  const startTs = await cluster.now();
  expect(await changesAfter(startTs)).toEqual({ changes: [], isComplete: true });
  await put('seat/2', 'ada');
  await put('other', 'x');
  await put('seat/2', 'bob');
  const expected = { changes: ['seat/2=ada', 'seat/2=bob'], isComplete: true };
  expect(await changesAfter(startTs)).toEqual(expected);
  cluster.leaderOf(0)?.kill('power');
  expect((await changesAfter(startTs)).changes).toEqual(expected.changes);
});

it('an undecided transaction holds back the later changes of the watched keys', async () => {
  const { cluster, put, changesAfter } = await aShard();
  const startTs = await cluster.now();
  await cluster.ask(prepareOf(0, { txn: 't', writes: { 'seat/1': 'ada' } }));
  await put('seat/2', 'bob');
  expect(await changesAfter(startTs)).toEqual({ changes: [], isComplete: false });
});

it('a write wakes a waiting watch', async () => {
  const { cluster, put } = await aShard();
  const { world } = cluster;
  let seen: unknown;
  void cluster.nodes[0]?.host?.clientWatches
    .open(SEATS, {})
    .batches.next()
    .then(({ value }) => (seen = value));
  await world.run(world.now + 100_000);
  await put('seat/1', 'ada');
  await world.run(world.now + 100_000);
  expect(seen).toMatchObject({ changes: [{ key: Buffer.from('seat/1') }] });
});
