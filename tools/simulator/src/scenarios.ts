import { Draws } from '@synod/simulation';
import { Ledger } from './contention/ledger';
import { drawLogLimits } from './log-limits';
import type { ClusterShape, SimulatedCluster } from './simulated-cluster';
import { Bank } from './workload/bank';
import { CoordinationRegisters } from './workload/coordination-registers';
import { Intruders } from './workload/intruders';
import { KeyValueRegisters } from './workload/key-value-registers';
import { ListAppend } from './workload/list-append';
import { Phantoms } from './workload/phantoms';
import { RecentCounters } from './workload/recent-counters';
import { Timestamps } from './workload/timestamps';
import type { Workload, WorkloadContext } from './workload/workload';

/** Cluster size and client load for one simulated run. */
export interface Scenario {
  readonly shape: ClusterShape;
  /** Length of the phase in which clients work and faults are injected. */
  readonly workUs: number;
  /** Maximum pause between two operations of a client. */
  readonly thinkUsMax: number;
  /** Time limit for each stage of the recovery after the faults; 30 seconds if absent. */
  readonly patienceUs?: number;
  /** Whether to delay individual requests, drop their responses, and transfer the leadership of shards. */
  readonly turbulent: boolean;
  /** Whether one storage node lags in replication while clients can still reach it. */
  readonly lagging?: boolean;
  /** Number of client machines, from the last, that get no clients. A workload can use them at moments of its own choice. */
  readonly idleMachines?: number;
  workloads(context: WorkloadContext, cluster: SimulatedCluster): Workload[];
}

/** Spreads every fifth seed over zones that are 1 to 120 ms apart. Operations take longer there, so a short run becomes longer. */
export function sometimesDistant(scenario: Scenario, seed: number): Scenario {
  if (seed % 5 !== 3) return scenario;
  const roundTripUs = new Draws(seed, 'plan', 'distance').between(1_000, 120_000);
  const workUs = Math.max(scenario.workUs, 100 * roundTripUs);
  return { ...scenario, workUs, shape: { ...scenario.shape, roundTripUs } };
}

/** Returns a long run under light load. Such runs find bugs in failover and recovery. */
export function clusterScenario(seed: number): Scenario {
  const draws = new Draws(seed, 'plan', 'cluster');
  return {
    shape: {
      consensus: draws.pick([3, 3, 3, 5]),
      storage: draws.pick([3, 3, 4]),
      coordinators: 2,
      clients: 4,
      shards: draws.pick([4, 4, 8]),
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: draws.pick([500, 600_000]),
    },
    workUs: 15_000_000,
    thinkUsMax: 1_000_000,
    turbulent: draws.chance(1, 4),
    workloads: (context) => [
      new KeyValueRegisters(context, 2),
      new ListAppend(context, 3),
      new CoordinationRegisters(context),
      new Bank(context),
      new Ledger(context, 2),
      new Timestamps(context),
    ],
  };
}

/** Returns a short run on two shards. The seed selects one of four kinds of load. */
export function storeScenario(seed: number): Scenario {
  if (seed % 16 === 10) return hostileScenario(seed);
  if (seed % 8 === 4) return overtakingScenario(seed);
  return seed % 8 === 0 ? laggingScenario(seed) : racingScenario(seed);
}

/** Returns a scenario for a secure cluster with hostile users and expiring tokens. It runs long enough for cached rights to expire. */
function hostileScenario(seed: number): Scenario {
  const racing = racingScenario(seed);
  return {
    ...racing,
    shape: { ...racing.shape, secure: true },
    workUs: 14_000_000,
    thinkUsMax: 300_000,
    turbulent: seed % 32 > 16,
    workloads: (context) => [new Intruders(context), new KeyValueRegisters(context, 3), new ListAppend(context, 4)],
  };
}

/** Returns a scenario with frequent writes and a lagging replica, to test bounded-staleness reads. */
function laggingScenario(seed: number): Scenario {
  return {
    ...racingScenario(seed),
    turbulent: false,
    lagging: true,
    // Across zones, four clients would wait most of the time.
    workloads: (context, { shape }) => [new RecentCounters(context, shape.roundTripUs === undefined ? 4 : 12)],
  };
}

/** Returns a short run with heavy load on two shards. Such runs find races between reads, writes and transactions. */
export function racingScenario(seed: number): Scenario {
  const draws = new Draws(seed, 'plan', 'store');
  return {
    shape: {
      consensus: 1,
      storage: 3,
      coordinators: 2,
      clients: 4,
      shards: 2,
      logLimits: drawLogLimits(seed),
      sessionRetentionMs: draws.pick([200, 600_000]),
    },
    workUs: 4_000_000,
    thinkUsMax: 10_000,
    turbulent: true,
    workloads: (context) => [
      new KeyValueRegisters(context, 4),
      new ListAppend(context, 8),
      new Phantoms(context),
      new RecentCounters(context, 2),
    ],
  };
}

/**
 * Returns a scenario with many blind writes (writes without a prior read).
 * The scenario tests this race: while a put waits for its timestamp, a transaction or a new leader overtakes the put.
 */
function overtakingScenario(seed: number): Scenario {
  return { ...racingScenario(seed), workloads: (context) => [new KeyValueRegisters(context, 8, 'two-keys')] };
}
