// A result with `select` must not replace its record, which would lose the other fields. As in `relations/included`, the marks lie outside:
//   by identity   the result itself, and each of its objects, arrays and dates. A spread copy shares these.
//   by key        the latest results of a connection. This finds a copy that has just the selected fields, whatever their values.
// A marked record is refused only if the write would erase a stored field that the query has left out.
import type { Row } from '@synod/messages';
import { type Fields, packed } from '@synod/records';
import { childOf } from '../schema/paths';
import { RecentTraces } from './recent-traces';

interface Mark {
  /** Packed key of the row. */
  readonly id: string;
  readonly select: readonly string[];
}

const marks = new WeakMap<object, Mark>();

/** Remembers the results with `select` that one connection has returned last. */
export class SelectedResults {
  /** The JSON of each `select`. */
  private readonly recent = new RecentTraces();
  /** The rows of a result share their trace. */
  private last: { readonly select: readonly string[]; readonly traces: readonly string[] } | undefined;

  get isEmpty(): boolean {
    return this.recent.isEmpty;
  }

  note({ key }: Row, record: Fields, select: readonly string[]): void {
    const mark = { id: packed(key), select };
    marks.set(record, mark);
    for (const name of select) {
      const value = childOf(record, name);
      if (typeof value === 'object' && value !== null) marks.set(value, mark);
    }
    if (this.last?.select !== select) this.last = { select, traces: [JSON.stringify(select)] };
    this.recent.add(mark.id, this.last.traces);
  }

  /** Returns the `select` of each result of this row that a record is, or shares an object with. */
  markedIn(record: Fields, id: string): (readonly string[])[] {
    return [record, ...Object.values(record)]
      .map((value) => marks.get(value as object))
      .flatMap((mark) => (mark?.id === id ? [mark.select] : []));
  }

  /** Returns the `select` of each recent result of a row. */
  recentOf(id: string): string[][] {
    return this.recent.of(id).flatMap((traces) => [...traces].map((trace) => JSON.parse(trace) as string[]));
  }
}
