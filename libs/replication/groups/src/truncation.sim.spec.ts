import type { LogLimits } from './options';
import { NODES, WordCluster } from './testing/word-cluster';

/** Tiny log limits for tests. A few commands fill a segment, and lagging by more than four commands forces a snapshot. */
const TINY: LogLimits = { segmentBytes: 4 << 10, tailInstances: 4, tailBytes: 1 << 20 };
const SECOND_US = 1_000_000;
/** Size of large test values. A few of these values fill one snapshot chunk. */
const LONG_WORD = 60_000;

async function cluster(seed: number, codec = false): Promise<WordCluster> {
  const made = new WordCluster(seed, { network: { codec }, logLimits: TINY });
  await made.awaitLeaders();
  return made;
}

/** Runs the simulation until the stores are flushed and the logs are truncated. */
function rest({ world }: WordCluster): Promise<unknown> {
  return world.run(world.now + 3 * SECOND_US);
}

async function writeMany(on: WordCluster, count: number, size = 200): Promise<void> {
  for (let word = 0; word < count; word++) await on.write(0, `${word}`.padEnd(size, '.'));
}

describe('log truncation', () => {
  it('the log stays small, on disk and in memory', async () => {
    const on = await cluster(1);
    for (let round = 0; round < 6; round++) {
      await writeMany(on, 40);
      await rest(on);
    }
    for (const { host } of on.nodes) {
      const segments = await on.answer(host?.disk.list('wal') ?? Promise.resolve([]));
      expect(segments.length).toBeLessThan(6);
      expect(segments[0]).not.toBe('000000000001.wal');
      const { truncatedThrough, appliedThrough } = host?.groups[0]?.status() ?? {};
      expect(appliedThrough).toBeGreaterThanOrEqual(240);
      expect(truncatedThrough).toBe((appliedThrough ?? 0) - TINY.tailInstances);
    }
  });

  it('a truncated log begins no further segment until it grows', async () => {
    const on = await cluster(1);
    await writeMany(on, 80);
    await rest(on);
    const segments = () => on.answer(on.nodes[0]?.host?.disk.list('wal') ?? Promise.resolve([]));
    const truncated = await segments();
    expect(truncated).toHaveLength(2);
    await rest(on);
    expect(await segments()).toEqual(truncated);
  });

  // The log must append the bootstrap and the promise of idle groups again before it deletes their segment.
  it('idle groups keep their bootstrap and promise through any number of truncations and restarts', async () => {
    const on = await cluster(2);
    await on.write(1, 'once');
    await rest(on);
    const promised = on.nodes.map(({ host }) => host?.groups[1]?.status().promised.round ?? 0);
    for (let round = 0; round < 3; round++) {
      await writeMany(on, 80);
      await rest(on);
      for (const node of on.nodes) node.kill('power');
      for (const node of on.nodes) node.start();
      await on.world.run(() => on.nodes.every(({ host }) => host !== undefined));
      on.nodes.forEach(({ host }, index) => {
        expect(host?.groups[1]?.status().promised.round).toBeGreaterThanOrEqual(promised[index] ?? 0);
      });
      await on.awaitLeaders();
    }
    expect(await on.write(1, 'again')).toBe(2);
  });

  it.each([11, 12, 13, 14, 15, 16])('repeated power cuts lose no acknowledged word (seed %i)', async (seed) => {
    const on = await cluster(seed);
    let words = 0;
    for (let round = 0; round < 8; round++) {
      for (let word = 0; word < 12; word++) words = await on.write(0, `${round}.${word}`.padEnd(300, '.'));
      const node = on.nodes[round % NODES.length];
      node?.kill('power');
      await on.world.run(on.world.now + (round % 4) * SECOND_US);
      node?.start();
    }
    expect(words).toBeGreaterThanOrEqual(96);
    expect(await on.world.run(() => on.agrees(0))).toBe(true);
    expect(await on.write(0, 'last')).toBe(words + 1);
  });
});

describe('a node that missed truncated entries', () => {
  /** Returns a cluster whose node `n3` is down and will need a snapshot. */
  async function behind(seed: number, codec = false): Promise<WordCluster> {
    const on = await cluster(seed, codec);
    await writeMany(on, 3);
    await rest(on);
    on.nodes[2]?.kill('power');
    await writeMany(on, 30, LONG_WORD);
    await rest(on);
    return on;
  }

  /** Waits until the word at the given index is replicated to node n3. Returns false after 20 simulated seconds. */
  function arrives(on: WordCluster, word: number): Promise<boolean> {
    const key = Buffer.from([0xfe, 1, 0, ...Buffer.from('word'), 0, 0, 0, word]);
    return on.world.run(() => on.nodes[2]?.host?.store.get(key) !== undefined, 20 * SECOND_US);
  }

  it.each([false, true])('the node continues from a snapshot of a peer (over protobuf: %s)', async (codec) => {
    const on = await behind(21, codec);
    on.nodes[2]?.start();
    expect(await on.world.run(() => on.agrees(0), 60 * SECOND_US)).toBe(true);
    expect(on.world.probes.counts().get('snapshot-installed')).toBe(1);
    const words = await on.write(0, 'after');
    expect(await on.world.run(() => on.agrees(0))).toBe(true);
    // The installed state must survive a restart, and n3 must continue with the log entries after the snapshot.
    on.nodes[2]?.kill('power');
    on.nodes[2]?.start();
    expect(await on.world.run(() => on.agrees(0), 60 * SECOND_US)).toBe(true);
    expect(await on.write(0, 'last')).toBe(words + 1);
  });

  it.each([31, 32, 33, 34, 35, 36])(
    'a power cut at any time never leaves half a snapshot as the state (seed %i)',
    async (seed) => {
      const on = await behind(seed);
      const node = on.nodes[2];
      for (let crash = 0; crash < 4; crash++) {
        node?.start();
        expect(await arrives(on, 1 + ((seed + crash * 11) % 33))).toBe(true);
        node?.kill('power');
      }
      // Cut the power shortly before or after the transaction that installs the snapshot.
      node?.start();
      await arrives(on, 33);
      await on.world.run(on.world.now + (seed - 30) * 400);
      node?.kill('power');
      node?.start();
      expect(await on.world.run(() => on.agrees(0), 60 * SECOND_US)).toBe(true);
      await on.write(0, 'after');
      expect(await on.world.run(() => on.agrees(0))).toBe(true);
    },
  );

  it('a broken transfer continues where it stopped', async () => {
    const on = await behind(41);
    on.nodes[2]?.start();
    const direction = { from: 'n1', to: 'n3' };
    const others = { from: 'n2', to: 'n3' };
    expect(await arrives(on, 1)).toBe(true);
    on.world.network.cut([direction, others]);
    await on.world.run(on.world.now + 6 * SECOND_US);
    on.world.network.uncut([direction, others]);
    const views = on.world.probes.counts().get('snapshot-begun');
    expect(await on.world.run(() => on.agrees(0), 60 * SECOND_US)).toBe(true);
    expect(on.world.probes.counts().get('snapshot-resumed')).toBeGreaterThan(0);
    expect(on.world.probes.counts().get('snapshot-begun')).toBe(views);
  });

  // A bug like this existed in etcd (etcd#18055): the process crashed when a second snapshot arrived soon after the first one.
  it('a node installs several snapshots in a row if it falls behind again', async () => {
    const on = await behind(61);
    on.nodes[2]?.start();
    const installed = (): number => on.world.probes.counts().get('snapshot-installed') ?? 0;
    for (let overtaken = 0; overtaken < 3; overtaken++) {
      const before = installed();
      await on.world.run(() => installed() > before, 20 * SECOND_US);
      on.nodes[2]?.kill('process');
      await writeMany(on, 12, LONG_WORD);
      await rest(on);
      on.nodes[2]?.start();
    }
    expect(await on.world.run(() => on.agrees(0), 60 * SECOND_US)).toBe(true);
    expect(installed()).toBeGreaterThan(3);
  });

  it('the node can become leader, and serves once it is up to date', async () => {
    const on = await behind(51);
    on.nodes[2]?.start();
    await on.world.run(() => on.nodes[2]?.host !== undefined);
    on.nodes[0]?.kill('power');
    const words = await on.write(0, 'after');
    expect(words).toBeGreaterThanOrEqual(34);
    on.nodes[0]?.start();
    expect(await on.world.run(() => on.agrees(0), 60 * SECOND_US)).toBe(true);
  });
});
