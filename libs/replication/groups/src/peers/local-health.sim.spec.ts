import { OneGroup } from '../testing/one-group';

const wait = (cluster: OneGroup, us: number) => cluster.world.run(() => false, us);

/** Stalls all nodes ten times, the leader for longest. */
async function starve(seed: number) {
  const cluster = new OneGroup(seed, ['n1', 'n2', 'n3']);
  await cluster.write();
  const leader = cluster.world.node(cluster.leader!.status().leader!);
  const followers = cluster.nodes.filter(({ name }) => name !== leader.name);
  const isReplaced = () => followers.some(({ host }) => host!.group.status().role === 'leader');
  for (let stall = 0; stall < 10; stall++) {
    for (const node of cluster.nodes) node.pause();
    await wait(cluster, 700_000);
    for (const node of followers) node.resume();
    await wait(cluster, 1_000_000);
    leader.resume();
    await wait(cluster, 500_000);
  }
  return { cluster, leader, isReplaced };
}

describe.each([1, 2, 3])('followers that stall themselves (seed %i)', (seed) => {
  it('keep a leader that stalls for 1.7 s, and replace one that stays silent', async () => {
    const { cluster, leader, isReplaced } = await starve(seed);
    expect(isReplaced()).toBe(false);
    leader.pause();
    expect(await cluster.world.run(isReplaced, 4_500_000)).toBe(true);
  });

  it('are as quick as before once they have run for 30 s', async () => {
    const { cluster, leader, isReplaced } = await starve(seed);
    expect(await cluster.world.run(isReplaced, 30_000_000)).toBe(false);
    leader.pause();
    expect(await cluster.world.run(isReplaced, 2_000_000)).toBe(true);
  });
});
