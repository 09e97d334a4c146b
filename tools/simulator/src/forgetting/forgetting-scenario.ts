import { Draws } from '@synod/simulation';
import { drawLogLimits } from '../log-limits';
import type { Scenario } from '../scenarios';
import { KeyValueRegisters } from '../workload/key-value-registers';
import { ListAppend } from '../workload/list-append';
import { Phantoms } from '../workload/phantoms';
import { OldSnapshots } from './old-snapshots';
import { OldTransactions } from './old-transactions';
import { ShortRetention } from './short-retention';

/** Rare states that the simulations of garbage collection must reach. */
export const FORGETTING_STATES: readonly string[] = [
  'versions-collected',
  'records-collected',
  'read-below-safe-point',
  'dead-coordinator-recovered',
  'paxos.snapshot-installed',
];

/** Returns a scenario in which the store keeps only one second of history, and slow clients try to use older history. */
export function forgettingScenario(seed: number): Scenario {
  const draws = new Draws(seed, 'plan', 'forgetting');
  return {
    shape: {
      consensus: 1,
      storage: 3,
      coordinators: 2,
      clients: 4,
      shards: 2,
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: draws.pick([500, 2_000]),
      collectRows: draws.pick([7, 1_024]),
    },
    workUs: 12_000_000,
    thinkUsMax: 300_000,
    turbulent: draws.chance(1, 4),
    workloads: (context, cluster) => [
      new KeyValueRegisters(context, 3),
      new ListAppend(context, 3),
      new Phantoms(context),
      new OldSnapshots(context),
      new OldTransactions(context),
      new ShortRetention(cluster),
    ],
  };
}
