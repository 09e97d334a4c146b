import BTree from 'sorted-btree';
import { compareKeys, type Item } from './item';

type Timed = Pick<Item, 'atMs' | 'key'>;

/** Set in the order of time. The time of an entry must not change while it is in the set. */
export class Timeline<T extends Timed> {
  private readonly tree = new BTree<Timed, T>(undefined, byTime);
  /** Time of the last `countAfter`, and the number of entries after that time. */
  private counted = { atMs: Infinity, count: 0 };

  get size(): number {
    return this.tree.size;
  }

  get first(): T | undefined {
    return this.tree.nextHigherPair(undefined)?.[1];
  }

  values(): Iterable<T> {
    return this.tree.values();
  }

  add(entry: T): void {
    if (this.tree.set(entry, entry) && entry.atMs > this.counted.atMs) this.counted.count++;
  }

  delete(entry: T): void {
    if (this.tree.delete(entry) && entry.atMs > this.counted.atMs) this.counted.count--;
  }

  /** Returns the earliest time of an entry after `atMs`; Infinity if there is none. */
  timeAfter(atMs: number): number {
    return this.tree.nextHigherKey(endOf(atMs))?.atMs ?? Infinity;
  }

  /** Returns the number of entries after `atMs`. The tree counts leaf by leaf, so only the entries since the last call's time are counted. */
  countAfter(atMs: number): number {
    const last = this.counted;
    const change = atMs < last.atMs ? this.countBetween(atMs, last.atMs) : -this.countBetween(last.atMs, atMs);
    this.counted = { atMs, count: last.count + change };
    return this.counted.count;
  }

  private countBetween(afterMs: number, untilMs: number): number {
    return this.tree.forRange(endOf(afterMs), endOf(untilMs), false);
  }
}

/** Returns a place after all items of one time. The characters of their keys are bytes. */
function endOf(atMs: number): Timed {
  return { atMs, key: '\u0100' };
}

function byTime(a: Timed, b: Timed): number {
  return a.atMs === b.atMs ? compareKeys(a.key, b.key) : a.atMs - b.atMs;
}
