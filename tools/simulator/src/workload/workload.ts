import type { Coordination } from '@synod/metadata';
import { type Clock, type Random, SynodError, type Timers } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import type { Pending, Verdict, World } from '@synod/simulation';
import type { SimulatedUsers } from '../simulated-users';

/** Dependencies of a simulated client of the consensus service. */
export interface CoordinationClient {
  readonly coordination: Pick<Coordination, 'range' | 'transaction'>;
  readonly timestamps: { next(): Promise<bigint> };
  readonly random: Random;
  readonly timers: Timers;
}

/** Environment of a simulated client, with access to all services of the cluster. */
export interface ClientHost extends CoordinationClient {
  readonly coordination: Coordination;
  readonly client: Client;
  /** Opens another client, which has connections of its own. Absent on a real cluster. */
  readonly connectTo?: (namespace: string | undefined) => Client;
  readonly clock: Clock;
  /** Simulated users, if the cluster is secure. In that case, `client` connects as the root user. */
  readonly security?: { readonly users: SimulatedUsers; connectAs(user: string): Client } | undefined;
}

/** Number of operations by outcome. */
export interface Tally {
  acknowledged: number;
  unknown: number;
  failed: number;
}

/** Workload: the operations that clients repeat during a run, and the checks on their results. The checks use only client-visible data. */
export interface Workload<H = ClientHost> {
  readonly name: string;
  /** Number of client processes that run the workload at the same time. */
  readonly clients: number;
  /** Creates the workload's initial data. Runs before any fault is injected. */
  prepare?(host: H): Promise<void>;
  /** Runs one operation of one client. Rejects only on errors that are bugs. */
  step(host: H, client: number): Promise<void>;
  /** Reads all data after all faults have ended. This finds lost writes that no later operation would notice. */
  finish?(host: H): Promise<void>;
  /** Returns the verdicts of all checks, with their names. */
  check(): readonly { readonly name: string; readonly verdict: Verdict }[];
}

/** Classifies an operation's error for the checkers: `fail` (definitely no effect) or `info` (outcome unknown). */
export function endOfFailure(error: unknown): 'fail' | 'info' {
  if (!(error instanceof SynodError)) throw error;
  return error.kind === 'outcome-unknown' ? 'info' : 'fail';
}

/** Assigns each client a process name for the history. A client gets a new name after an operation with an unknown outcome. */
export class Processes {
  private readonly lives = new Map<number, number>();

  nameOf(client: number): string {
    return `c${client}.${this.lives.get(client) ?? 1}`;
  }

  retire(client: number): void {
    this.lives.set(client, (this.lives.get(client) ?? 1) + 1);
  }
}

export interface WorkloadContext {
  readonly world: Pick<World, 'now'>;
  readonly tally: Tally;
}

/**
 * Records a failed operation in the history and counts it.
 * @param wanted changes that the operation attempted
 */
export function recordFailure<O>({ tally }: WorkloadContext, pending: Pending<O>, error: unknown, wanted?: O): void {
  const end = endOfFailure(error);
  pending[end](wanted);
  tally[end === 'fail' ? 'failed' : 'unknown']++;
}

/** Waits for an operation and counts it as acknowledged, failed or unknown. Does not record the operation in a history. */
export async function counted({ tally }: WorkloadContext, operation: Promise<void>): Promise<void> {
  try {
    await operation;
    tally.acknowledged++;
  } catch (error) {
    tally[endOfFailure(error) === 'fail' ? 'failed' : 'unknown']++;
  }
}

const BURST_OPERATIONS_MAX = 6;
const BURST_US = 12_000;

/** Runs a few operations at almost the same time, so that they share batches and overtake one another. */
export async function inBurst(host: CoordinationClient, operation: () => Promise<void>): Promise<void> {
  const start = (): Promise<void> => (host.random.below(2) === 0 ? operation() : pause(host, BURST_US).then(operation));
  await Promise.all(Array.from({ length: 1 + host.random.below(BURST_OPERATIONS_MAX) }, start));
}

/** Waits for a random time of up to `maxUs`. */
export function pause(host: CoordinationClient, maxUs: number): Promise<void> {
  return sleep(host, 1 + host.random.below(maxUs));
}

export function sleep({ timers }: CoordinationClient, delayUs: number): Promise<void> {
  return new Promise((resolve) => void timers.after(delayUs, resolve));
}
