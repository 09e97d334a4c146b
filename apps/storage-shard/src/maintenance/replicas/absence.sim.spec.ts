import { MoveBench } from '../../testing/move-bench';

const ARCHIVES = Buffer.of(0, 1);
const VOTERS = ['s1', 's2', 's3'];

/** Starts a cluster in which s1 leads shard 0, and lets a node miss far more writes than the others keep in memory. */
async function missing(name: string, stateBytes = Infinity): Promise<MoveBench> {
  const bench = await MoveBench.start(1);
  for (const each of VOTERS)
    bench.node(each).host!.replicas['options'].store.approximateBytes = () => Promise.resolve(stateBytes);
  await bench.elect('s1');
  bench.aim({});
  await bench.write(6);
  await bench.pass(2);
  bench.node(name).kill('power');
  await bench.pass(2);
  await bench.write(80);
  await bench.pass(60);
  return bench;
}

const count = (bench: MoveBench, state: string): number => bench.world.probes.counts().get(state) ?? 0;
const archivedRows = (bench: MoveBench): number =>
  VOTERS.filter((name) => bench.node(name).state === 'running').reduce(
    (sum, name) => sum + bench.rowCount(name, ARCHIVES),
    0,
  );

describe('a node that was away for a minute', () => {
  it.each(['s1', 's3'])('receives each missed entry once, and the archives are then deleted: %s', async (name) => {
    const bench = await missing(name);
    bench.node(name).start();
    await bench.expectOn(...VOTERS);
    expect([count(bench, 'snapshot-begun'), count(bench, 'archive-read')]).toEqual([0, 2]);
    await bench.pass(20);
    expect(archivedRows(bench)).toBe(0);
  });

  it('finds the archive of a follower if the leader has restarted', async () => {
    const bench = await missing('s3');
    bench.node('s1').kill('process');
    bench.node('s1').start();
    await bench.pass(5);
    await bench.elect('s1');
    bench.node('s3').start();
    await bench.expectOn(...VOTERS);
    expect(count(bench, 'snapshot-begun')).toBe(0);
  });

  it('receives a snapshot if that is smaller than the missed entries', async () => {
    const bench = await missing('s3', 100_000);
    expect(archivedRows(bench)).toBe(0);
    bench.node('s3').start();
    await bench.expectOn(...VOTERS);
    expect(count(bench, 'snapshot-installed')).toBe(1);
  });
});

it('the archives for a node that stays away are deleted after ten minutes', async () => {
  const bench = await missing('s3');
  expect(archivedRows(bench)).toBeGreaterThan(0);
  await bench.pass(550);
  await bench.write(10);
  await bench.pass(2);
  expect(archivedRows(bench)).toBe(0);
});
