import { Draws } from '@synod/simulation';
import { drawLogLimits } from '../log-limits';
import type { Scenario } from '../scenarios';
import { Crowds } from './crowds';
import { Deadlines } from './deadlines';
import { Ledger } from './ledger';

/** Rare states that the runs with popular keys must reach. */
export const CONTENTION_STATES: readonly string[] = [
  'claim-waited',
  'claim-expired',
  'read-met-intent',
  'phantom-detected',
];

/** Returns a short run in which many clients share a few keys, and each node leads several shards. */
export function contentionScenario(seed: number): Scenario {
  const draws = new Draws(seed, 'plan', 'contention');
  return {
    shape: {
      consensus: 1,
      storage: 3,
      coordinators: 2,
      clients: 4,
      shards: draws.pick([4, 8]),
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: 600_000,
    },
    workUs: 4_000_000,
    thinkUsMax: 20_000,
    turbulent: draws.chance(2, 3),
    workloads: (context) => [new Ledger(context, 12), new Deadlines(context), new Crowds(context, 2)],
  };
}
