import type { Key, Timestamp } from '@synod/two-phase-commit';

/** Queue entry of a write that waits for locked keys. */
export interface Place {
  /** Priority of the write. Older writes have lower timestamps and are served first. */
  readonly priority: Timestamp;
  readonly keys: readonly Key[];
}

/**
 * Per-key queues of blocked writes, oldest first. A write stays queued until it is answered, so that younger transactions cannot overtake
 * it.
 * The queues exist only on the leader. They provide fairness; safety does not depend on them.
 */
export class KeyQueues {
  private readonly queues = new Map<Key, Place[]>();

  /**
   * Creates empty queues.
   * @param left called after a write has left the queues
   */
  constructor(private readonly left: (place: Place) => void) {}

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
    this.left(place);
  }

  /** Returns all keys that writes are waiting for. */
  keys(): Key[] {
    return [...this.queues.keys()];
  }

  /** Returns an older write that is directly ahead of the given write in one of its key queues; undefined if there is none. */
  ahead({ keys, priority }: Place): { readonly key: Key; readonly place: Place } | undefined {
    for (const key of keys) {
      const place = this.queues.get(key)?.findLast((other) => other.priority < priority);
      if (place !== undefined) return { key, place };
    }
    return undefined;
  }
}
