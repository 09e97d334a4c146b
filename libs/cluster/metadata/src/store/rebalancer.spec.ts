import { PlannerBench } from '../testing/planner-bench';
import { reportCodec, reportKey, settingsCodec, settingsKey } from '../store-records';

const gone = async (bench: PlannerBench) =>
  (await bench.state()).nodes.flatMap((node) => (node.gone ? node.nodeId : []));
const moves = async (bench: PlannerBench) => (await bench.state()).shards.flatMap(({ target }) => target?.move ?? []);

describe('Rebalancer', () => {
  it('sends no request while nothing changes', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    bench.coordination.fate = jest.fn(() => 'answered');
    await bench.wait(3_600);
    expect(bench.coordination.fate).not.toHaveBeenCalled();
  });

  it('replaces a node only after a whole grace time without a registration', async () => {
    const bench = await PlannerBench.bootstrapped(4);
    bench.stop('s1');
    await bench.wait(599);
    bench.start('s1');
    await bench.wait(1);
    bench.stop('s1');
    await bench.wait(599);
    expect(bench.ordered).toEqual([]);
    await bench.wait(2);
    expect(bench.ordered.map(({ from }) => from)).toEqual(Array(6).fill('s1'));
  });

  it('continues the moves of an earlier planner without rewriting them', async () => {
    const bench = await PlannerBench.bootstrapped(4);
    bench.stop('s1');
    await bench.wait(601);
    const revision = bench.coordination.currentRevision;
    bench.replacePlanner();
    await bench.wait(5);
    expect([await gone(bench), bench.coordination.currentRevision]).toEqual([['s1'], revision]);
    bench.start('s5');
    bench.start('s1');
    await bench.wait(1);
    expect(await gone(bench)).toEqual([]);
    expect(bench.ordered.at(-1)).toMatchObject({ to: expect.stringMatching(/s1|s5/) as string });
  });

  it('counts no grace time while most nodes are down', async () => {
    const bench = await PlannerBench.bootstrapped(7);
    bench.stop('s1', 's2', 's3', 's4');
    await bench.wait(3_600);
    bench.start('s4');
    await bench.wait(599);
    expect(await gone(bench)).toEqual([]);
    await bench.wait(2);
    expect(await gone(bench)).toEqual(['s1', 's2', 's3']);
  });

  it.each(['lost-request', 'lost-reply'] as const)('orders and logs its moves after a %s', async (fate) => {
    const bench = await PlannerBench.bootstrapped(3);
    let calls = 0;
    bench.coordination.fate = () => (calls++ === 0 ? fate : 'answered');
    bench.start('s4');
    await bench.wait(2);
    expect(await moves(bench)).toHaveLength(4);
    expect(new Set(bench.ordered.map(({ shard }) => shard)).size).toBe(4);
  });

  it('drops a plan that a pause has overtaken', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    const { coordination } = bench;
    const { settings } = await bench.state();
    coordination.fate = () => {
      coordination.fate = () => 'answered';
      coordination.put(settingsKey(), settingsCodec.encode({ ...settings, paused: true }));
      return 'answered';
    };
    bench.start('s4');
    await bench.wait(2);
    expect(await moves(bench)).toEqual([]);
    await bench.admin.changeSettings({ paused: false });
    await bench.wait(1);
    expect(await moves(bench)).toHaveLength(4);
  });

  it('keeps planning although a report is invalid', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    bench.coordination.put(reportKey(0), Buffer.from('{'));
    bench.start('s4');
    await bench.wait(1);
    expect(await moves(bench)).toHaveLength(4);
  });
});

describe('a node that reports a heavy load', () => {
  const leaders = async (bench: PlannerBench) => (await bench.state()).shards.map(({ target }) => target?.leader);

  async function reportLoad(bench: PlannerBench, leader: string, load: number) {
    for (const { report, target } of (await bench.state()).shards)
      if (target?.leader === leader)
        bench.coordination.put(reportKey(report.shard), reportCodec.encode({ ...report, leader, load }));
  }

  it('keeps its leaderships if the others report the same load a period later', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    const before = await leaders(bench);
    for (const load of [2_000, 20_000])
      for (const node of ['s1', 's2', 's3']) {
        await reportLoad(bench, node, load);
        await bench.wait(10);
        expect(await leaders(bench)).toEqual(before);
      }
    await bench.wait(60);
    expect(await leaders(bench)).toEqual(before);
  });

  it('keeps them through bursts, and is relieved when the load has lasted for 30 s', async () => {
    const bench = await PlannerBench.bootstrapped(3);
    const before = await leaders(bench);
    for (const load of [2_000, 0, 2_000, 0, 2_000]) {
      await reportLoad(bench, 's1', load);
      await bench.wait(29);
      expect(await leaders(bench)).toEqual(before);
    }
    await bench.wait(2);
    expect(await leaders(bench)).not.toEqual(before);
  });
});
