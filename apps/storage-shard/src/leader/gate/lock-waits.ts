import { SynodError, type Timers } from '@synod/runtime';
import type { Lock, Key, Timestamp } from '@synod/two-phase-commit';
import type { LockTable } from '../../state/rows/lock-table';
import type { LazyResolves } from '../recovery/lazy-resolves';
import type { Leadership } from '../leadership';
import type { Recovery } from '../recovery/recovery';

/** Queue entry of a write that waits for locked keys. */
export interface Place {
  /** Priority of the write. Older writes have lower timestamps and are served first. */
  readonly priority: Timestamp;
  readonly keys: readonly Key[];
  /** Those of the keys that it only reads. At these it takes turns with writers, but not with other readers. */
  readonly shared?: readonly Key[];
}

/** Maximum pause before a blocked request checks its keys again. */
const LOOK_AGAIN_US = 50_000;

/** Suspends requests that are blocked by a lock or by an older write. A woken request must check its keys again. */
export class LockWaits {
  /**
   * Blocked writes of each key, oldest first. A write stays queued until it is answered, so that younger transactions cannot overtake it.
   * The queues exist only on the leader. They provide fairness; safety does not depend on them.
   */
  private readonly queues = new Map<Key, Place[]>();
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

  /** Adds a write to the queues of its keys, unless the write is already queued. */
  enter(place: Place): void {
    for (const key of place.keys) {
      const queue = this.queues.get(key) ?? [];
      if (queue.includes(place)) continue;
      queue.splice(queue.findLastIndex(({ priority }) => priority <= place.priority) + 1, 0, place);
      this.queues.set(key, queue);
    }
  }

  leave(place: Place): void {
    if (this.queues.size === 0) return;
    for (const key of place.keys) {
      const rest = this.queues.get(key)?.filter((other) => other !== place) ?? [];
      if (rest.length === 0) this.queues.delete(key);
      else this.queues.set(key, rest);
    }
    this.wake(place);
  }

  /** Returns all keys that writes are waiting for. */
  queuedKeys(): Key[] {
    return [...this.queues.keys()];
  }

  /** Returns the first waiting write that changes a definition; undefined if there is none. */
  changeOf(definition: Key): Place | undefined {
    return this.queues.get(definition)?.find(({ shared }) => shared?.includes(definition) !== true);
  }

  /** Returns an older write that is directly ahead of the given write in one of its key queues; undefined if there is none. */
  ahead({ keys, shared = [], priority }: Place): { readonly key: Key; readonly place: Place } | undefined {
    if (this.queues.size === 0) return undefined;
    for (const key of keys) {
      const excludes = (other: Place): boolean => !shared.includes(key) || other.shared?.includes(key) !== true;
      const place = this.queues.get(key)?.findLast((other) => other.priority < priority && excludes(other));
      if (place !== undefined) return { key, place };
    }
    return undefined;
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
