// A result with `select` must not replace its record, which would lose the other fields. As in `relations/included`, the marks lie outside:
//   by identity   the result itself, and each of its objects, arrays and dates. A spread copy shares these.
//   by key        the latest results of a connection. This finds a copy that has just the selected fields, whatever their values.
// A marked record is refused only if the write would erase a stored field that the query has left out.
import type { Row } from '@synod/messages';
import { type Fields, isPlain, packed, recordOf } from '@synod/records';
import { childOf, fieldText } from '../schema/paths';
import type { Context } from './context';
import { RecentTraces } from './recent-traces';
import { type DerivedDraft, droppingError } from './writes/derive';
import { lostFields } from './writes/erasures';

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

  /** Refuses the record of a put, if it is a result or a copy of one. */
  refusePart(context: Context, record: unknown, row: Row | undefined, draft: DerivedDraft): void {
    if (this.recent.isEmpty || row === undefined) return;
    const recent = this.recent.of(packed(row.key)).flatMap((traces) => [...traces]);
    this.refuseMarked(context, record, row, draft, recent);
  }

  /**
   * Refuses what the function of an update returns. Only the identity counts, because such a function is the way to remove fields.
   * @param recent traces that count too
   */
  refuseMarked(context: Context, record: unknown, row: Row | undefined, draft: DerivedDraft, recent?: string[]): void {
    if (this.recent.isEmpty || row === undefined || !isPlain(record)) return;
    const id = packed(row.key);
    const marked = [record, ...Object.values(record)]
      .map((value) => marks.get(value as object))
      .filter((mark): mark is Mark => mark?.id === id);
    if (marked.length === 0 && !recent?.length) return;
    const stored = recordOf(row);
    const hasJust = (select: readonly string[]): boolean =>
      Object.keys(record).every((name) => select.includes(name) || context.declared.key.includes(name)) &&
      select.every((name) => Object.hasOwn(record, name) || !Object.hasOwn(stored, name));
    const copied = recent?.map((trace) => JSON.parse(trace) as string[]).filter(hasJust) ?? [];
    const selects = [...marked.map(({ select }) => select), ...copied];
    const lost = lostFields(stored, record, draft).find((name) => selects.some((select) => !select.includes(name)));
    if (lost === undefined) return;
    throw droppingError(
      context,
      [lost],
      `the record has the fields of a query with select, so ${fieldText([lost])} would be lost: pass the changed fields to update; ` +
        'to remove a field, let the function of update return its argument without it',
    );
  }
}
