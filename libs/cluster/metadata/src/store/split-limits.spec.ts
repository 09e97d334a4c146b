import { DEFAULT_SETTINGS, type StoreSettings } from '../store-records';
import { PlannerBench } from '../testing/planner-bench';
import { type CutRules, cutRulesOf, splitLimitsFor } from './split-limits';
import { orderSplit } from './split-orders';

const GIB = 2 ** 30;

function rulesOf(own: Partial<StoreSettings>, pendingCount = 0, sizes: readonly number[] = []): CutRules {
  const settings = { ...DEFAULT_SETTINGS, ...own };
  return cutRulesOf(settings, splitLimitsFor(settings, sizes), pendingCount);
}

/** Halves the shards of one collection while they are too large, one at a time, and returns the sizes that remain. */
function afterSplits(before: readonly number[], settings: Partial<StoreSettings>): number[] {
  const { wholeBytes } = rulesOf(settings, 0, before);
  const at = before.findIndex((bytes) => bytes > wholeBytes);
  return at < 0 ? [...before] : afterSplits(before.toSpliced(at, 1, before[at]! / 2, before[at]! / 2), settings);
}

it.each([
  [0.4, 1, 4, 1],
  [3, 1, 4, 8],
  [10, 1, 4, 16],
  [20, 2, 4, 16],
  [100, 8, 4, 32],
  [100, 8, 30, 64],
])('%d GiB lie in %i shards on three nodes, and on %i nodes in %i', (gibibytes, before, lastingNodes, after) => {
  const onThree = afterSplits([gibibytes * GIB], {});
  expect([onThree.length, afterSplits(onThree, { lastingNodes }).length]).toEqual([before, after]);
});

it.each([4, 5, 9, 30])('each of %i nodes keeps a few shards while the data grows twelvefold', (lastingNodes) => {
  let sizes = [lastingNodes * GIB];
  for (let growth = 1; growth <= 12; growth *= 1.1) {
    sizes = afterSplits(sizes, { lastingNodes }).map((bytes) => 1.1 * bytes);
    expect(sizes.length / lastingNodes).toBeGreaterThanOrEqual(2);
    expect(sizes.length / lastingNodes).toBeLessThanOrEqual(6);
  }
});

it.each([undefined, 4, 30])("an operator's size holds with %s lasting nodes", (lastingNodes) => {
  expect(afterSplits([32 * GIB], { lastingNodes, splitBytes: GIB / 4 })).toHaveLength(128);
  expect(afterSplits([32 * GIB], { lastingNodes, splitBytes: 16 * GIB })).toHaveLength(2);
});

it('a collection stays whole longer while every node holds every shard', () => {
  const whole = { splitBytes: 4 * GIB, wholeBytes: 16 * GIB, dividesForLoad: false };
  expect(rulesOf({})).toMatchObject(whole);
  expect(rulesOf({ lastingNodes: 5, replicas: 5 })).toMatchObject(whole);
  expect(rulesOf({ lastingNodes: 4 })).toMatchObject({
    splitBytes: GIB / 2,
    wholeBytes: GIB / 2,
    dividesForLoad: true,
  });
});

it("an operator's limits are never delayed", () => {
  expect(rulesOf({ splitBytes: GIB }, 9)).toEqual({
    splitBytes: GIB,
    wholeBytes: GIB,
    dividesForLoad: false,
    pendingMax: Infinity,
  });
  expect(rulesOf({ splitLoad: 5 }, 9).dividesForLoad).toBe(true);
});

it('splits take turns, unless a shard is too large to wait', () => {
  for (const [lastingNodes, pendingMax] of [
    [4, 1],
    [6, 2],
    [30, 10],
  ] as const) {
    expect(rulesOf({ lastingNodes }, pendingMax - 1)).toMatchObject({ wholeBytes: GIB / 2, pendingMax });
    expect(rulesOf({ lastingNodes }, pendingMax)).toMatchObject({
      splitBytes: 16 * GIB,
      wholeBytes: 16 * GIB,
      pendingMax: Infinity,
    });
  }
});

it('of several leaders that order a split at once, only one gets the last turn', async () => {
  const { coordination } = await PlannerBench.bootstrapped(4);
  const results = await Promise.allSettled([0, 1, 2].map((shard) => orderSplit(coordination, shard, undefined, 1)));
  expect(results.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected', 'rejected']);
});
