// `top` sends only the best rows of each group of a map task. The shuffle sorts them, and the reduce task takes the first ones.
import { compareTexts } from '../../values/compare';
import type { TopStep } from '../plan/steps';
import { decodeRow } from '../rows/row-json';
import { GroupIndex } from './group-index';
import {
  eachGroup,
  type EmitText,
  keyIn,
  ONE_GROUP,
  rowIn,
  rowOfSortable,
  type Sender,
  type Shuffle,
  sortable,
} from './shuffle';

/** Estimated memory of the kept rows at which a map task sends them. */
const ROWS_BYTES_MAX = 32 * 2 ** 20;
/** Estimated memory of a group or a row, without its text. */
const OVERHEAD_BYTES = 200;

interface Group {
  readonly key: string;
  /** Rows that may be among the best, each after its sort key. */
  readonly rows: string[];
  /** Worst of `count` rows that the group has had. No row with a later sort key can be among the best. */
  bound: string | undefined;
}

type Prepared = readonly [Group, string] | undefined;

export function topShuffle(step: TopStep): Shuffle {
  return {
    sender: (_side, emit) => new TopSender(step, emit),
    reduce: (reduction) =>
      eachGroup(reduction, (values, take) => {
        let left = step.count;
        for (const value of values) {
          if (left-- === 0) return;
          take(decodeRow(rowOfSortable(value)));
        }
      }),
  };
}

class TopSender implements Sender<Prepared> {
  private bytes = 0;
  private readonly index = new GroupIndex((value): Group => {
    const key = keyIn(this.step, value);
    this.bytes += 2 * (OVERHEAD_BYTES + key.length);
    return { key, rows: [], bound: undefined };
  });

  constructor(
    private readonly step: TopStep,
    private readonly emit: EmitText,
  ) {}

  get isFull(): boolean {
    return this.bytes >= ROWS_BYTES_MAX;
  }

  prepare(row: unknown): Prepared {
    const { step } = this;
    const { key = ONE_GROUP, by } = step;
    const group = this.index.of(key(row));
    const sortKey = keyIn(step, by(row));
    // The sort key of a tie is a prefix of the bound, and so comes before it.
    if (group.bound !== undefined && compareTexts(sortKey, group.bound) > 0) return undefined;
    return [group, sortable(sortKey, rowIn(step, row))];
  }

  add(prepared: Prepared): void {
    if (prepared === undefined) return;
    const [group, row] = prepared;
    this.bytes += OVERHEAD_BYTES + row.length;
    if (group.rows.push(row) > 2 * this.step.count) this.keepBest(group);
  }

  flush(): void {
    for (const group of this.index.groups) {
      if (group.rows.length > this.step.count) this.keepBest(group);
      for (const row of group.rows) this.emit(group.key, row);
    }
    this.index.clear();
    this.bytes = 0;
  }

  private keepBest(group: Group): void {
    for (const row of group.rows.sort(compareTexts).splice(this.step.count)) this.bytes -= OVERHEAD_BYTES + row.length;
    group.bound = group.rows.at(-1);
  }
}
