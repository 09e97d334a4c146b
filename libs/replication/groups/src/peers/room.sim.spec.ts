import { DEFAULT_LOG_LIMITS, type LogLimits } from '../options';
import { WordCluster } from '../testing/word-cluster';

const SECOND_US = 1_000_000;
const MIB = 1 << 20;
const RESERVE = 8 * MIB;
const WORD = 'x'.repeat(64 << 10);
/** Number of words that take a MiB. */
const WORDS_PER_MIB = 16;

/** Cluster whose group 0 is led by the first node. */
class Cluster extends WordCluster {
  static async start(logLimits: LogLimits = DEFAULT_LOG_LIMITS, seed = 1): Promise<Cluster> {
    const cluster = new Cluster(seed, { logLimits });
    await cluster.awaitLeaders();
    await cluster.write(0, 'first');
    await cluster.pass(1);
    return cluster;
  }

  room(node: number) {
    return this.nodes[node]!.host!.host.room;
  }

  count(node: number): number {
    const { machines, store } = this.nodes[node]!.host!;
    return machines[0]!.count(store);
  }

  /** Gives a node a reading of its disk, and waits for its heartbeats. */
  async measure(node: number, freeBytes: number): Promise<void> {
    this.room(node).measured({ freeBytes, reserveBytes: RESERVE, isFull: freeBytes < RESERVE });
    await this.pass(1);
  }

  async writeMib(mib: number): Promise<void> {
    for (let index = 0; index < mib * WORDS_PER_MIB; index++) await this.write(0, WORD);
  }

  async pass(seconds: number): Promise<void> {
    await this.world.run(this.world.now + seconds * SECOND_US);
  }
}

it('a full follower stores nothing while the others have room, and catches up when it has room too', async () => {
  const cluster = await Cluster.start();
  await cluster.measure(2, MIB);
  await cluster.writeMib(1);
  await cluster.pass(2);
  expect([cluster.count(2), cluster.room(0).blockerOf('g0')]).toEqual([1, undefined]);
  await cluster.measure(2, Infinity);
  expect(cluster.agrees(0)).toBe(true);
});

it('a full follower votes if the others form no quorum with room', async () => {
  const cluster = await Cluster.start();
  await cluster.measure(2, MIB);
  await cluster.write(0, 'missed');
  await cluster.measure(1, MIB);
  expect(cluster.room(0).blockerOf('g0')).toBe('n2');
  void cluster.leaderOf(0)!.propose(Buffer.from('deletion'));
  await cluster.pass(1);
  expect([0, 1, 2].map((node) => cluster.count(node))).toEqual([3, 3, 3]);
});

it('a full follower that does not hear the other follower gets no new data', async () => {
  const cluster = await Cluster.start();
  await cluster.measure(2, 1);
  cluster.world.network.cut([
    { from: 'n2', to: 'n3' },
    { from: 'n3', to: 'n2' },
  ]);
  await cluster.pass(3);
  await cluster.writeMib(4);
  expect(cluster.room(2).blockerOf('g0')).toBeUndefined();
  await cluster.pass(2);
  expect(cluster.count(2)).toBeLessThan(2 * WORDS_PER_MIB);
});

it('a full follower that is needed again catches up only with a part of its free space', async () => {
  const cluster = await Cluster.start();
  await cluster.measure(2, 6 * MIB);
  await cluster.writeMib(6);
  await cluster.measure(1, 6 * MIB);
  await cluster.pass(3);
  expect(cluster.count(2)).toBeGreaterThan(1);
  expect(cluster.count(2)).toBeLessThan(3 * WORDS_PER_MIB);
});

it('a full follower that lags leaves the election to one that has the log', async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const cluster = await Cluster.start(DEFAULT_LOG_LIMITS, seed);
    await cluster.measure(2, 1);
    await cluster.writeMib(3);
    await cluster.pass(1);
    cluster.nodes[0]!.kill('process');
    await cluster.write(0, 'deletion');
    expect(cluster.leaderOf(0)?.status().leader).toBe('n2');
    expect(cluster.count(2)).toBeLessThan(2 * WORDS_PER_MIB);
  }
});

it('a follower that catches up stops before it has used up its reserve, without a new reading', async () => {
  const cluster = await Cluster.start();
  await cluster.measure(2, MIB);
  await cluster.writeMib(6);
  await cluster.measure(2, RESERVE + MIB);
  await cluster.pass(3);
  expect(cluster.count(2)).toBeGreaterThan(1);
  expect(cluster.count(2)).toBeLessThan(4.5 * WORDS_PER_MIB);
});

it('the download of a snapshot waits while the disk is full', async () => {
  const cluster = await Cluster.start({ ...DEFAULT_LOG_LIMITS, tailInstances: 4 });
  await cluster.measure(2, MIB);
  await cluster.writeMib(16);
  await cluster.pass(3);
  await cluster.measure(2, RESERVE + MIB);
  await cluster.pass(3);
  expect(cluster.count(2)).toBe(1);
  await cluster.measure(2, Infinity);
  await cluster.pass(3);
  expect(cluster.count(2)).toBe(cluster.count(0));
});

it('a full node is unfit to lead, unless all are full', async () => {
  const cluster = await Cluster.start();
  await cluster.measure(0, MIB);
  await cluster.measure(1, MIB);
  expect(cluster.room(0).lacks()).toBe('room on its disk');
  await cluster.measure(2, MIB);
  expect(cluster.room(0).lacks()).toBeUndefined();
});
