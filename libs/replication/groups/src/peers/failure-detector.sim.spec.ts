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
  return { stall, wait };
}

describe.each([1, 2, 3])('a group (seed %i)', (seed) => {
  it.each(['leader', 'follower'] as const)('learns to wait for every %s that stalls, and forgets it', async (role) => {
    const { stall, wait } = await aGroup(seed);
    const losses = [];
    for (let count = 0; count < 12; count++) losses.push(await stall(role));
    expect(losses[0]).toBe(true);
    expect(losses.slice(3)).not.toContain(true);
    await wait(30_000_000);
    expect(await stall(role)).toBe(true);
  });
});
