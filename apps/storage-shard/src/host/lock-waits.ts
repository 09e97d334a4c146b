import { SynodError, type Timers } from '@synod/runtime';
import { isOlder, type Key, type Lock, type TxnAttempt } from '@synod/two-phase-commit';
import type { LockTable } from '../state/lock-table';
import type { Leadership } from './leadership';
import type { Recovery } from './recovery';

interface Waiter {
  readonly key: Key;
  /** Transaction attempt that waits for the key; undefined for a read or a mutation. */
  readonly attempt: TxnAttempt | undefined;
  readonly settle: () => void;
  readonly fail: (error: SynodError) => void;
}

/** Maximum pause before a blocked request checks its key again. */
const LOOK_AGAIN_US = 50_000;

/** Queues of requests that wait for locked keys. A woken request must check its key again, because the key may still be locked. */
export class LockWaits {
  private readonly waiting = new Map<Key, Set<Waiter>>();
  private count = 0;

  constructor(
    private readonly locks: LockTable,
    private readonly leadership: Leadership,
    private readonly recovery: Recovery,
    private readonly timers: Timers,
    private readonly waitersMax: number,
  ) {}

  /**
   * Waits briefly for a lock to be released. Starts recovery if the lock is old, because its coordinator may have died.
   * @throws {SynodError} `overloaded` if too many requests are waiting; `not-leader`
   */
  wait(key: Key, lock: Lock, attempt: TxnAttempt | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      this.leadership.current();
      if (this.locks.prepared(lock.txn)?.lock !== lock) return resolve();
      if (this.count >= this.waitersMax) {
        throw new SynodError('overloaded', `${this.waitersMax} requests wait for keys of this shard; back off`);
      }
      void this.recovery.settle(lock);
      const leave = (): void => {
        cancel();
        this.remove(waiter);
      };
      const waiter: Waiter = {
        key,
        attempt,
        settle: () => {
          leave();
          resolve();
        },
        fail: (error) => {
          leave();
          reject(error);
        },
      };
      const cancel = this.timers.after(LOOK_AGAIN_US, waiter.settle);
      this.add(waiter);
    });
  }

  /** Wakes the requests that wait for these keys. For each key, reads and mutations come first, then transactions by age, oldest first. */
  wake(keys: Iterable<Key>): void {
    for (const key of keys) {
      for (const waiter of [...(this.waiting.get(key) ?? [])].sort(oldestFirst)) waiter.settle();
    }
  }

  /** Rejects all waiting requests with this error. */
  fail(error: SynodError): void {
    for (const waiters of [...this.waiting.values()]) for (const waiter of [...waiters]) waiter.fail(error);
  }

  private add(waiter: Waiter): void {
    const waiters = this.waiting.get(waiter.key);
    if (waiters === undefined) this.waiting.set(waiter.key, new Set([waiter]));
    else waiters.add(waiter);
    this.count++;
  }

  private remove(waiter: Waiter): void {
    const waiters = this.waiting.get(waiter.key);
    if (waiters?.delete(waiter) !== true) return;
    this.count--;
    if (waiters.size === 0) this.waiting.delete(waiter.key);
  }
}

function oldestFirst(a: Waiter, b: Waiter): number {
  if (a.attempt === undefined || b.attempt === undefined)
    return Number(a.attempt !== undefined) - Number(b.attempt !== undefined);
  return isOlder(a.attempt, b.attempt) ? -1 : Number(isOlder(b.attempt, a.attempt));
}
