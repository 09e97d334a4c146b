import { elasticScenario } from '../elastic/elastic-scenario';
import { forgettingScenario } from '../forgetting/forgetting-scenario';
import { ShortRetention } from '../forgetting/short-retention';
import { racingScenario, type Scenario } from '../scenarios';
import { Phantoms } from '../workload/phantoms';
import { IndexedRows } from './indexed-rows';

export const SPANS_STATES: readonly string[] = ['phantom-detected', 'expiry-met-lock', 'records-collected'];

/**
 * Returns a scenario in which clients found the ordered span under faults, and writing transactions scan all hashed shards. The seed selects
 * the surroundings: races, a short retention time, or nodes that come and go.
 */
export function spansScenario(seed: number): Scenario {
  if (seed % 4 === 3) {
    const elastic = elasticScenario(seed);
    return {
      ...elastic,
      workloads: (context, cluster) => [
        ...elastic.workloads(context, cluster),
        new IndexedRows(context, 3, elastic.workUs),
      ],
    };
  }
  const forgets = seed % 4 === 2;
  const base = forgets ? forgettingScenario(seed) : racingScenario(seed);
  return {
    ...base,
    shape: { ...base.shape, shards: 4, secure: seed % 8 === 4 },
    workloads: (context, cluster) => [
      new IndexedRows(context, 6, forgets ? base.workUs : base.workUs / 4),
      new Phantoms(context, 'all-shards'),
      ...(forgets ? [new ShortRetention(cluster)] : []),
    ],
  };
}
