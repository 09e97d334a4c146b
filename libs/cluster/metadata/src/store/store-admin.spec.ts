import { PlannerBench } from '../testing/planner-bench';
import { DEFAULT_SETTINGS, STORE_VERSION } from '../store-records';
import { spanCodec, spanKey } from './spans';
import { publishSplit } from './split-orders';
import { readStoreState } from './store-state';

/** Checks that a command fails with the given message and writes nothing. */
async function expectRefusal(bench: PlannerBench, command: Promise<unknown>, message: RegExp): Promise<void> {
  const revision = bench.coordination.currentRevision;
  await expect(command).rejects.toThrow(message);
  expect(bench.coordination.currentRevision).toBe(revision);
}

const stateOfFirst = async (bench: PlannerBench) => (await bench.state()).nodes[0]?.state;

describe('drain', () => {
  it.each([
    [0, 's1', /no shards yet/],
    [1, 's1', /last node.*synod node add/],
    [3, 's1', /needs 3 nodes, and 2 would remain.*synod settings --replicas 1/],
    [4, 's9', /no storage node "s9".*synod node list/],
  ])('is refused with %i nodes for %s', async (nodeCount, nodeId, message) => {
    const bench = await PlannerBench.bootstrapped(nodeCount);
    await expectRefusal(bench, bench.admin.drain(nodeId), message);
  });

  it('does not count on a node that is gone', async () => {
    const bench = await PlannerBench.bootstrapped(4);
    bench.stop('s4');
    await bench.wait(601);
    await expectRefusal(bench, bench.admin.drain('s1'), /2 would remain/);
  });

  it('succeeds for only one of two nodes that count on each other', async () => {
    const { admin } = await PlannerBench.bootstrapped(4);
    const results = await Promise.allSettled([admin.drain('s1'), admin.drain('s2')]);
    expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  });

  it('can be repeated, outlasts a lost disk, and can be undone', async () => {
    const bench = await PlannerBench.bootstrapped(4);
    await bench.admin.drain('s1');
    await bench.admin.drain('s1');
    bench.start('s1', { incarnation: 'second' });
    expect(await stateOfFirst(bench)).toBe('draining');
    await bench.admin.undrain('s1');
    expect(await stateOfFirst(bench)).toBe('active');
  });
});

describe('remove', () => {
  it.each([
    [4, [], /is running and holds 6 replicas.*synod node drain s1/],
    [3, ['s1'], /2 would remain/],
    [4, ['s1', 's2'], /4 of its shards have no majority.*start s1 or s2/],
  ])('is refused with %i nodes while %j are down', async (nodeCount, down, message) => {
    const bench = await PlannerBench.bootstrapped(nodeCount);
    bench.stop(...down);
    await expectRefusal(bench, bench.admin.remove('s1'), message);
  });

  it('skips the grace time, and frees the id only for a new data folder', async () => {
    const bench = await PlannerBench.bootstrapped(4);
    bench.stop('s1');
    await bench.admin.remove('s1');
    await bench.wait(1);
    expect(bench.ordered).toHaveLength(6);
    bench.start('s1');
    expect(await stateOfFirst(bench)).toBe('removed');
    bench.start('s1', { incarnation: 'second' });
    expect(await stateOfFirst(bench)).toBe('active');
  });
});

describe('changeSettings', () => {
  it('keeps the settings that are not named', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    await Promise.all([bench.admin.changeSettings({ paused: true }), bench.admin.changeSettings({ graceMs: 5_000 })]);
    expect((await bench.state()).settings).toEqual({
      ...DEFAULT_SETTINGS,
      storeVersion: STORE_VERSION,
      paused: true,
      graceMs: 5_000,
    });
  });

  it.each([{ replicas: 2 }, { graceMs: 0 }, { retentionMs: 2 ** 64 }, { moveBytesPerSecond: NaN }])(
    'refuses %p',
    async (change) => {
      const bench = await PlannerBench.bootstrapped(3);
      await expectRefusal(bench, bench.admin.changeSettings(change), /must be/);
    },
  );
});

it('finalizeUpgrade waits until every node is upgraded or removed', async () => {
  const old = { storeVersion: 7 };
  const bench = await PlannerBench.bootstrapped(4, old);
  const { admin } = bench;
  bench.start('t1', { service: 'txn-coordinator', ...old });
  for (const nodeId of ['s2', 's3', 's4']) bench.start(nodeId);
  await expectRefusal(bench, admin.finalizeUpgrade(), /still runs on s1, t1/);
  bench.start('t1', { service: 'txn-coordinator', storeVersion: 6 });
  await expectRefusal(
    bench,
    admin.finalizeUpgrade(),
    /older nodes are registered \(t1\): .*stop all nodes and applications/,
  );
  bench.start('t1', { service: 'txn-coordinator' });
  bench.stop('s1');
  await expectRefusal(bench, admin.finalizeUpgrade(), /s1 is down.*synod node remove s1/);
  await admin.remove('s1');
  await expectRefusal(bench, admin.finalizeUpgrade(['c1']), /c1 is down/);
  bench.start('c1', { service: 'consensus' });
  bench.start('s2', { incarnation: 'blank' });
  await admin.finalizeUpgrade(['c1']);
  expect((await bench.state()).settings.storeVersion).toBe(STORE_VERSION);
});

describe('split', () => {
  it('a repeat returns the same child, during the split and after it', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    const { admin, coordination } = bench;
    expect(await Promise.all([admin.split(0, 100), admin.split(0, 100)])).toEqual([9, 9]);
    await expectRefusal(bench, admin.split(0, 50), /splitting already/);
    await publishSplit(coordination, (await readStoreState(coordination)).descriptors[1]!);
    expect(await admin.split(0, 100)).toBe(9);
    expect((await bench.state()).shards).toHaveLength(10);
  });

  it.each([
    [8, 1, /does not exist/],
    [0, 0, /does not lie inside/],
    [1, 1, /does not lie inside/],
    [4, 100_000, /must be below/],
  ])('is refused for shard %i at slot %i', async (shard, slot, message) => {
    const bench = await PlannerBench.bootstrapped(3);
    await expectRefusal(bench, bench.admin.split(shard, slot), message);
  });

  it('is refused in a cluster of 65,536 shards', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    await bench.admin.split(0, 100);
    const { descriptors, shards } = await readStoreState(bench.coordination);
    for (let shard = shards.length; shard < 65_536; shard++)
      bench.coordination.put(spanKey(shard), spanCodec.encode({ ...descriptors[0]!, shard }));
    await expectRefusal(bench, bench.admin.split(1, 3_000), /at most 65536 shards/);
  });
});

describe('cordon', () => {
  const leaders = async (bench: PlannerBench) =>
    new Set((await bench.state()).shards.map(({ target, report }) => target?.leader ?? report.leader));

  it('takes the leaderships of a node, moves no replica, and can be undone', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    await bench.admin.cordon(['s1']);
    await bench.wait(5);
    expect(await leaders(bench)).toEqual(new Set(['s2', 's3']));
    expect((await bench.state()).shards.filter(({ target }) => target?.move)).toEqual([]);
    await bench.admin.uncordon(['s1']);
    await bench.wait(5);
    expect(await leaders(bench)).toContain('s1');
    expect((await bench.state()).settings.cordoned).toBeUndefined();
  });

  it('is refused for a master, which it would not affect', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    bench.start('m1', { service: 'mapreduce-master' });
    await bench.wait(1);
    await expectRefusal(bench, bench.admin.cordon(['m1']), /does not affect masters/);
  });

  it('takes the host of a member that is down', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    await bench.admin.cordon(['m2', '10.0.0.2'], [{ nodeId: 'm2', address: '10.0.0.2:2380' }]);
    expect((await bench.state()).settings.cordoned).toEqual(['10.0.0.2', 'm2']);
  });

  it.each([
    [[], /name at least one/],
    [['s1', 's9'], /no known node has the id or the host "s9"/],
    [['s1', 's2', 's3'], /no running storage node would be left/],
  ])('is refused for %j', async (names, message) => {
    const bench = await PlannerBench.bootstrapped(3);
    await expectRefusal(bench, bench.admin.cordon(names), message);
  });
});
