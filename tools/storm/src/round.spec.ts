import type { Cluster } from './machines/cluster';
import { Round } from './round';
import type { Load } from './workloads/load';

const mockWorld = { nowMs: 0, faultHolds: false };

jest.mock('node:timers/promises', () => ({
  setTimeout: (ms: number) => Promise.resolve(void (mockWorld.nowMs += ms)),
}));
jest.mock('./faults/lasting', () => ({
  injectLasting: () => {
    mockWorld.faultHolds = true;
    return Promise.resolve({ what: 'a link', heal: () => Promise.resolve(void (mockWorld.faultHolds = false)) });
  },
}));

beforeEach(() => jest.spyOn(performance, 'now').mockImplementation(() => mockWorld.nowMs));
afterEach(() => jest.restoreAllMocks());

it.each([
  ['nothing', 'legal'],
  ['a workload', 'illegal'],
  ['a key', 'illegal'],
])('a lasting fault that stops %s until it heals makes the round %s', async (stopped, verdict) => {
  const stalled = (what: string): string[] => (mockWorld.faultHolds && what === stopped ? [what] : []);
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
  const { verdicts } = await round.run([], { kind: 'link', machine: 'm1', other: 'm2' });
  expect(verdicts).toMatchObject({
    'progress-under-a-lasting-fault': { verdict },
    'cluster-heals': { verdict: 'legal' },
  });
});
