import { GROUPS, NODES, WordCluster } from '../testing/word-cluster';

const SECOND_US = 1_000_000;
const SPREAD = ['n1', 'n2', 'n3', 'n1'];
const CONFIGURATION = {
  version: 0,
  highestId: 3,
  members: NODES.map((nodeId, index) => ({ replicaId: index + 1, nodeId, learner: false })),
};

async function bench(seed = 1) {
  const cordoned = new Set<string>();
  const cluster = new WordCluster(seed, {
    serviceOf: (name) => ({ isCordoned: () => cordoned.has(name), probe: () => Promise.resolve(true) }),
  });
  const { world } = cluster;
  await cluster.awaitLeaders();
  const pass = (seconds: number) => world.run(world.now + seconds * SECOND_US);
  const leaders = () => Array.from({ length: GROUPS }, (_, index) => cluster.leaderOf(index)?.status().leader);
  const hostOf = (name: string) => cluster.nodes.find((node) => node.name === name)!.host!;
  const sickAt = (name: string) => hostOf(name).host.sickPeers();
  const mayLead = (name: string) => hostOf('n2').host.mayLead(name, CONFIGURATION);
  const linksOf = (name: string, others = NODES.filter((other) => other !== name)) =>
    others.flatMap((other) => [
      { from: name, to: other },
      { from: other, to: name },
    ]);
  const stall = async (name: string, seconds: number, runSeconds: number) => {
    world.node(name).pause();
    await pass(seconds);
    world.node(name).resume();
    await pass(runSeconds);
  };
  await pass(2);
  expect(leaders()).toEqual(SPREAD);
  return { cluster, world, cordoned, pass, leaders, sickAt, mayLead, linksOf, stall };
}

it('a leader that loses packets hands over, and its peers name the symptom', async () => {
  const { world, pass, leaders, sickAt, mayLead, linksOf } = await bench();
  world.network.lose(linksOf('n1'), 300);
  await pass(15);
  expect(leaders()).not.toContain('n1');
  expect([sickAt('n2'), mayLead('n1')]).toEqual([[{ nodeId: 'n1', symptom: 'loses-packets' }], false]);
  expect(sickAt('n1')).toEqual([]);
});

it('a node that restarts once is not sick, but one that keeps restarting is', async () => {
  const { world, pass, sickAt } = await bench();
  const restart = async () => {
    world.node('n1').kill('process');
    await pass(3);
    world.node('n1').start();
    await pass(5);
    return sickAt('n2');
  };
  expect(await restart()).toEqual([]);
  expect(await restart()).toEqual([{ nodeId: 'n1', symptom: 'comes-and-goes' }]);
  world.node('n1').kill('process');
  await pass(20);
  expect(sickAt('n2')).toEqual([]);
});

it('a node that has stalled may lead again only after a time of health that grows', async () => {
  const { pass, mayLead, sickAt, stall } = await bench();
  const secondsUntilFit = async () => {
    for (let count = 0; count < 2; count++) await stall('n1', 2, 1);
    expect(sickAt('n2')).toEqual([{ nodeId: 'n1', symptom: 'stalls' }]);
    let seconds = 1;
    for (; !mayLead('n1'); seconds++) await pass(1);
    return Math.floor(seconds / 5) * 5;
  };
  expect([await secondsUntilFit(), await secondsUntilFit(), await secondsUntilFit()]).toEqual([10, 20, 40]);
});

it('followers wait no longer for a sick leader than for a dead one', async () => {
  const { cluster, world, pass, leaders, stall } = await bench();
  for (let count = 0; count < 3; count++) await stall('n1', 1.9, 1);
  // It wins the group and stalls again, before it can hand over.
  void cluster.leaderOf(0)?.transferLeadership('n1');
  await world.run(() => leaders()[0] === 'n1');
  await pass(0.02);
  world.node('n1').pause();
  await pass(1.8);
  expect(cluster.nodes.slice(1).map(({ host }) => host?.groups[0]?.status().role)).toContain('leader');
});

it.each([100, 300])('no node is sick while all lose %i of 1,000 packets', async (permille) => {
  const { world, pass, sickAt, linksOf } = await bench();
  world.network.lose([...linksOf('n1'), ...linksOf('n2')], permille);
  for (let second = 0; second < 180; second++) {
    await pass(1);
    expect(NODES.flatMap(sickAt)).toEqual([]);
  }
});

it('no node is sick while all stall in turn', async () => {
  const { sickAt, stall } = await bench();
  for (let round = 0; round < 10; round++)
    for (const name of NODES) {
      await stall(name, 1.5, 5);
      expect(NODES.flatMap(sickAt)).toEqual([]);
    }
});

it('one bad link makes neither of its ends sick', async () => {
  const { world, pass, sickAt, linksOf } = await bench();
  world.network.lose(linksOf('n1', ['n2']), 300);
  for (let second = 0; second < 60; second++) {
    await pass(1);
    expect(NODES.flatMap(sickAt)).toEqual([]);
  }
});

it('a cordoned leader hands over, but nothing moves while all nodes are cordoned', async () => {
  const { cordoned, pass, leaders, mayLead } = await bench();
  cordoned.add('n1');
  await pass(1);
  expect([leaders(), mayLead('n1')]).toEqual([['n2', 'n2', 'n3', 'n3'], false]);
  for (const name of NODES) cordoned.add(name);
  await pass(3);
  const settled = leaders();
  for (let second = 0; second < 10; second++) {
    await pass(1);
    expect(leaders()).toEqual(settled);
  }
});
