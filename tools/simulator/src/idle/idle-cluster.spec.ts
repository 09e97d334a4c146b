import { calmBut } from '@synod/simulation';
import { SimulatedCluster } from '../simulated-cluster';
import { IDLE_SHAPE } from './idle-area';
import { type Activity, MeteredWorld } from './wake-ups';

/** Highest numbers of timers and of received messages for each second, by kind of machine. */
const BUDGETS: Readonly<Record<string, Activity>> = {
  consensus: { timers: 7, messages: 14 },
  storage: { timers: 5, messages: 11 },
  coordinator: { timers: 1, messages: 2 },
  client: { timers: 1, messages: 2 },
};

it.each([4, 16])(
  'the nodes of an idle cluster with %i shards stay within their budgets of wake-ups',
  async (shards) => {
    const world = new MeteredWorld({ seed: 1, shape: calmBut({}) });
    const cluster = new SimulatedCluster(world, { ...IDLE_SHAPE, shards });
    cluster.start();
    expect(await world.run(() => cluster.healthy)).toBe(true);
    await world.run(world.now + 8_000_000);
    const activities = [...(await world.measure(8))];
    expect(activities).toHaveLength(world.nodes.size);
    const excessive = activities.filter(([name, { timers, messages }]) => {
      const budget = BUDGETS[name.replace(/-\d+$/, '')]!;
      return timers > budget.timers || messages > budget.messages;
    });
    expect(excessive).toEqual([]);
  },
);

it('the consensus members keep their budget of timers during a cycle of garbage collection', async () => {
  const world = new MeteredWorld({ seed: 1, shape: calmBut({}) });
  const cluster = new SimulatedCluster(world, { ...IDLE_SHAPE, clients: 2 });
  cluster.start();
  expect(await world.run(() => cluster.healthy)).toBe(true);
  await world.run(world.now + 8_000_000);
  // A cycle begins every 30 s, so one of these measurements contains one.
  for (let count = 0; count < 8; count++) {
    const activities = await world.measure(4);
    for (const { name } of cluster.consensus)
      expect(activities.get(name)?.timers).toBeLessThanOrEqual(BUDGETS['consensus']!.timers);
  }
});
