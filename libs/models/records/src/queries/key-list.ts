import { partitionPoint } from '@synod/runtime';
import type { Range } from '../conditions/ranges';
import type { Layout } from '../layout';
import { shortened } from '../plans/runs';
import type { StepView, StoredRow } from '../step-view';
import type { Packed } from '../tuple';

/** Entries that all lists of a walk have read. */
export interface ListBudget {
  rows: number;
  bytes: number;
}

/** Limits for the lists of a walk. Beyond these, only the filter tests what a list would tell. */
const BUDGET = { rows: 20_000, bytes: 2 << 20 } as const;
const PAGE_ROWS = 1_000;

/**
 * Keys of the records that some ranges list, among which every match of a search must be. The entries do not sort by key, so the list helps
 * only when it is complete.
 */
export class KeyList {
  readonly keys = new Set<Packed>();
  private sorted: Packed[] | undefined;
  /** Ranges that are left, including the one that is being read, which stands last. */
  private readonly unread: Range[];
  private reading = Promise.resolve();

  /** @param keyOf returns the key of an entry's record; undefined if the entry does not count */
  constructor(
    private readonly scope: { readonly view: StepView; readonly layout: Layout; readonly budget: ListBudget },
    ranges: readonly Range[],
    private readonly keyOf: (row: StoredRow) => Packed | undefined,
  ) {
    this.unread = ranges.toReversed();
  }

  get isComplete(): boolean {
    return this.unread.length === 0;
  }

  /** Reads about `rowCount` more entries. The runs of a walk call this at the same time, and take turns. */
  extend(rowCount: number): Promise<void> {
    return (this.reading = this.reading.then(() => this.read(rowCount)));
  }

  /** Returns the keys in `[from, to)` in their order. The list must be complete. */
  between(from: Packed, to: Packed): Packed[] {
    const sorted = (this.sorted ??= [...this.keys].sort());
    return sorted.slice(
      ...[from, to].map((bound) => partitionPoint(sorted.length, (at) => (sorted[at] as Packed) < bound)),
    );
  }

  private async read(rowCount: number): Promise<void> {
    const { view, layout, budget } = this.scope;
    for (let left = rowCount; left > 0 && budget.rows < BUDGET.rows && budget.bytes < BUDGET.bytes;) {
      const range = this.unread.at(-1);
      if (range === undefined) return;
      const [start, end] = [shortened(layout, range.start), shortened(layout, range.end)];
      const keys = { start: layout.keyAt(start), end: layout.keyAt(end), reverse: false, keysOnly: false };
      const { rows, after } =
        start < end ? await view.scan(keys, Math.min(left, PAGE_ROWS)) : { rows: [], after: undefined };
      left -= rows.length;
      budget.rows += rows.length;
      for (const row of rows) {
        budget.bytes += row.key.length + row.end - row.start;
        const key = this.keyOf(row);
        if (key !== undefined) this.keys.add(key);
      }
      this.unread.pop();
      if (after !== undefined) this.unread.push({ ...range, start: `${layout.placeOf(after)}\0` });
    }
  }
}
