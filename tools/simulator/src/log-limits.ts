import { DEFAULT_LOG_LIMITS, type LogLimits } from '@synod/groups';
import { Draws } from '@synod/simulation';

/**
 * Chooses random limits for the logs of the nodes. The limits are usually small, so that nodes truncate their logs often. As a result,
 * nodes that were down need a snapshot more often.
 */
export function drawLogLimits(seed: number): LogLimits {
  const draws = new Draws(seed, 'plan', 'log limits');
  if (draws.chance(1, 4)) return DEFAULT_LOG_LIMITS;
  return {
    segmentBytes: draws.pick([4 << 10, 16 << 10, 64 << 10]),
    tailInstances: draws.pick([0, 3, 20]),
    tailBytes: draws.pick([1 << 10, 1 << 20]),
    backlogBytes: draws.pick([4 << 10, 64 << 20]),
  };
}
