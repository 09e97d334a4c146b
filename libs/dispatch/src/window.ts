import BTree from 'sorted-btree';
import { compareKeys, type Item } from './item';

/** Estimated memory of an item without its texts, and of the lane that its limit key may need. */
const ITEM_BYTES = 160;
const LANE_BYTES = 400;

/** Memory that all dispatchers of a process share. */
export interface Budget {
  /** Free bytes for items. */
  itemBytes: number;
  /** Free bytes for copies of rows. */
  valueBytes: number;
  /** Number of rows that a window may hold in any case, so that a long queue stops no other. It is also the size of a page. */
  readonly rowsMin: number;
}

/** First rows of one range: all of them, as long as the budget lasts. */
export class Window {
  readonly items = new BTree<string, Item>(undefined, compareKeys);
  /** First key from which rows may be missing; undefined if none is. */
  bound: string | undefined;
  private readonly used = { itemBytes: 0, valueBytes: 0 };

  constructor(private readonly budget: Budget) {}

  get isOverfull(): boolean {
    return this.budget.itemBytes < 0 && this.items.size > 2 * this.budget.rowsMin;
  }

  /** Whether rows are missing, and another page of them would fit. */
  get wantsPage(): boolean {
    const { itemBytes, rowsMin } = this.budget;
    return this.bound !== undefined && (this.items.size < rowsMin || itemBytes > rowsMin * (ITEM_BYTES + LANE_BYTES));
  }

  covers(key: string): boolean {
    return this.bound === undefined || key < this.bound;
  }

  get(key: string): Item | undefined {
    return this.items.get(key);
  }

  find(matches: (item: Item) => boolean): Item | undefined {
    for (const item of this.items.values()) if (matches(item)) return item;
    return undefined;
  }

  findLast(matches: (item: Item) => boolean): Item | undefined {
    for (const [, item] of this.items.entriesReversed()) if (matches(item)) return item;
    return undefined;
  }

  add(item: Item): void {
    if (this.budget.valueBytes <= 0) item.value = undefined;
    this.items.set(item.key, item);
    this.charge(bytesOf(item), item.value?.length ?? 0);
  }

  delete(item: Item): void {
    this.items.delete(item.key);
    this.charge(-bytesOf(item), -(item.value?.length ?? 0));
  }

  /** Returns all memory to the budget. The window must not be used afterwards. */
  close(): void {
    this.charge(-this.used.itemBytes, -this.used.valueBytes);
  }

  private charge(itemBytes: number, valueBytes: number): void {
    this.used.itemBytes += itemBytes;
    this.used.valueBytes += valueBytes;
    this.budget.itemBytes -= itemBytes;
    this.budget.valueBytes -= valueBytes;
  }
}

function bytesOf({ key, limitKey }: Item): number {
  return ITEM_BYTES + key.length + (limitKey === '' ? 0 : LANE_BYTES + limitKey.length);
}
