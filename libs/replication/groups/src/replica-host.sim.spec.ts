import { Wal } from '@synod/wal';
import { VALUE_BYTES_MAX } from './api';
import { DEFAULT_TIMES } from './options';
import { GROUPS, NODES, WordCluster } from './testing/word-cluster';

describe('ReplicaHost', () => {
  it('a new group elects its preferred leader, and every node applies the acknowledged commands', async () => {
    const cluster = new WordCluster(1);
    await cluster.awaitLeaders();
    for (let index = 0; index < GROUPS; index++) {
      expect(cluster.leaderOf(index)?.status().leader).toBe(NODES[index % NODES.length]);
      expect(await cluster.write(index, 'hello')).toBe(1);
    }
    const everywhere = await cluster.world.run(() =>
      cluster.nodes.every((node) => node.host?.groups.every((group) => group.status().appliedThrough === 2)),
    );
    expect(everywhere).toBe(true);
  });

  it('the entries of all groups of a turn share one append to the log', async () => {
    const cluster = new WordCluster(1);
    await cluster.awaitLeaders();
    await cluster.world.run(cluster.world.now + 100_000);
    const append = jest.spyOn(Wal.prototype, 'append');
    await cluster.settle(Promise.all([0, 3].map((index) => cluster.leaderOf(index)!.propose(Buffer.from('a')))));
    const records = append.mock.calls[0]?.[0];
    append.mockRestore();
    expect(records).toMatchObject([{ group: 'g0' }, { group: 'g3' }]);
  });

  it.each([
    [5, 'applied'],
    [15, 'unknown'],
  ])('with an election timeout of 10 s, a proposal that waits %i s for its followers is %s', async (seconds, kind) => {
    const cluster = new WordCluster(1, { times: { ...DEFAULT_TIMES, electionTimeoutUs: 10_000_000 } });
    await cluster.awaitLeaders();
    await cluster.write(0, 'first');
    const followers = cluster.nodes.slice(1);
    for (const node of followers) node.pause();
    const proposed = cluster.leaderOf(0)!.propose(Buffer.from('second'));
    await cluster.world.run(cluster.world.now + seconds * 1_000_000);
    for (const node of followers) node.resume();
    expect(await cluster.settle(proposed)).toMatchObject({ kind });
  });

  it('peers exchange protobuf messages', async () => {
    const cluster = new WordCluster(2, { network: { codec: true } });
    await cluster.awaitLeaders();
    expect(await cluster.write(0, 'bytes')).toBe(1);
  });

  it('only the leader answers a read barrier, after it has applied all acknowledged commands', async () => {
    const cluster = new WordCluster(3);
    await cluster.awaitLeaders();
    await cluster.write(0, 'a');
    await cluster.write(0, 'b');
    const answers: Record<string, unknown> = {};
    for (const node of cluster.nodes) {
      void node.host?.groups[0]?.readBarrier().then((result) => (answers[node.name] = result));
    }
    await cluster.world.run(() => Object.keys(answers).length === NODES.length);
    expect(answers).toEqual({
      n1: { kind: 'ready', applied: 3 },
      n2: { kind: 'not-leader', leader: 'n1' },
      n3: { kind: 'not-leader', leader: 'n1' },
    });
  });

  it.each([11, 12, 13, 14, 15])(
    'another node leads after a power cut, and no acknowledged word is lost (seed %i)',
    async (seed) => {
      const cluster = new WordCluster(seed);
      await cluster.awaitLeaders();
      for (let word = 1; word <= 5; word++) await cluster.write(0, `w${word}`);
      const [first] = cluster.nodes;
      first?.kill('power');
      expect(await cluster.write(0, 'after')).toBeGreaterThanOrEqual(6);
      first?.start();
      const caughtUp = await cluster.world.run(
        () =>
          (first?.host?.groups[0]?.status().appliedThrough ?? 0) >=
          (cluster.leaderOf(0)?.status().chosenThrough ?? Infinity),
      );
      expect(caughtUp).toBe(true);
    },
  );

  it.each([61, 62, 63])('the end of a leader process starts an election at once (seed %i)', async (seed) => {
    const cluster = new WordCluster(seed);
    await cluster.awaitLeaders();
    await cluster.write(0, 'before');
    cluster.nodes[0]?.kill('process');
    const before = cluster.world.now;
    await cluster.awaitLeaders();
    expect(cluster.world.now - before).toBeLessThan(300_000);
    expect(await cluster.write(0, 'after')).toBe(2);
  });

  it.each([64, 65, 66])('one member that wrongly suspects the leader causes no election (seed %i)', async (seed) => {
    const cluster = new WordCluster(seed, { network: { rejectPermille: 1_000 } });
    await cluster.awaitLeaders();
    const promised = cluster.leaderOf(0)?.status().promised;
    const way = [
      { from: 'n1', to: 'n3' },
      { from: 'n3', to: 'n1' },
    ];
    cluster.world.network.cut(way);
    await cluster.world.run(cluster.world.now + 10_000_000);
    cluster.world.network.uncut(way);
    expect(await cluster.write(0, 'after')).toBe(1);
    expect(cluster.leaderOf(0)?.status()).toMatchObject({ leader: 'n1', promised });
  });

  it.each([16, 17, 18])(
    'a leadership transfer loses no word and is faster than an election (seed %i)',
    async (seed) => {
      const cluster = new WordCluster(seed, { network: { codec: seed === 16 } });
      await cluster.awaitLeaders();
      await cluster.write(0, 'before');
      const group = cluster.leaderOf(0)!;
      expect(await cluster.settle(group.transferLeadership('nobody'))).toEqual({ kind: 'no-such-voter' });
      const before = cluster.world.now;
      expect(await cluster.settle(group.transferLeadership('n3'))).toEqual({ kind: 'transferred' });
      expect(await cluster.settle(group.transferLeadership('n2'))).toEqual({ kind: 'not-leader', leader: 'n3' });
      await cluster.world.run(() => cluster.leaderOf(0)?.status().leader === 'n3');
      expect(cluster.world.now - before).toBeLessThan(200_000);
      expect(await cluster.write(0, 'after')).toBe(2);
    },
  );

  it.each([
    ['a few large', 9, 400_000],
    ['many small', 900, 4_000],
  ])('makes values of a bounded size of %s commands that one turn brings', async (_, count, bytes) => {
    const cluster = new WordCluster(71);
    await cluster.awaitLeaders();
    await cluster.write(0, 'before');
    const group = cluster.leaderOf(0)!;
    const before = group.status().chosenThrough;
    const outcomes = await cluster.settle(
      Promise.all(Array.from({ length: count }, () => group.propose(Buffer.alloc(bytes)))),
    );
    expect(new Set(outcomes.map(({ kind }) => kind))).toEqual(new Set(['applied']));
    expect(outcomes.map((outcome) => (outcome.kind === 'applied' ? outcome.result : 0))).toEqual(
      Array.from({ length: count }, (_each, index) => index + 2),
    );
    // Expected number of instances: each one contains as many commands as `VALUE_BYTES_MAX` allows.
    const values = Math.ceil(count / Math.floor(VALUE_BYTES_MAX / bytes));
    expect(group.status().chosenThrough - before).toBe(values);
  });

  it('commands that arrive while a value is in flight form the next value', async () => {
    const cluster = new WordCluster(72);
    await cluster.awaitLeaders();
    await cluster.write(0, 'before');
    const group = cluster.leaderOf(0)!;
    const before = group.status().chosenThrough;
    const outcomes = [group.propose(Buffer.from('first'))];
    cluster.world.after(1_000, () => {
      for (let word = 0; word < 100; word++) outcomes.push(group.propose(Buffer.from(`w${word}`)));
    });
    await cluster.world.run(() => outcomes.length === 101);
    await cluster.settle(Promise.all(outcomes));
    expect(group.status().chosenThrough - before).toBe(2);
  });

  it('a power cut of all nodes loses no acknowledged word', async () => {
    const cluster = new WordCluster(21);
    await cluster.awaitLeaders();
    for (let index = 0; index < GROUPS; index++)
      for (let word = 0; word < 3; word++) await cluster.write(index, `w${word}`);
    for (const node of cluster.nodes) node.kill('power');
    for (const node of cluster.nodes) node.start();
    await cluster.world.run(() => cluster.nodes.every((node) => node.host !== undefined));
    await cluster.awaitLeaders();
    for (let index = 0; index < GROUPS; index++) expect(await cluster.write(index, 'last')).toBe(4);
  });

  it('messages of a member with another data folder are ignored', async () => {
    const cluster = new WordCluster(31);
    await cluster.awaitLeaders();
    await cluster.write(1, 'before');
    const [, second, third] = cluster.nodes;
    second?.kill('power');
    const startError = await cluster.startError({ nodeId: 'n2', incarnation: 'another-disk' });
    expect(startError).toMatch(/group g0 has no replica on node n2 with data folder another-disk/);
    expect(third?.state).toBe('running');
  });

  it('three idle nodes cause fewer than 300 events a second, whatever they host', async () => {
    const cluster = new WordCluster(41);
    await cluster.awaitLeaders();
    await cluster.world.run(cluster.world.now + 5_000_000);
    const before = cluster.world.events;
    await cluster.world.run(cluster.world.now + 10_000_000);
    expect((cluster.world.events - before) / 10).toBeLessThan(300);
  });
});

// The kernel may report a failed fsync only once, and may have discarded the data. A later fsync that succeeds therefore does not prove
// that the data is on disk.
describe('a failing disk', () => {
  it.each([
    ['a sync', 'sync', 'EIO', 71],
    ['a sync', 'sync', 'EIO', 72],
    ['a write', 'write', 'EIO', 73],
    ['a write', 'write', 'ENOSPC', 74],
  ] as const)(
    'a failed %s ends the process, no promise or vote leaves afterwards, and no acknowledged word is lost (%s, %s, seed %i)',
    async (_, work, code, seed) => {
      const cluster = new WordCluster(seed);
      await cluster.awaitLeaders();
      for (let index = 0; index < GROUPS; index++) expect(await cluster.write(index, 'before')).toBe(1);
      const victim = cluster.nodes[0]!;
      const failures: { readonly name: string; readonly error: unknown }[] = [];
      const vouchedAfterwards: string[] = [];
      cluster.failed = (name, error) => failures.push({ name, error });
      cluster.observer = {
        vouched: (group, from, { message }) => {
          if (failures.length > 0 && from.nodeId === victim.name) vouchedAfterwards.push(`${group} ${message.kind}`);
        },
      };
      victim.disk.failNext(work, code);
      // The member with the failing disk leads two groups and votes in the other groups.
      const ledByVictim = cluster.leaderOf(0)!;
      const answers: string[] = [];
      void ledByVictim.propose(Buffer.from('at its end')).then(({ kind }) => answers.push(kind));
      for (const index of [1, 2]) expect(await cluster.write(index, 'during')).toBe(2);
      expect(failures.map(({ name }) => name)).toEqual([victim.name]);
      expect(failures[0]?.error).toMatchObject({ kind: 'outcome-unknown' });
      expect((failures[0]?.error as Error).message).toMatch(new RegExp(`^write-ahead log: cannot write .*${code}`));

      // A node that restarts in its process first tries to transfer its leaderships. That must not wait for ever.
      void ledByVictim.transferLeadership(NODES[1]!).then(({ kind }) => answers.push(kind));

      // The process must end. The other members must continue without it. After the failure, the process must send no message that depends
      // on its disk.
      const others = cluster.nodes.filter((node) => node !== victim).map(({ host }) => host?.groups[0]);
      const led = (): boolean => others.some((group) => group?.status().role === 'leader');
      expect(await cluster.world.run(led, 30_000_000)).toBe(true);
      await cluster.world.run(cluster.world.now + 1_000_000);
      expect({ failures: failures.length, vouchedAfterwards, answers }).toEqual({
        failures: 1,
        vouchedAfterwards: [],
        answers: ['unknown', 'not-leader'],
      });

      victim.kill(seed % 2 === 0 ? 'power' : 'process');
      victim.start();
      const groups = Array.from({ length: GROUPS }, (_, index) => index);
      for (const index of groups) await cluster.write(index, 'after');
      expect(await cluster.world.run(() => groups.every((index) => cluster.agrees(index)), 30_000_000)).toBe(true);
      for (const index of groups) {
        const words = victim.host!.machines[index]!.dump(victim.host!.store);
        expect(words).toContain('=before');
        if (index === 1 || index === 2) expect(words).toContain('=during');
        expect(words).toContain('=after');
      }
      expect(failures).toHaveLength(1);
    },
  );
});

describe('a lost log', () => {
  it('a node refuses to start if the store proves that there was a log', async () => {
    const cluster = new WordCluster(51);
    await cluster.awaitLeaders();
    await cluster.write(0, 'word');
    const [first] = cluster.nodes;
    await cluster.world.run(() => first?.host?.groups[0]?.status().appliedThrough === 2);
    // Start n1 with its old store but an empty log folder.
    const startError = await cluster.startError({ nodeId: 'n1', incarnation: 'n1-disk' }, (ports) =>
      ports.store.transaction((transaction) => transaction.put(Buffer.from('\0g0'), Buffer.from([0, 0, 0, 0, 0, 1]))),
    );
    expect(startError).toMatch(/group g0 was applied here through 1, but the write-ahead log has no record of it/);
  });
});
