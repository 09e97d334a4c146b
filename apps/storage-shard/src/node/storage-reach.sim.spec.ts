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
  for (const name of followers)
    jest
      .spyOn(bench.node(name).host.routing.routes, 'isHiddenFromMembers')
      .mockImplementation(async ({ nodeId }) => nodeId === 's1' || nodeId === 's2');

  const leaders = new Set();
  for (let second = 0; second < 15; second++) {
    // A client that gets no answer from the leader asks the followers.
    if (bench.leaderOf(0)?.name === 's1') for (const name of followers) writeAt(bench, name);
    for (const name of await leadersDuring(bench, 1)) leaders.add(name);
  }
  expect([...leaders]).toEqual(['s1', expect.stringMatching(/s[345]/)]);
});
