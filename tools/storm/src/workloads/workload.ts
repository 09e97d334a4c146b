import type { Random } from '@synod/runtime';
import type { ConnectOptions, Synod } from '@synod/sdk';
import type { Operation, Verdict } from '@synod/simulation';
import type { Tally } from './tally';

/** Options of every call under faults. The limit is shorter than many faults, so that clients see unknown outcomes. */
export const CALL = { timeoutMs: 5_000 };

/** Dependencies of a workload in one round. */
export interface Context {
  /** Prefix of the round's keys. */
  readonly prefix: string;
  /** Connections to the cluster. Each runs one client of the workload. */
  readonly connections: readonly Synod[];
  /** Options with which a further process connects; absent if the cluster is a test double. */
  readonly login?: ConnectOptions;
  readonly random: Random;
  readonly tally: Tally;
}

/** Operations that clients repeat during one round, and the checks of their results. */
export interface Workload {
  /** Time between the steps of a client. The storm looks for rare orders of events, not for throughput. */
  readonly beatMs: number;
  /** Creates the initial data, before the first fault. Must be safe to repeat. */
  prepare?(synod: Synod): Promise<void>;
  /** Runs one step of a client. Rejects only on errors that no fault explains. */
  step(synod: Synod): Promise<void>;
  /** Reads everything after the last step, to find lost writes. Must be safe to repeat. */
  finish?(synod: Synod): Promise<void>;
  /** Returns the verdicts by the names of their checks. */
  check(): Record<string, Verdict>;
  /** Returns all that the clients saw. */
  operations(): readonly Operation<unknown, unknown>[];
}

/** Returns the current timestamp for operation histories, in microseconds since the start of the storm. */
export function nowUs(): number {
  return Math.round(performance.now() * 1_000);
}
