import type { NetworkShape } from '@synod/simulation';
import { peerProtocol } from '../links/peer-codec';
import { GROUPS, NODES, WordCluster } from '../testing/word-cluster';

const SECOND_US = 1_000_000;

/** Three nodes whose services lack what the test says. */
async function bench(network: Partial<NetworkShape> = {}) {
  const lacking = new Set<string>();
  /** Links as `from>to`. */
  const blocked = new Set<string>();
  const told: string[] = [];
  const probed: string[] = [];
  const cluster = new WordCluster(1, {
    network,
    serviceOf: (name) => ({
      lacks: () => (lacking.has(name) ? 'timestamps' : undefined),
      hasRoute: (peer) => !blocked.has(`${name}>${peer}`),
      probe: (probe) => {
        if (probe.kind === 'oracle') told.push(name);
        if (probe.kind === 'peer') probed.push(`${name}>${probe.nodeId}`);
        return Promise.resolve(true);
      },
    }),
  });
  await cluster.awaitLeaders();
  const leadersAfter = async (seconds: number): Promise<(string | undefined)[]> => {
    await cluster.world.run(cluster.world.now + seconds * SECOND_US);
    return Array.from({ length: GROUPS }, (_, index) => cluster.leaderOf(index)?.status().leader);
  };
  const mayLead = (node: string, voters = NODES): boolean | undefined =>
    cluster.nodes[1]?.host?.host.mayLead(node, {
      version: 0,
      highestId: 3,
      members: voters.map((nodeId, index) => ({ replicaId: index + 1, nodeId, learner: false })),
    });
  expect(await leadersAfter(1)).toEqual(['n1', 'n2', 'n3', 'n1']);
  return { cluster, lacking, blocked, told, probed, leadersAfter, mayLead };
}

it('a leader that lacks something spreads its groups over the other nodes, and may lead again afterwards', async () => {
  const { lacking, told, leadersAfter, mayLead } = await bench();
  lacking.add('n1');
  expect(await leadersAfter(2)).toEqual(['n1', 'n2', 'n3', 'n1']);
  expect([told.sort(), mayLead('n1')]).toEqual([['n2', 'n3'], false]);
  expect(await leadersAfter(2)).toEqual(['n2', 'n2', 'n3', 'n3']);
  lacking.clear();
  await leadersAfter(1);
  expect(mayLead('n1')).toBe(true);
});

it('no leadership moves while all nodes lack the same', async () => {
  const { lacking, leadersAfter } = await bench();
  for (const name of NODES) lacking.add(name);
  for (let round = 0; round < 10; round++) expect(await leadersAfter(1)).toEqual(['n1', 'n2', 'n3', 'n1']);
});

it.each([
  ['nobody can call', ['n2>n1', 'n3>n1']],
  ['can call nobody', ['n1>n2', 'n1>n3']],
])('a leader that %s hands over', async (_, links) => {
  const { blocked, leadersAfter, mayLead } = await bench();
  for (const link of links) blocked.add(link);
  expect(await leadersAfter(5)).toEqual(['n2', 'n2', 'n3', 'n3']);
  expect(mayLead('n1')).toBe(false);
});

it('a node that has handed over may lead again only after its links have worked for a while', async () => {
  const { blocked, leadersAfter, mayLead } = await bench();
  const block = (): void => ['n2>n1', 'n3>n1'].forEach((link) => blocked.add(link));
  block();
  await leadersAfter(5);
  for (let round = 0; round < 3; round++) {
    blocked.clear();
    await leadersAfter(3);
    expect(mayLead('n1')).toBe(false);
    block();
    await leadersAfter(1);
  }
  blocked.clear();
  await leadersAfter(7);
  expect(mayLead('n1')).toBe(true);
});

it('a node checks a peer from which another peer is cut off', async () => {
  const { blocked, probed, leadersAfter } = await bench();
  probed.length = 0;
  blocked.add('n2>n1');
  await leadersAfter(2);
  expect(probed).toContain('n3>n1');
});

it('a leader that exchanges calls with a majority stays', async () => {
  const { blocked, leadersAfter } = await bench();
  blocked.add('n2>n1');
  expect(await leadersAfter(10)).toEqual(['n1', 'n2', 'n3', 'n1']);
});

it('a peer reaches less than this node if it has a broken link to a third, but not if that one is down', async () => {
  const { cluster, blocked, leadersAfter } = await bench();
  const reachesLess = (): boolean | undefined => cluster.nodes[1]?.host?.host.reachesLess('n1');
  blocked.add('n3>n1');
  await leadersAfter(2);
  expect(reachesLess()).toBe(true);
  cluster.nodes[2]?.kill('power');
  await leadersAfter(3);
  expect(reachesLess()).toBe(false);
});

it('a node that hears too few voters of a group may not lead it', async () => {
  const { cluster, leadersAfter, mayLead } = await bench();
  cluster.nodes[2]?.kill('power');
  await leadersAfter(3);
  expect([mayLead('n1'), mayLead('n1', ['n1', 'n3'])]).toEqual([true, false]);
});

it('a peer that is heard but does not hear counts for no majority', async () => {
  const { cluster, leadersAfter, mayLead } = await bench({ datagramProtocols: [peerProtocol().name] });
  cluster.world.network.cut([{ from: 'n1', to: 'n3' }]);
  await leadersAfter(3);
  expect([mayLead('n1'), mayLead('n1', ['n1', 'n3'])]).toEqual([true, false]);
});

it('an unfit leader passes over a voter that does not hear it', async () => {
  const { cluster, lacking, leadersAfter } = await bench({ datagramProtocols: [peerProtocol().name] });
  cluster.world.network.cut([{ from: 'n1', to: 'n2' }]);
  lacking.add('n1');
  const [first, , , last] = await leadersAfter(5);
  expect([first, last]).toEqual(['n3', 'n3']);
});

it('an idle leader whose disk hangs hands over, although it proposes nothing', async () => {
  const { cluster, leadersAfter } = await bench();
  cluster.nodes[0]?.disk.stop();
  await cluster.write(1, 'word');
  expect(await leadersAfter(10)).not.toContain('n1');
});

it('a leader whose hung disk blocks a proposal and the transfer resigns', async () => {
  const { cluster, leadersAfter } = await bench();
  cluster.world.network.cut([
    { from: 'n1', to: 'n3' },
    { from: 'n3', to: 'n1' },
  ]);
  await leadersAfter(3);
  cluster.nodes[0]?.disk.stop();
  void cluster.leaderOf(0)?.propose(Buffer.from('word'));
  expect(['n2', 'n3']).toContain((await leadersAfter(10))[0]);
});

it('an idle leader that is heard but hears nobody makes way', async () => {
  const { cluster, leadersAfter } = await bench({ datagramProtocols: [peerProtocol().name] });
  cluster.world.network.cut(['n2', 'n3'].map((from) => ({ from, to: 'n1' })));
  await leadersAfter(8);
  expect(cluster.nodes[0]?.host?.groups.filter((group) => group.status().role === 'leader')).toEqual([]);
});

it('a leader whose peer has long been down still waits before it hands over for a lack', async () => {
  const { cluster, lacking, leadersAfter } = await bench();
  cluster.nodes[2]?.kill('power');
  await leadersAfter(10);
  lacking.add('n1');
  expect([(await leadersAfter(2))[0], (await leadersAfter(3))[0]]).toEqual(['n1', 'n2']);
});

it('a leader stays when the disk of its only follower works again after a hang', async () => {
  const { cluster, leadersAfter } = await bench();
  cluster.nodes[2]?.kill('power');
  cluster.nodes[1]?.disk.stop();
  void cluster.leaderOf(0)?.propose(Buffer.from('word'));
  await leadersAfter(8);
  cluster.nodes[1]?.disk.resume();
  for (let round = 0; round < 8; round++) expect((await leadersAfter(1))[0]).toBe('n1');
});

/** Slows the disk of the leader n1 down while n3 has a fault, and returns the next leader. */
async function leaderAfterSlowDisk(fault: 'cut' | 'down') {
  const { cluster, leadersAfter } = await bench();
  if (fault === 'down') cluster.nodes[2]?.kill('power');
  else
    cluster.world.network.cut([
      { from: 'n1', to: 'n3' },
      { from: 'n3', to: 'n1' },
    ]);
  await leadersAfter(3);
  cluster.nodes[0]?.disk.delaySyncs(700_000, 700_000);
  for (let round = 0; round < 10; round++) await cluster.write(0, 'word');
  return (await leadersAfter(1))[0];
}

it('a leader with a slow disk hands over if it is cut off from a running node', async () => {
  expect(await leaderAfterSlowDisk('cut')).toBe('n2');
});

it('a leader with a slow disk stays if the other node is down, because its vote is needed anyway', async () => {
  expect(await leaderAfterSlowDisk('down')).toBe('n1');
});

it('an idle leader that lacks something and is cut off steps down', async () => {
  const { cluster, lacking, leadersAfter } = await bench();
  lacking.add('n1');
  cluster.world.network.cut(
    ['n2', 'n3'].flatMap((name) => [
      { from: 'n1', to: name },
      { from: name, to: 'n1' },
    ]),
  );
  await leadersAfter(6);
  expect(cluster.nodes[0]?.host?.groups.filter((group) => group.status().role === 'leader')).toEqual([]);
});

it('a node whose disk hangs may not lead, and counts for no majority, until the disk works', async () => {
  const { cluster, leadersAfter, mayLead } = await bench();
  const [, , third] = cluster.nodes;
  third?.disk.stop();
  await cluster.write(0, 'word');
  await leadersAfter(6);
  expect([third?.host?.host.hasHungDisk, mayLead('n3')]).toEqual([true, false]);
  expect([mayLead('n1'), mayLead('n1', ['n1', 'n3'])]).toEqual([true, false]);
  third?.disk.resume();
  await leadersAfter(2);
  expect([third?.host?.host.hasHungDisk, mayLead('n3')]).toEqual([false, true]);
});

it('a node whose disk hangs grants no pre-vote, not even to its former leader', async () => {
  const { cluster, leadersAfter } = await bench();
  const [first, second, third] = cluster.nodes;
  const ballot = () => first?.host?.groups[0]?.status().promised;
  third?.disk.stop();
  await cluster.write(0, 'word');
  await leadersAfter(10);
  const before = ballot();
  second?.kill('power');
  first?.kill('power');
  first?.start();
  await leadersAfter(10);
  expect(ballot()).toEqual(before);
  third?.disk.resume();
  expect(await leadersAfter(10)).not.toContain(undefined);
});

// Invariant `leadership-moves-where-it-helps`.
it('a slow disk does not count as hung, although an append waits for two syncs', async () => {
  const { cluster, leadersAfter } = await bench();
  for (const { disk } of cluster.nodes) disk.delaySyncs(4.5 * SECOND_US, 4.5 * SECOND_US);
  for (let round = 0; round < 40; round++) {
    void cluster.leaderOf(round % GROUPS)?.propose(Buffer.from('word'));
    expect(await leadersAfter(0.5)).toEqual(['n1', 'n2', 'n3', 'n1']);
    expect(cluster.nodes.map(({ host }) => host?.host.hasHungDisk)).toEqual([false, false, false]);
  }
});

it('a hand-over for broken links is not put off when the leader begins to lack something too', async () => {
  const { blocked, lacking, leadersAfter } = await bench();
  for (const link of ['n1>n2', 'n1>n3']) blocked.add(link);
  expect(await leadersAfter(2)).toEqual(['n1', 'n2', 'n3', 'n1']);
  lacking.add('n1');
  expect(await leadersAfter(2)).toEqual(['n2', 'n2', 'n3', 'n3']);
});

it('a leader that has stepped down for its slow disk does not depose its successor', async () => {
  const { cluster, leadersAfter } = await bench();
  // A group that has rested would begin its wait anew.
  for (let round = 0; round < 100; round++) {
    await cluster.write(2, 'word');
    await leadersAfter(0.1);
  }
  cluster.nodes[2]?.disk.delaySyncs(1.5 * SECOND_US, 1.5 * SECOND_US);
  void cluster.leaderOf(2)?.propose(Buffer.from('word'));
  const leaders: (string | undefined)[] = [];
  for (let round = 0; round < 200; round++) {
    const [, , leader] = await leadersAfter(0.05);
    if (leader !== leaders.at(-1)) leaders.push(leader);
  }
  expect(leaders).toEqual(['n3', undefined, expect.stringMatching(/n[12]/)]);
});

it('a node takes nothing over soon after a slow sync, although a quick one has followed', async () => {
  const { cluster, leadersAfter } = await bench();
  const transfer = async (): Promise<string | undefined> => {
    void cluster.leaderOf(0)?.transferLeadership('n2');
    return (await leadersAfter(2))[0];
  };
  for (const delayUs of [2 * SECOND_US, 0]) {
    cluster.nodes[1]?.disk.delaySyncs(delayUs, delayUs);
    await cluster.write(0, 'word');
    await leadersAfter(0.1 + delayUs / SECOND_US);
  }
  expect(await transfer()).toBe('n1');
  await leadersAfter(10);
  expect(await transfer()).toBe('n2');
});

it('an idle leader makes way if one follower only hears it, and the other is only heard', async () => {
  const { cluster, leadersAfter } = await bench({ datagramProtocols: [peerProtocol().name] });
  cluster.world.network.cut([
    { from: 'n2', to: 'n1' },
    { from: 'n1', to: 'n3' },
  ]);
  expect((await leadersAfter(10))[0]).toMatch(/n[23]/);
});
