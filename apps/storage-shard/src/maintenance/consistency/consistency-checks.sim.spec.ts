import { slotPrefix } from '@synod/groups';
import { crc32 } from '@synod/runtime';
import { prefixOf } from '../../state/shard-groups';
import { DIGEST_KIND } from '../../state/commands';
import { MoveBench } from '../../testing/move-bench';

/** Interval of the periodic replica comparison. Long enough for a test to move a replica before the first comparison. */
const PERIOD_SECONDS = 12;
/** Last byte of the key of a stray row, which the test plants in one replica. The stray row sorts after all other rows of the shard. */
const STRAY = 0xff;

/** Starts a cluster in which s1 leads shard 0. The log is already truncated, so a new replica needs a snapshot. */
async function ledByS1(seed: number, periodSeconds = PERIOD_SECONDS): Promise<MoveBench> {
  const bench = await MoveBench.start(seed, periodSeconds * 1e6);
  await bench.elect('s1');
  await bench.write(6);
  await bench.pass(2);
  return bench;
}

/** Writes a row directly into one of the initial replicas of shard 0, bypassing the log. */
function plant(bench: MoveBench, name: string, key = STRAY, value = Buffer.of(1)): void {
  bench.storeOf(name).transaction((tx) => tx.put(Buffer.of(...slotPrefix(prefixOf(0), 0), key), value));
}

/** Adds rows to shard 0, so that a comparison of its replicas needs `count` more digests. */
function pad(bench: MoveBench, count: number): void {
  const value = Buffer.alloc(2 << 20);
  for (const name of bench.voters) for (let part = 1; part <= count; part++) plant(bench, name, STRAY - part, value);
}

const wrong = (bench: MoveBench): string[] =>
  bench.report.members
    .map(({ nodeId }) => nodeId)
    .sort()
    .filter((name) => bench.rowCount(name, Buffer.of(...prefixOf(0), STRAY)) > 0);
const stalemates = (bench: MoveBench): number => bench.world.probes.counts().get('digests-no-majority') ?? 0;

it('a replica is outvoted for a change that keeps every CRC-32', async () => {
  const bench = await ledByS1(1);
  // The two values differ by the generator polynomial.
  const [right, changed] = [Buffer.alloc(5), Buffer.from('410671db01', 'hex')];
  expect(crc32(changed)).toBe(crc32(right));
  for (const name of bench.voters) plant(bench, name, STRAY, name === 's2' ? changed : right);
  await bench.pass(PERIOD_SECONDS);
  expect(bench.world.probes.counts().get('digests-outvoted')).toBe(1);
});

describe('a wrong row of a leader', () => {
  it.each(['s1', 's3'])('is erased together with its copy, if %s finishes the move', async (leader) => {
    const bench = await ledByS1(1);
    pad(bench, 1);
    plant(bench, 's1');
    bench.order('s2', 's4');
    await bench.until(() => wrong(bench).includes('s4'));
    expect(wrong(bench)).toEqual(['s1', 's4']);
    void bench.node('s1').host?.groups.get(0)?.transferLeadership(leader);
    await bench.pass(PERIOD_SECONDS);
    expect([bench.voters, wrong(bench)]).toEqual([['s1', 's2', 's3'], []]);
  });

  it('stops no repair, and the last right replica is neither outvoted nor moved away', async () => {
    const bench = await ledByS1(2);
    plant(bench, 's1');
    bench.lose('s2');
    await bench.move('s2', 's4');
    bench.order('s3', 's5');
    await bench.pass(PERIOD_SECONDS);
    expect(wrong(bench)).toEqual(['s1', 's4', 's5']);
    bench.node('s3').kill('process');
    await bench.pass(5);
    expect(bench.voters).toEqual(['s1', 's3', 's4']);
    expect(stalemates(bench)).toBeGreaterThan(0);
  });

  it('gains no vote through the snapshot for a lagging voter', async () => {
    const bench = await ledByS1(3, 2 * PERIOD_SECONDS);
    plant(bench, 's1');
    bench.node('s2').kill('process');
    await bench.write(12);
    await bench.pass(2);
    // A restart deletes the archive from which s2 would catch up.
    for (const name of ['s1', 's3']) bench.node(name).kill('process');
    for (const name of ['s1', 's2']) bench.node(name).start();
    await bench.until(() => bench.world.probes.counts().has('snapshot-installed'));
    bench.node('s3').start();
    await bench.ready();
    expect(wrong(bench)).toEqual(['s1', 's2']);
    await bench.pass(2 * PERIOD_SECONDS);
    expect(bench.voters).toEqual(['s1', 's2', 's3']);
    expect(stalemates(bench)).toBeGreaterThan(0);
  });
});

it.each(['move', 'repair'])(
  'the copy of a %s is a witness after one equal pass, also after a restart',
  async (kind) => {
    const bench = await ledByS1(4, 2);
    if (kind === 'repair') bench.lose('s2');
    await bench.move('s2', 's4');
    await bench.pass(4);
    for (const node of bench.nodes) node.kill('process');
    for (const node of bench.nodes) node.start();
    await bench.ready();
    plant(bench, 's1');
    await bench.until(() => wrong(bench).length === 0);
    expect([bench.voters, stalemates(bench)]).toEqual([['s1', 's3', 's4'], 0]);
  },
);

it('a shard compares its replicas after a repair, without waiting for the periodic comparison', async () => {
  const bench = await ledByS1(1, 3_600);
  bench.lose('s2');
  await bench.move('s2', 's4');
  await bench.pass(10);
  const { members, comparedThroughId } = bench.report;
  expect(comparedThroughId).toBe(members.find(({ nodeId }) => nodeId === 's4')!.replicaId);
});

it('a new leader continues the pass of its predecessor', async () => {
  const bench = await ledByS1(5, 4);
  pad(bench, 2);
  plant(bench, 's3');
  const nextPart = async (name: string): Promise<void> => {
    const propose = jest.spyOn(bench.node(name).host!.groups.get(0)!, 'proposeAll');
    await bench.until(() => propose.mock.calls.some(([[command]]) => command?.[0] === DIGEST_KIND));
    propose.mockRestore();
    await bench.pass(0.1);
  };
  bench.aim({});
  for (const [from, to] of [
    ['s1', 's2'],
    ['s2', 's1'],
  ] as const) {
    await nextPart(from);
    await bench.settle(bench.node(from).host!.groups.get(0)!.transferLeadership(to));
  }
  const outvoted = (): number => bench.world.probes.counts().get('digests-outvoted') ?? 0;
  expect(outvoted()).toBe(0);
  await nextPart('s1');
  expect(outvoted()).toBe(1);
});
