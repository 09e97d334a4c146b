import { Draws } from '@synod/simulation';
import { drawLogLimits } from '../log-limits';
import type { Scenario } from '../scenarios';
import { Bank } from '../workload/bank';
import { GrowingSet } from '../workload/growing-set';
import { KeyValueRegisters } from '../workload/key-value-registers';
import { ListAppend } from '../workload/list-append';
import { RecentCounters } from '../workload/recent-counters';
import { SlowReads } from '../workload/slow-reads';
import { AimedFaults } from './aimed-faults';
import { Fleet } from './fleet';
import { HastyOperator } from './hasty-operator';
import { PatientOperator } from './patient-operator';
import { SETTLE_US } from './settling';

const STORAGE_MACHINES = 5;

/**
 * Returns a scenario in which storage nodes join, leave and lose their disks while transactions run. One seed in four also checks the
 * number of replica moves.
 */
export function elasticScenario(seed: number): Scenario {
  const draws = new Draws(seed, 'plan', 'elastic');
  const countsMoves = seed % 4 === 0;
  const storage = draws.pick(countsMoves ? [3, 4, 5] : [1, 3, 3, 3, 4, 4]);
  const settings = {
    retentionMs: draws.pick([1_000, 3_000]),
    moveBytesPerSecond: draws.pick([20_000, 32_000_000]),
  };
  return {
    shape: {
      consensus: draws.pick([1, 1, 3]),
      storage,
      spares: STORAGE_MACHINES - storage,
      coordinators: 2,
      clients: 3,
      shards: draws.pick(countsMoves ? [4, 8, 16] : [2, 4]),
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: draws.pick([500, 600_000]),
      // Digests are log entries. Only runs without them show that an idle shard can move.
      checkPeriodUs: seed % 3 === 2 ? 600_000_000 : 2_000_000,
    },
    workUs: 10_000_000,
    thinkUsMax: 500_000,
    patienceUs: 2 * SETTLE_US,
    turbulent: !countsMoves && draws.chance(1, 4),
    workloads: (context, cluster) => {
      const fleet = new Fleet(cluster);
      return [
        countsMoves ? new PatientOperator(fleet, settings) : new HastyOperator(fleet, { ...settings, graceMs: 1_000 }),
        ...(draws.chance(1, 2) ? [new AimedFaults(fleet)] : []),
        new KeyValueRegisters(context, 2),
        new GrowingSet(context),
        new ListAppend(context, 2),
        draws.pick([new Bank(context), new RecentCounters(context, 2), new SlowReads(context)]),
      ];
    },
  };
}
