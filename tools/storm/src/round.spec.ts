import type { Cluster } from './machines/cluster';
import { Round } from './round';
import type { Load } from './workloads/load';

beforeEach(() => {
  // Each look at the clock finds it an hour later, so a wait that is in vain ends at once.
  let nowMs = 0;
  jest.spyOn(performance, 'now').mockImplementation(() => (nowMs += 3_600_000));
});
afterEach(() => jest.restoreAllMocks());

it.each([
  ['nothing', 'legal'],
  ['a workload', 'illegal'],
  ['a key', 'illegal'],
])('a lasting fault that stops %s until it heals makes the round %s', async (stopped, verdict) => {
  let faultHolds = false;
  const stalled = (what: string): string[] => (faultHolds && what === stopped ? [what] : []);
  const none = (): Promise<string[]> => Promise.resolve([]);
  const cluster = { processes: [], start: none, unready: none, unrepaired: none, forgetDamage: none };
  const load = {
    workloads: [],
    surprises: [],
    start: none,
    finish: none,
    idleSince: () => stalled('a workload'),
    keysWithoutPut: () => Promise.resolve(stalled('a key')),
  };
  const round = new Round(cluster as unknown as Cluster, load as unknown as Load, () => undefined);
  const { verdicts } = await round.run([], () => {
    faultHolds = true;
    return Promise.resolve({ what: 'a link', heal: () => Promise.resolve(void (faultHolds = false)) });
  });
  expect(verdicts).toMatchObject({
    'progress-under-a-lasting-fault': { verdict },
    'cluster-heals': { verdict: 'legal' },
  });
});
