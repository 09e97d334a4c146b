import { OneGroup } from '../testing/one-group';

async function aGroup(seed: number) {
  const cluster = new OneGroup(seed, ['n1', 'n2', 'n3']);
  await cluster.write();
  const wait = (us: number) => cluster.world.run(() => false, us);
  const leader = () => cluster.leader?.status().leader;
  /** Stalls some nodes for 1.7 s while a write is open. Reports whether the leader has lost its role meanwhile. */
  const stall = async (role: 'leader' | 'follower') => {
    const group = cluster.leader!;
    const stalled = cluster.nodes.filter(({ name }) => (name === leader()) === (role === 'leader'));
    for (const node of stalled) node.pause();
    if (role === 'follower') void group.propose(Buffer.from('word')).catch(() => undefined);
    await wait(1_700_000);
    const hasSteppedDown = group.status().role !== 'leader';
    for (const node of stalled) node.resume();
    await wait(3_000_000);
    return hasSteppedDown || group.status().role !== 'leader';
  };
  return { cluster, stall, wait };
}

describe.each([1, 2, 3])('a group (seed %i)', (seed) => {
  it('learns to wait for followers that stall, and forgets it', async () => {
    const { stall, wait } = await aGroup(seed);
    const losses = [];
    for (let count = 0; count < 12; count++) losses.push(await stall('follower'));
    expect(losses[0]).toBe(true);
    expect(losses.slice(3)).not.toContain(true);
    await wait(30_000_000);
    expect(await stall('follower')).toBe(true);
  });

  // A leader that stalls more often than the others is sick, and hands over.
  it('learns to wait for its leader if all nodes stall in turn, and forgets it', async () => {
    const { cluster, stall, wait } = await aGroup(seed);
    const losses = [];
    for (let count = 0; count < 12; count++) {
      losses.push(await stall('leader'));
      for (const node of cluster.nodes.filter(({ host }) => host?.group !== cluster.leader)) {
        node.pause();
        await wait(1_700_000);
        node.resume();
      }
      // The followers' patience for their own stalls has faded by then.
      await wait(9_000_000);
    }
    expect(losses[0]).toBe(true);
    expect(losses.slice(1)).not.toContain(true);
    await wait(30_000_000);
    expect(await stall('leader')).toBe(true);
  });
});
