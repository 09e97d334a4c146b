import { Draws } from '@synod/simulation';
import { elasticScenario } from '../elastic/elastic-scenario';
import { ShortRetention } from '../forgetting/short-retention';
import { drawLogLimits } from '../log-limits';
import type { Scenario } from '../scenarios';
import { Watchers } from './watchers';

/** Rare states that the runs with watchers must reach. */
export const WATCHES_STATES: readonly string[] = [
  'watch-met-intent',
  'watch-read-history',
  'watch-expired',
  'read-met-latch',
  'paxos.snapshot-installed',
  'operator-drain',
];

const SHORT_RETENTION_MS = 1_000;
const DEFAULT_RETENTION_MS = 600_000;

/** Returns a run with watchers. In one seed of four, storage nodes come and go; in another, the store keeps one second of history. */
export function watchesScenario(seed: number): Scenario {
  const draws = new Draws(seed, 'plan', 'watches');
  // The small limits cut every log and every answer, as a large load would.
  const watchLimits = {
    feedBytes: draws.pick([2_000, 1 << 20]),
    backlogBytes: draws.pick([1_000, 20_000]),
    answerBytes: draws.pick([40, 2_000]),
    shardChanges: draws.pick([3, 512]),
  };
  const [moves, forgets] = [seed % 4 === 3, seed % 4 === 2];
  const elastic = elasticScenario(seed);
  const fixed = {
    shape: {
      consensus: draws.pick([1, 1, 3]),
      storage: 3,
      coordinators: 2,
      clients: 4,
      shards: draws.pick([2, 4, 8]),
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: forgets ? 2_000 : 600_000,
    },
    workUs: 8_000_000,
    thinkUsMax: 200_000,
    turbulent: draws.chance(1, 2),
  };
  return {
    ...(moves ? elastic : fixed),
    workloads: (context, cluster) => {
      cluster.prepareStorage = (options) => Promise.resolve({ ...options, watchLimits });
      return [
        // The first workload is the operator.
        ...(moves ? elastic.workloads(context, cluster).slice(0, 1) : []),
        new Watchers(context, cluster, moves || forgets ? SHORT_RETENTION_MS : DEFAULT_RETENTION_MS),
        ...(forgets ? [new ShortRetention(cluster)] : []),
      ];
    },
  };
}
