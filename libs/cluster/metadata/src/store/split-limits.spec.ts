import { DEFAULT_SETTINGS, type StoreSettings } from '../store-records';
import { splitLimitsFor } from './split-limits';

const GIB = 2 ** 30;

/** Halves the shards above the split size, one at a time, and returns the sizes that remain. */
function afterSplits(before: readonly number[], settings: Partial<StoreSettings>): number[] {
  const { splitBytes } = splitLimitsFor({ ...DEFAULT_SETTINGS, ...settings }, before);
  const at = before.findIndex((bytes) => bytes > splitBytes);
  return at < 0 ? [...before] : afterSplits(before.toSpliced(at, 1, before[at]! / 2, before[at]! / 2), settings);
}

it.each([
  [0.4, 1, 4, 1],
  [3, 1, 4, 8],
  [10, 4, 4, 16],
  [20, 8, 4, 16],
  [100, 32, 4, 32],
  [100, 32, 30, 64],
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
