import { dispatchProtocol } from '@synod/messages';
import { QueueKeys } from '@synod/queues';
import { MoveBench } from '../testing/move-bench';
import { onePhaseOf } from '../testing/requests';

/** Cluster whose planner wants `s1` to lead shard 0. Nobody relays, and no registration expires. */
async function aBench(): Promise<MoveBench> {
  const bench = await MoveBench.start(1);
  await bench.elect('s1');
  await bench.write(1);
  return bench;
}

function linksOf(node: string, others: readonly string[]): { from: string; to: string }[] {
  return others.flatMap((other) => [
    { from: node, to: other },
    { from: other, to: node },
  ]);
}

/** Returns the leaders that shard 0 has in turn, while some seconds pass. */
async function leadersDuring(bench: MoveBench, seconds: number): Promise<string[]> {
  const leaders: string[] = [];
  const note = (): boolean => {
    const name = bench.leaderOf(0)?.name;
    if (name !== undefined && name !== leaders.at(-1)) leaders.push(name);
    return false;
  };
  await bench.world.run(note, seconds * 1_000_000);
  return leaders;
}

/** Lets the probes of some nodes find that the members cannot connect to the `hidden` nodes. */
function hide(bench: MoveBench, nodes: string[], hidden: string[]) {
  for (const name of nodes)
    jest
      .spyOn(bench.node(name).host!.routing.routes, 'isHiddenFromMembers')
      .mockImplementation(async ({ nodeId }) => hidden.includes(nodeId));
}

/** Returns the leaders that shard 0 has in turn, while a client that gets no answer from `s1` asks the followers once a second. */
async function leadersWhileAsking(bench: MoveBench, askFollowers: () => void) {
  const leaders = new Set();
  for (let second = 0; second < 15; second++) {
    if (bench.leaderOf(0)?.name === 's1') askFollowers();
    for (const name of await leadersDuring(bench, 1)) leaders.add(name);
  }
  return [...leaders];
}

/** Starts a write at a node. The returned list gets the kind of the answer or of the error. */
function writeAt(bench: MoveBench, name: string): string[] {
  const ends: string[] = [];
  const request = onePhaseOf(0, { txn: 'late', writes: { [bench.keyOf(0, 'late')]: 'value' } });
  const end = ({ kind }: { kind: string }): void => void ends.push(kind);
  void bench.node(name).host?.handle(request).then(end, end);
  return ends;
}

it('a leader without timestamps hands over, and gets the shard back only when it reaches the oracle', async () => {
  const bench = await aBench();
  const cut = linksOf('s1', ['n1']);
  bench.world.network.cut(cut);
  writeAt(bench, 's1');
  expect(await leadersDuring(bench, 40)).toEqual(['s1', expect.stringMatching(/s[23]/)]);
  await bench.write(1);
  bench.world.network.uncut(cut);
  expect((await leadersDuring(bench, 15)).slice(1)).toEqual(['s1']);
});

it('a write that waits for a timestamp is refused when the leadership ends', async () => {
  const bench = await aBench();
  bench.world.network.cut(linksOf('s1', ['n1']));
  const ends = writeAt(bench, 's1');
  await bench.until(() => !bench.node('s1').host?.replicas.leads(0));
  await bench.pass(0.1);
  expect(ends).toEqual(['not-leader']);
});

it('an outage of the oracle moves no leadership, although only one node has noticed it', async () => {
  const bench = await aBench();
  bench.world.node('n1').pause();
  const ends: string[] = [];
  void bench
    .node('s1')
    .host?.timestamps.next()
    .catch(({ kind }: { kind: string }) => ends.push(kind));
  expect(await leadersDuring(bench, 30)).toEqual(['s1']);
  expect(ends).toEqual(['unavailable']);
});

it('a node that is cut off from its leader counts the shard as without a majority only if it hears none', async () => {
  const bench = await aBench();
  const vacancies = bench.node('s2').host?.vacancies;
  bench.world.network.cut(linksOf('s2', ['s1']));
  await bench.pass(5);
  expect([vacancies?.count(), vacancies?.countWithoutMajority()]).toEqual([2, 0]);
  bench.world.network.cut(linksOf('s2', ['s3']));
  await bench.pass(5);
  expect(vacancies?.countWithoutMajority()).toBeGreaterThan(0);
});

it('a leader that the members cannot call does not hand over to a voter with the same fault', async () => {
  const bench = await MoveBench.start(1);
  // With five voters, three sound ones remain as a majority.
  for (const name of ['s4', 's5']) await bench.move('nobody', name);
  await bench.elect('s1');
  expect(bench.voters).toHaveLength(5);
  const followers = ['s2', 's3', 's4', 's5'];
  hide(bench, followers, ['s1', 's2']);
  const write = () => followers.forEach((name) => writeAt(bench, name));
  expect(await leadersWhileAsking(bench, write)).toEqual(['s1', expect.stringMatching(/s[345]/)]);
});

it('a leader that the members cannot call hands over, although only the workers of a queue miss it', async () => {
  const bench = await aBench();
  const queue = [...'abcdefgh'].find((name) => bench.routing.shardOf(Buffer.from(new QueueKeys(name).settings)) === 0)!;
  const followers = ['s2', 's3'];
  hide(bench, followers, ['s1']);
  const { transport } = bench.ports.get('s4')!;
  const ignoring = { receive: () => undefined, closed: () => undefined };
  const connections = followers.map((name) => transport.connect(dispatchProtocol(), `${name}:2500`, ignoring));
  let id = 0;
  const poll = () => connections.forEach((each) => each.send({ id: ++id, body: { kind: 'count', queue } }));
  expect(await leadersWhileAsking(bench, poll)).toEqual(['s1', expect.stringMatching(/s[23]/)]);
});

it('a leader that the members cannot call hands over, although clients ask only one of its followers', async () => {
  const bench = await aBench();
  hide(bench, ['s2', 's3'], ['s1']);
  expect(await leadersWhileAsking(bench, () => writeAt(bench, 's2'))).toEqual(['s1', expect.stringMatching(/s[23]/)]);
});

it('a leader that lacks a route hands over for as long as it cannot call most members', async () => {
  const bench = await aBench();
  const { routes } = bench.node('s1').host!.routing;
  const isCutOff = jest.spyOn(routes, 'isCutOffFromMembers').mockResolvedValue(false);
  await bench.pass(5);
  expect(isCutOff).not.toHaveBeenCalled();

  jest.spyOn(routes, 'lacksRoute', 'get').mockReturnValue(true);
  expect(await leadersDuring(bench, 10)).toEqual(['s1']);
  isCutOff.mockResolvedValue(true);
  expect(await leadersDuring(bench, 20)).toEqual(['s1', expect.stringMatching(/s[23]/)]);
  isCutOff.mockResolvedValue(false);
  expect((await leadersDuring(bench, 15)).slice(1)).toEqual(['s1']);
});

it('a leader that misses the heartbeats of one peer hands over if it cannot call most members', async () => {
  const bench = await aBench();
  const { routes } = bench.node('s1').host!.routing;
  jest.spyOn(routes, 'lacksRoute', 'get').mockReturnValue(false);
  jest.spyOn(routes, 'isCutOffFromMembers').mockResolvedValue(true);
  expect(await leadersDuring(bench, 10)).toEqual(['s1']);
  bench.world.network.cut(linksOf('s1', ['s3']));
  expect(await leadersDuring(bench, 10)).toEqual(['s1', 's2']);
});
