import type { StoredValue } from '@synod/runtime';
import { checkKey } from './memtable-transaction';
import { hashKey } from './bloom-filter';
import { MergingCursor } from './merging-cursor';
import type { BlockAddress } from './disk/prefetcher';
import { copyOf, locateValue, NONE, noValue, type Span } from './record';
import type { Run } from './run';
import type { CursorOwner } from './run-cursor';
import type { SkipList } from './skip-list';
import type { Reader } from './table';

/** Contents of a store at one moment. */
export class View {
  /** Moment of the first memtable, which is the only one that can still change. */
  readonly mark: number;

  /** Both lists are sorted from the newest to the oldest. */
  constructor(
    readonly memtables: readonly SkipList[],
    readonly runs: readonly Run[],
    /** Number of the view. A later view of the store has a higher number. */
    readonly moment = 0,
  ) {
    this.mark = memtables[0]?.mark ?? 0;
  }

  get(key: Uint8Array, reader?: Reader): Buffer | undefined {
    const found = noValue();
    return this.locate(key, found, reader) ? copyOf(found.bytes, found.start, found.end) : undefined;
  }

  /** @param reader see `Table.locate` */
  locate(key: Uint8Array, into: StoredValue, reader?: Reader): boolean {
    return lookUp(this.memtables, this.mark, this.runs, key, into, reader);
  }

  /** Returns the blocks that reading some keys would probably need from the disk. */
  blocksOf(keys: readonly Uint8Array[]): BlockAddress[] {
    return keys.flatMap((key) => this.blockOf(key) ?? []);
  }

  private blockOf(key: Uint8Array): BlockAddress | undefined {
    const hash = hashKey(key, 0, key.length);
    if (
      this.memtables.some(
        (memtable, age) => memtable.recordOf(key, hash, age === 0 ? this.mark : memtable.mark) !== NONE,
      )
    )
      return undefined;
    for (const run of this.runs) {
      const table = run.tableWith(key);
      const block = table?.blockWith(key, hash);
      if (table !== undefined && block !== undefined)
        return table.resident === undefined ? { table, block } : undefined;
    }
    return undefined;
  }

  /** Reports whether a key of a span has changed since this view. Knows only the changes in the view's first memtable. */
  isOutdatedIn(span: Span): boolean {
    return this.memtables[0]?.hasChanged(span, this.mark) === true;
  }

  /** Returns a cursor over the newest record of each key, removals included. */
  cursor(span: Span, owner?: CursorOwner): MergingCursor {
    for (const run of this.runs) run.reads.count++;
    const inMemory = this.memtables.map((memtable, age) =>
      memtable.cursor(span, age === 0 ? this.mark : memtable.mark),
    );
    return new MergingCursor([...inMemory, ...this.runs.map((run) => run.cursor(span, owner))], span);
  }
}

/** Points `into` at the value of a key, if it has one. Of the first memtable, only the changes before `mark` count. */
export function lookUp(
  memtables: readonly SkipList[],
  mark: number,
  runs: readonly Run[],
  key: Uint8Array,
  into: StoredValue,
  reader?: Reader,
): boolean {
  checkKey(key);
  const hash = hashKey(key, 0, key.length);
  for (let age = 0; age < memtables.length; age++) {
    const memtable = memtables[age] as SkipList;
    const at = memtable.recordOf(key, hash, age === 0 ? mark : memtable.mark);
    if (at !== NONE) return locateValue(memtable.bytes, at, into);
  }
  for (let age = 0; age < runs.length; age++) {
    const isPut = (runs[age] as Run).tableWith(key)?.locate(key, hash, into, reader);
    if (isPut !== undefined) return isPut;
  }
  return false;
}
