import { OneGroup } from './testing/one-group';

/** Timeout for a write, in microseconds. Long enough for four elections. */
const WITHIN_US = 9_000_000;

const MACHINES: Readonly<Record<number, readonly string[]>> = {
  3: ['n1', 'n2', 'n3'],
  5: ['n1', 'n2', 'n3', 'n4', 'n5'],
};

/** Blocks all connections except those between the given pairs of machines. */
function leaveOnly(cluster: OneGroup, pairs: readonly (readonly [string, string])[]): void {
  const names = cluster.nodes.map(({ name }) => name);
  const open = new Set(pairs.flatMap(([a, b]) => [`${a}>${b}`, `${b}>${a}`]));
  const cut = names
    .flatMap((from) => names.map((to) => ({ from, to })))
    .filter(({ from, to }) => from !== to && !open.has(`${from}>${to}`));
  cluster.world.network.cut(cut);
}

/** Measures how long the cluster takes to apply a command, in microseconds. Proposes the command on every member that claims to lead. */
async function progress(cluster: OneGroup, word: string): Promise<number> {
  const began = cluster.world.now;
  let done = false;
  const attempt = (): void => {
    for (const { host } of cluster.nodes) {
      if (host?.group.status().role !== 'leader') continue;
      void host.group.propose(Buffer.from(word)).then(({ kind }) => (done ||= kind === 'applied'));
    }
  };
  while (!done && cluster.world.now - began < 30_000_000) {
    attempt();
    await cluster.world.run(() => done, 200_000);
  }
  expect(done).toBe(true);
  return cluster.world.now - began;
}

async function leaderOf(cluster: OneGroup): Promise<string> {
  await cluster.write();
  return cluster.leader!.status().leader!;
}

/** Returns the links of a star topology centred on the given machine. */
function star(cluster: OneGroup, middle: string): (readonly [string, string])[] {
  return cluster.nodes.filter(({ name }) => name !== middle).map(({ name }) => [middle, name] as const);
}

// Ng, Haridi, Carbone: "Omni-Paxos: Breaking the Barriers of Partial Connectivity", EuroSys 2023, §2. The paper shows three network
// failures in which some protocols make no progress, although one member still reaches a majority. These protocols elect the member with
// the longest log, or rely on received heartbeats.
describe.each([3, 5])('progress in a partly connected group of %i', (size) => {
  const seeds = [1, 2, 3].map((seed) => seed + 10 * size);

  it.each(seeds)('quorum loss: the only member that reaches a majority replaces the leader (seed %i)', async (seed) => {
    const cluster = new OneGroup(seed, MACHINES[size]!);
    const leader = await leaderOf(cluster);
    const middle = cluster.nodes.find(({ name }) => name !== leader)!.name;
    leaveOnly(cluster, star(cluster, middle));
    expect(await progress(cluster, 'through the middle')).toBeLessThan(WITHIN_US);
    if (size === 5) expect(cluster.host(middle)!.group.status().role).toBe('leader');
  });

  it.each(seeds)(
    'constrained election: the only member that reaches a majority wins, although its log is short (seed %i)',
    async (seed) => {
      const cluster = new OneGroup(seed, MACHINES[size]!);
      const leader = await leaderOf(cluster);
      const middle = cluster.nodes.find(({ name }) => name !== leader)!.name;
      // The middle member misses a write of the other members. Then the leader dies, and only the middle member reaches a majority.
      const others = cluster.nodes.map(({ name }) => name).filter((name) => name !== middle);
      leaveOnly(
        cluster,
        others.flatMap((a) => others.map((b) => [a, b] as const)),
      );
      const missed = await cluster.write();
      cluster.world.node(leader).kill('power');
      cluster.world.network.clear();
      leaveOnly(cluster, star(cluster, middle));
      expect(await progress(cluster, 'through the middle')).toBeLessThan(WITHIN_US);
      expect(cluster.host(middle)!.has(missed)).toBe(true);
      if (size === 5) expect(cluster.host(middle)!.group.status().role).toBe('leader');
    },
  );

  it.each(seeds)(
    'chained: a member cut off from the leader does not depose it, and catches up through others (seed %i)',
    async (seed) => {
      const cluster = new OneGroup(seed, MACHINES[size]!);
      const leader = await leaderOf(cluster);
      const others = cluster.nodes.map(({ name }) => name).filter((name) => name !== leader);
      const chain = [leader, ...others];
      const deaf = chain.at(-1)!;
      // Connect the leader with all followers except the last one. Connect the last follower with the first follower only.
      const pairs = chain.slice(1, -1).map((name) => [leader, name] as const);
      leaveOnly(cluster, [...pairs, [chain[1]!, deaf] as const]);
      const before = cluster.host(leader)!.group.status().promised;
      for (let second = 0; second < 10; second++) {
        expect(await progress(cluster, `word ${second}`)).toBeLessThan(1_000_000);
        await cluster.world.run(cluster.world.now + 1_000_000);
      }
      expect(cluster.host(leader)!.group.status()).toMatchObject({ role: 'leader', promised: before });
      const caughtUp = await cluster.world.run(() => cluster.host(deaf)!.has('word 9'), WITHIN_US);
      expect(caughtUp).toBe(true);
    },
  );
});

describe('a stuck leader', () => {
  it.each([71, 72, 73])('a leader with a stuck disk steps down, and another member serves (seed %i)', async (seed) => {
    const cluster = new OneGroup(seed, MACHINES[3]!);
    const leader = await leaderOf(cluster);
    cluster.world.node(leader).disk.slow(1e12);
    expect(await progress(cluster, 'elsewhere')).toBeLessThan(WITHIN_US);
    expect(cluster.host(leader)!.group.status().role).not.toBe('leader');
  });

  it.each([74, 75, 76])(
    'a leader with a blocked event loop is replaced, and follows once it resumes (seed %i)',
    async (seed) => {
      const cluster = new OneGroup(seed, MACHINES[3]!);
      const leader = await leaderOf(cluster);
      cluster.world.node(leader).pause();
      expect(await progress(cluster, 'elsewhere')).toBeLessThan(WITHIN_US);
      cluster.world.node(leader).resume();
      const follows = await cluster.world.run(() => cluster.host(leader)!.has('elsewhere'), WITHIN_US);
      expect(follows).toBe(true);
      expect(cluster.host(leader)!.group.status().role).toBe('follower');
    },
  );
});
