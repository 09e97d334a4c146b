import type { LeaseOptions } from './coordination';

/** Options for acquiring a lock. Each lock is backed by a lease: if this process dies, the cluster releases the lock after `ttlMs`. */
export type LockOptions = LeaseOptions;

/** Process that holds a lock, as `LockBusyError` names it. */
export interface LockHolder {
  readonly host: string;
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
  /** Releases the lock. The next client in the queue gets it. */
  release(): Promise<void>;
}

/**
 * Locks that at most one client holds at a time. Other clients wait in a queue.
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
   */
  with<T>(name: string, work: (lock: Lock) => Promise<T>): Promise<T>;
  with<T>(name: string, options: LockOptions, work: (lock: Lock) => Promise<T>): Promise<T>;
  /**
   * Waits for a lock and acquires it. The caller must release the lock. Waits indefinitely unless `timeoutMs` is set. With a `timeoutMs`
   * of 0, takes only a free lock.
   * @throws {LockBusyError} if somebody else holds the lock when the time is over
   */
  acquire(name: string, options?: LockOptions): Promise<Lock>;
  /** Acquires a lock if it is free. Returns undefined if somebody else holds it. */
  tryAcquire(name: string, options?: LockOptions): Promise<Lock | undefined>;
}
