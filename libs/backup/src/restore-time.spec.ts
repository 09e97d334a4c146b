import { LOGICAL_BITS } from '@synod/metadata';
import { readRestoreTime } from './restore-time';

const tsOf = (ms: number): bigint => BigInt(ms) << LOGICAL_BITS;

it.each([
  ["the cluster's time, if that is right", { savedMs: 100, nowMs: 200, aheadMs: 0 }, 200],
  ["the backup's time, in a cluster that is behind it", { savedMs: 300, nowMs: 200, aheadMs: 0 }, 300],
  ['the clocks, if the time has jumped since the backup', { savedMs: 100, nowMs: 9_200, aheadMs: 9_000 }, 200],
  ["the cluster's time, if it had jumped before the backup", { savedMs: 9_100, nowMs: 9_200, aheadMs: 9_000 }, 9_200],
])('restored deadlines count by %s', async (_, { savedMs, nowMs, aheadMs }, presentMs) => {
  const timestamps = { next: () => Promise.resolve(tsOf(nowMs)), latest: { ts: tsOf(nowMs), aheadMs, atUs: 0 } };
  expect(await readRestoreTime(timestamps, tsOf(savedMs))).toEqual({ nowTs: tsOf(nowMs), presentTs: tsOf(presentMs) });
});
