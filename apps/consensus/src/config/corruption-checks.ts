import { UsageError } from '@synod/service-kit';
import type { Read } from './settings';
import type { FeatureGate } from './settings/feature-gates';

/** Default of `--compact-hash-check-time`, as in etcd. */
const COMPACT_HASH_CHECK_US = 60_000_000;
/** Shortest time between two checks. A duration without a unit counts nanoseconds, and would keep the disks busy. */
const PERIOD_US_MIN = 1_000_000;

/** Setting that etcd 3.5 has in place of each feature gate. */
const FLAG_OF = {
  InitialCorruptCheck: 'initialCorruptCheck',
  CompactHashCheck: 'experimentalCompactHashCheckEnabled',
} as const satisfies Record<FeatureGate, keyof Read['values']>;

/**
 * Returns when the members compare their states.
 * @throws {UsageError} if a feature gate contradicts its flag
 */
export function corruptionChecksOf(read: Read) {
  const { experimentalCorruptCheckTime, stateCheckSeconds, compactHashCheckTime } = read.values;
  const periodUs = experimentalCorruptCheckTime || stateCheckSeconds * 1_000_000;
  const hashPeriodUs = isOn('CompactHashCheck', read) ? compactHashCheckTime || COMPACT_HASH_CHECK_US : Infinity;
  return {
    /** Time between two corruption checks, which compare the members' states. */
    stateCheckUs: Math.max(PERIOD_US_MIN, Math.min(periodUs, hashPeriodUs)),
    initialCorruptCheck: isOn('InitialCorruptCheck', read),
  };
}

function isOn(gate: FeatureGate, { values, sources }: Read): boolean {
  const [byGate, byFlag] = [values.featureGates?.get(gate), values[FLAG_OF[gate]]];
  const flag = sources[FLAG_OF[gate]];
  if (flag === undefined) return byGate ?? values.featureGates?.get('AllAlpha') ?? false;
  if (byGate !== undefined && byGate !== byFlag) {
    throw new UsageError(`${sources.featureGates} ${gate}=${byGate} contradicts ${flag}; keep one`);
  }
  return byFlag;
}
