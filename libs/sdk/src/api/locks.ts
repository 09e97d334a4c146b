import type { LeaseOptions } from './coordination';

/** Options for acquiring a lock. Each lock is backed by a lease: if this process dies, the cluster releases the lock after `ttlMs`. */
export type LockOptions = LeaseOptions;

/** Process that holds a lock, as {@link LockBusyError} names it. */
export interface LockHolder {
  /** Name of the process's machine. */
  readonly host: string;
  /** Id of the process on that machine. */
  readonly pid: number;
  /** Time at which the process got the lock, by its own clock. */
  readonly since: Date;
}

/** Lock that this process holds. */
export interface Lock extends AsyncDisposable {
  /**
   * Fencing token: a number that increases with each new lock holder. Send it with every write to an external system. That system should
   * reject any token lower than the highest token it has seen. This blocks writes from a process that has lost the lock without noticing.
   */
  readonly fencingToken: bigint;
  /**
   * Signal that is aborted when the lock is released or may be lost, for example because the cluster was not reachable for `ttlMs`.
   * `signal.aborted` reads the clock, so it is right even after the event loop was blocked.
   */
  readonly signal: AbortSignal;
  /**
   * Releases the lock. The next client in the queue gets it.
   * @example
   * ```ts
   * const lock = await synod.locks.acquire('report');
   * await lock.release();
   * console.log(lock.signal.aborted); // true
   * ```
   */
  release(): Promise<void>;
}

/**
 * Locks that at most one client holds at a time. Other clients wait in a queue. One connection can have 10,000 locks, waiters or watches.
 *
 * Each holder and waiter has a coordination key `NAME/LEASE`, which lists and watches of that prefix show.
 * @example
 * ```ts
 * await synod.locks.with('checkout', { ttlMs: 10_000 }, async ({ signal, fencingToken }) => {
 *   if (!signal.aborted) await synod.kv.put('checkout/last', String(fencingToken));
 * });
 * ```
 */
export interface Locks {
  /**
   * Waits for a lock, runs `work` and releases the lock.
   * @returns the result of `work`
   * @throws the errors of `acquire` and of `work`; {SynodError} `failed-precondition` if the lock was lost before `work` had ended
   * @example
   * ```ts
   * console.log(await synod.locks.with('report', async () => 'done')); // done
   * ```
   */
  with<T>(name: string, work: (lock: Lock) => Promise<T>): Promise<T>;
  /** Runs `work` under a lock that has a time to live, a time limit for the wait, or a signal. */
  with<T>(name: string, options: LockOptions, work: (lock: Lock) => Promise<T>): Promise<T>;
  /**
   * Waits for a lock and acquires it. The caller must release the lock. Waits indefinitely unless `timeoutMs` is set. With a `timeoutMs`
   * of 0, takes only a free lock.
   *
   * Waiters go in the order of their arrival, with two exceptions. A waiter that was frozen for longer than `ttlMs` goes to the end of the queue.
   * And at most three of a connection's calls with a `timeoutMs` have a place in one lock's queue. Its further calls wait inside the
   * process, where other connections can overtake them.
   * @throws {LockBusyError} if somebody else holds the lock when the time is over; in an outage, the kind is `unavailable` instead
   * @example
   * ```ts
   * await using lock = await synod.locks.acquire('report', { timeoutMs: 5_000 });
   * console.log(lock.fencingToken);
   * ```
   */
  acquire(name: string, options?: LockOptions): Promise<Lock>;
  /**
   * Acquires a lock if it is free. If somebody else holds it, only reads, and returns undefined.
   * @example
   * ```ts
   * await using lock = await synod.locks.tryAcquire('report');
   * console.log(lock ? 'ours' : 'taken'); // ours
   * ```
   */
  tryAcquire(name: string, options?: LockOptions): Promise<Lock | undefined>;
}
