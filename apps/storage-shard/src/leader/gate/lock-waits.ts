import { SynodError, type Timers } from '@synod/runtime';
import type { Lock } from '@synod/two-phase-commit';
import type { LockTable } from '../../state/rows/lock-table';
import { KeyQueues, type Place } from './key-queues';
import type { LazyResolves } from '../recovery/lazy-resolves';
import type { Leadership } from '../leadership';
import type { Recovery } from '../recovery/recovery';

/** Maximum pause before a blocked request checks its keys again. */
const LOOK_AGAIN_US = 50_000;

/** Suspends requests that are blocked by a lock or by an older write. A woken request must check its keys again. */
export class LockWaits {
  readonly queues = new KeyQueues((place) => this.wake(place));
  private readonly sleepers = new Map<Lock | Place, Set<() => void>>();
  private count = 0;

  constructor(
    private readonly locks: LockTable,
    private readonly leadership: Leadership,
    private readonly recovery: Recovery,
    private readonly resolves: LazyResolves,
    private readonly timers: Timers,
    private readonly waitersMax: number,
  ) {}

  get isEmpty(): boolean {
    return this.count === 0;
  }

  /**
   * Waits briefly for a lock to be released. Starts recovery if the lock is old, because its coordinator may have died.
   * @throws {SynodError} `overloaded` if too many requests are waiting; `not-leader`
   */
  async wait(lock: Lock): Promise<void> {
    this.leadership.current();
    if (this.locks.prepared(lock.txn)?.lock !== lock) return;
    if (this.resolves.releases(lock)) this.resolves.flush();
    else void this.recovery.settle(lock);
    await this.sleep(lock);
  }

  /**
   * Waits until `wake` is called for `obstacle` (a lock or a queued write), or until a short timeout.
   * @throws {SynodError} `overloaded` if too many requests are waiting; `not-leader`
   */
  async sleep(obstacle: Lock | Place): Promise<void> {
    const term = this.leadership.current();
    if (this.count >= this.waitersMax) {
      throw new SynodError('overloaded', `${this.waitersMax} requests wait for keys of this shard; back off`);
    }
    const sleepers = this.sleepers.get(obstacle) ?? new Set();
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        cancel();
        sleepers.delete(wake);
        if (sleepers.size === 0) this.sleepers.delete(obstacle);
        this.count--;
        resolve();
      };
      const cancel = this.timers.after(LOOK_AGAIN_US, wake);
      this.sleepers.set(obstacle, sleepers.add(wake));
      this.count++;
    });
    this.leadership.assertStill(term);
  }

  wake(obstacle: Lock | Place): void {
    for (const wake of this.sleepers.get(obstacle) ?? []) wake();
  }

  wakeAll(): void {
    for (const obstacle of this.sleepers.keys()) this.wake(obstacle);
  }
}
