import type { Timers } from '@synod/runtime';
import { pause } from '../waiting';

/** Writes items in order, one batch at a time. After a failure, nothing more is written. */
export class GroupCommit<Item> {
  private readonly items: Item[] = [];
  private scheduled = false;
  private last = Promise.resolve();

  constructor(
    private readonly timers: Timers,
    private readonly write: (batch: readonly Item[]) => Promise<void>,
  ) {}

  add(item: Item): void {
    this.items.push(item);
  }

  /** Writes all queued items as one batch. The write starts after the current event-loop turn and the previous write have ended. */
  flush(): Promise<void> {
    if (this.scheduled || this.items.length === 0) return this.last;
    this.scheduled = true;
    this.last = Promise.all([this.last, pause(this.timers, 0)]).then(() => {
      this.scheduled = false;
      return this.write(this.items.splice(0));
    });
    return this.last;
  }
}
