import type { Timers } from '@synod/runtime';
import { Deferred } from '../waiting';

/** Writes items in order, one batch at a time. Items that arrive during a write form the next batch. After a failure, nothing is written. */
export class GroupCommit<Item> {
  private open: Item[] | undefined;
  private last = Promise.resolve();

  constructor(
    private readonly timers: Timers,
    private readonly write: (batch: readonly Item[]) => Promise<void>,
  ) {}

  add(item: Item): void {
    (this.open ??= this.startBatch()).push(item);
  }

  /** Waits until all items so far are written. Rejects with the error of the first failed write. */
  written(): Promise<void> {
    return this.last;
  }

  private startBatch(): Item[] {
    const batch: Item[] = [];
    const endOfTurn = new Deferred();
    this.timers.after(0, endOfTurn.resolve);
    this.last = Promise.all([this.last, endOfTurn.promise]).then(() => {
      this.open = undefined;
      return this.write(batch);
    });
    this.last.catch(() => undefined); // Callers of `written` receive the error.
    return batch;
  }
}
