import { Draws } from '@synod/simulation';
import { drawLogLimits } from '../log-limits';
import { RecordLists } from '../queries/record-lists';
import type { Scenario } from '../scenarios';
import { Watchers } from '../watches/watchers';
import { Timestamps } from '../workload/timestamps';
import type { ClientHost } from '../workload/workload';
import { EqualPairs } from './equal-pairs';
import { FreshReads } from './fresh-reads';
import { SilentCoups } from './silent-coups';

/** Rare states that the runs across zones must reach. */
export const ZONES_STATES: readonly string[] = ['two-oracles', 'two-shard-leaders', 'read-met-latch'];

const RETENTION_MS = 600_000;

/** Returns a run across three zones, in which leaders are replaced unawares. In every third seed, the oracle rests on a lease. */
export function zonesScenario(seed: number): Scenario {
  const draws = new Draws(seed, 'plan', 'zones');
  return {
    shape: {
      consensus: 3,
      storage: 3,
      coordinators: 2,
      clients: 6,
      shards: 4,
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: RETENTION_MS,
      roundTripUs: seed % 8 === 0 ? 300_000 : draws.logUniform(6_000, 120_000),
      oracleLease: seed % 3 === 0,
    },
    workUs: 10_000_000,
    thinkUsMax: 200_000,
    idleMachines: 2,
    turbulent: false,
    workloads: (context, cluster) => [
      new SilentCoups(context, cluster),
      ...(seed % 2 === 0 ? [new EqualPairs(context)] : []),
      ...(seed % 2 === 1 ? [new RecordLists(context, ({ client }: ClientHost) => client)] : []),
      new Timestamps(context, 4),
      seed % 4 === 1 ? new Watchers(context, cluster, RETENTION_MS) : new FreshReads(context),
    ],
  };
}
