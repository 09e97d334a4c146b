// `sorted` lets the shuffle sort the rows of each group, so that a group of any size is a stream ("secondary sort").
import { type SortedStep, stepError } from '../plan/steps';
import { decodeRow } from '../rows/row-json';
import { takeAll } from '../rows/row-steps';
import { eachGroup, keyIn, pairSender, rowIn, rowOfSortable, type Shuffle, sortable } from './shuffle';

export function sortedShuffle(step: SortedStep): Shuffle {
  const { key, by, process } = step;
  return {
    sender: (_side, emit) =>
      pairSender(emit, (row) => [keyIn(step, key(row)), sortable(keyIn(step, by(row)), rowIn(step, row))]),
    reduce: (reduction) =>
      eachGroup(reduction, (values, take) => {
        const rows = new GroupRows(step, values);
        try {
          takeAll(step, process(rows, key(rows.first)), take);
        } finally {
          rows.close();
        }
      }),
  };
}

/** Rows of one group. Any use that would silently miss rows throws instead. */
class GroupRows implements Iterable<unknown> {
  readonly first: unknown;
  private state: 'unread' | 'reading' | 'closed' = 'unread';

  constructor(
    private readonly step: SortedStep,
    private readonly values: IterableIterator<string>,
  ) {
    this.first = decodeRow(rowOfSortable(values.next().value as string));
  }

  get length(): never {
    throw stepError(this.step, 'the rows of a group are a stream without a length; copy them with [...rows]');
  }

  get 0(): never {
    throw stepError(this.step, 'the rows of a group are a stream without an index; write const [first] = rows');
  }

  [Symbol.iterator](): Iterator<unknown> {
    if (this.state !== 'unread') throw this.misuse();
    this.state = 'reading';
    return this.read();
  }

  close(): void {
    this.state = 'closed';
  }

  private *read(): Generator {
    yield this.first;
    for (const value of this.values) yield decodeRow(rowOfSortable(value));
    if (this.state === 'closed') throw this.misuse();
  }

  private misuse(): Error {
    return stepError(
      this.step,
      'the rows of a group can be read only once, and only in its call; copy them with [...rows]',
    );
  }
}
