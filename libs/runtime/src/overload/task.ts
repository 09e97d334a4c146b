import { SynodError } from '../errors';

/** Class of work. Reads of single keys and writes are short. Work that grows with a range or with the number of watchers is long. */
export type Lane = 'read' | 'write' | 'long';

/** Needs of a request. */
export interface Demand {
  readonly lane: Lane;
  /** Size of the request's data, plus `KEY_COST_BYTES` for each key. */
  readonly bytes: number;
  /** Whether the request writes many records at once; see `BulkRests`. */
  readonly isBulk?: boolean;
}

/** Work for one key besides copying its bytes, expressed in bytes. */
export const KEY_COST_BYTES = 1 << 10;

/** Handle through which running work shares the processor. */
export interface Work {
  /** Time at which the caller stops waiting, on `Clock.monotonicUs`; absent or Infinity if it is unknown. */
  readonly deadlineUs?: number;
  /** Verified origin of the request; see origin.ts. */
  readonly origin?: string;
  /** Returns the time since the request's arrival, and the processor time of its long slices. */
  times?(): { readonly timeUs: number; readonly cpuUs: number };
  /** See `Task.isAbandoned`. Absent for urgent work. */
  isAbandoned?(): boolean;
  /** Reports the size of the answer so far. @throws if the node has no room for it */
  collected?(bytes: number): void;
  /**
   * Asks for the next slice: a few milliseconds of processor time at most.
   * @param lane class of the slice; by default that of the request
   * @returns undefined if the work may go on at once; otherwise a promise to await, which rejects with `overloaded` if the work is dropped
   */
  slice(lane?: Lane): Promise<void> | undefined;
}

/** Work that never waits, such as a request that ends a transaction. */
export const URGENT: Work = { slice: () => undefined };

/** Request as the scheduler sees it. */
export interface Task extends Demand {
  /** Identity of the connection. Connections get equal shares. */
  readonly flow: unknown;
  /** Longest wait in a queue, after which the request is refused. It must leave the caller enough time to use an answer. */
  readonly patienceUs: number;
  /** Caller's time limit at the arrival; absent or Infinity if it is unknown. */
  readonly timeoutUs?: number;
  /** Time that the task's finished long slices have taken. Only the scheduler uses it; see `Scheduler.slicedUsOf`. */
  slicedUs?: number;
  /** Reports whether no answer would be read: the caller has cancelled or disconnected, or its deadline has passed. */
  isAbandoned(): boolean;
}

/** Error of all refused work. It is shared, because creating an error costs more than many a request. */
export const SHED = new SynodError('overloaded', 'the node has more requests than it can serve; back off');
/** Error of work that was dropped because its caller had left. Nobody reads it, so it is no sign of overload. */
export const ABANDONED = new SynodError('unavailable', 'the caller has left, so the request was dropped');

/** Number of connections that may share a limit before any of them counts as heavy. */
const LIGHT_SHARE = 256;

/**
 * Reports whether a limit on the requests of all connections refuses a further one. A connection with very few requests may exceed the
 * limit up to its double, so that a flood from others does not shut it out.
 */
export function exceedsShare(limit: number, total: number, own: number): boolean {
  return total >= (own < Math.floor(limit / LIGHT_SHARE) ? 2 * limit : limit);
}
