import { type Entry, type KeyRange, successor } from '@synod/runtime';
import { checkKey } from '../memtable-transaction';
import { hashKey } from './bloom-filter';
import { MergingCursor } from './merging-cursor';
import type { Pacer } from './pacer';
import { copyKey, copyValue, type Cursor, NONE, type Span } from './record';
import type { Run } from './run';
import type { SkipList } from './skip-list';

/** Contents of a store at one moment. */
export class View {
  /** Moment of the first memtable, which is the only one that can still change. */
  readonly mark: number;

  /** Both lists are sorted from the newest to the oldest. */
  constructor(
    readonly memtables: readonly SkipList[],
    readonly runs: readonly Run[],
  ) {
    this.mark = memtables[0]?.mark ?? 0;
  }

  /** @param reader see `Table.get` */
  get(key: Uint8Array, reader?: symbol): Buffer | undefined {
    checkKey(key);
    const hash = hashKey(key, 0, key.length);
    for (let age = 0; age < this.memtables.length; age++) {
      const memtable = this.memtables[age] as SkipList;
      const value = memtable.get(key, hash, age === 0 ? this.mark : memtable.mark);
      if (value !== undefined) return value ?? undefined;
    }
    for (const run of this.runs) {
      const value = run.tableWith(key)?.get(key, hash, reader);
      if (value !== undefined) return value ?? undefined;
    }
    return undefined;
  }

  /** Reports whether a key of a span has changed since this view. Knows only the changes in the view's first memtable. */
  isOutdatedIn(span: Span): boolean {
    return this.memtables[0]?.hasChanged(span, this.mark) === true;
  }

  /** Returns a cursor over the newest record of each key, removals included. */
  cursor(span: Span): Cursor {
    for (const run of this.runs) run.seeks++;
    const inMemory = this.memtables.map((memtable, age) =>
      memtable.cursor(span, age === 0 ? this.mark : memtable.mark),
    );
    return new MergingCursor([...inMemory, ...this.runs.map((run) => run.cursor(span))], span);
  }
}

/** Entries of a range. `for … of` reads them without a break. `for await` lets other work run now and then. */
export class RangeRead implements Iterable<Entry>, AsyncIterable<Entry> {
  private readonly span: Span;
  private readonly limit: number;

  /** @param held returns the view, or throws if its files may be gone. A transaction has a new view after each write. */
  constructor(
    { start, end, reverse, limit = Infinity }: KeyRange,
    private readonly held: () => View,
    private readonly pacer: Pacer,
  ) {
    // The caller may reuse its buffers while the read lasts.
    this.span = { start: Buffer.from(start), end: Buffer.from(end), reverse };
    this.limit = limit;
  }

  *[Symbol.iterator](): Iterator<Entry> {
    for (const entry of this.steps()) if (entry !== undefined) yield entry;
  }

  // An async generator would cost several promises for each entry.
  [Symbol.asyncIterator](): AsyncIterator<Entry> {
    const steps = this.steps();
    const next = async (): Promise<IteratorResult<Entry>> => {
      for (;;) {
        const step = steps.next();
        if (step.done === true) return step;
        if (this.pacer.count(step.value?.value.length ?? 0)) await this.pacer.pause();
        if (step.value !== undefined) return step as IteratorResult<Entry>;
      }
    };
    return { next };
  }

  /** Yields each entry, and undefined for each removed key. */
  private *steps(): Generator<Entry | undefined> {
    if (this.limit <= 0) return;
    let view = this.held();
    for (let cursor = view.cursor(this.span), left = this.limit; cursor.at !== NONE;) {
      const value = copyValue(cursor.bytes, cursor.at);
      yield value === null ? undefined : { key: copyKey(cursor.bytes, cursor.at), value };
      if (value !== null && --left === 0) return;
      const earlier = view;
      view = this.held();
      if (view !== earlier && earlier.isOutdatedIn(this.restAfter(cursor)))
        cursor = view.cursor(this.restAfter(cursor));
      else cursor.next();
    }
  }

  private restAfter({ bytes, at }: Cursor): Span {
    const { start, end, reverse } = this.span;
    const key = copyKey(bytes, at);
    return reverse === true ? { start, end: key, reverse } : { start: successor(key), end };
  }
}
