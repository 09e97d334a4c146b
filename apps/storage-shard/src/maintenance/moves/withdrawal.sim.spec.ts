import { SynodError } from '@synod/runtime';
import { MoveBench } from '../../testing/move-bench';

// Invariant `withdraws-when-spared`. Two corrupt nodes take turns only if each can see the corruption of the other.
it('a corrupt node can be spared only after the registry shows its corruption', async () => {
  const bench = await MoveBench.start(1);
  const { withdrawal, replicas, routing } = bench.node('s1').host!;
  await bench.until(() =>
    ['s2', 's3'].every((peer) => replicas.replication.isResponsive(peer, bench.incarnationOf(peer))),
  );
  withdrawal.begin(new SynodError('corrupt', 'bad block'));
  expect(withdrawal.canBeSpared).toBe(false);
  await bench.until(() => withdrawal.canBeSpared);
  expect(routing.find('storage-shard', 's1')).toMatchObject({ corrupt: true });
});
