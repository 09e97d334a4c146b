import { PlannerBench } from '../testing/planner-bench';
import { reportKey, settingsCodec, settingsKey } from '../store-records';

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
