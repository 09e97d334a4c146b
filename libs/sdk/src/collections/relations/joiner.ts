import type { Row } from '@synod/messages';
import { explainRelations, type Fields, Inclusion, type RowView, type Selection, type Visit } from '@synod/records';
import type { Call } from '@synod/runtime';
import type { QueryPlan } from '../../api/queries';
import type { Context } from '../context';
import type { Scope } from '../scope';
import { handedOut } from '../writes/originals';
import { contextOf, openTargets, type Target } from './target';

/** Turns the rows of one result into its records. All calls share the limits on included records. */
export type Join = (rows: readonly Row[]) => Fields[] | Promise<Fields[]>;

/** Adds the related records to the results of a query. */
export class Joiner {
  constructor(
    private readonly context: Context,
    private readonly scope: Scope,
    private readonly selection: Selection<Target>,
  ) {}

  /** Runs a query that has one result, as `Scope.query` does. */
  query<T>(nextCall: () => Call, read: (view: RowView, join: Join) => Promise<T>): Promise<T> {
    if (this.selection.include.length === 0)
      return this.scope.query(nextCall, (view) => read(view, (rows) => rows.map((row) => this.recordOf(row))));
    // A snapshot that one leader chooses holds only for its own collection (invariant `relations-share-the-snapshot`).
    return this.open(nextCall).then(({ view, close }) => {
      const inclusion = this.inclusion(view);
      return read(view, (rows) => this.join(inclusion, rows)).finally(close);
    });
  }

  /** Returns a record of a query without relations. */
  recordOf(row: Row): Fields {
    const { context, selection } = this;
    const record = handedOut(context, row);
    if (selection.select !== undefined) context.selected.note(row, record, selection.select);
    return record;
  }

  /** Returns the rows for a loop, as `Scope.open` does. */
  async open(nextCall: () => Call): ReturnType<Scope['open']> {
    if (this.selection.include.length > 0) await openTargets(this.context, this.selection, nextCall());
    return this.scope.open(nextCall);
  }

  /** Returns the records of as many leading rows as fit into the limits. So a loop fails only for a record that exceeds them alone. */
  async joinLeading(view: RowView, rows: readonly Row[]): Promise<Fields[]> {
    const inclusion = this.inclusion(view);
    try {
      return await this.join(inclusion, rows);
    } catch (error) {
      if (!inclusion.isOverfull || rows.length === 1) throw error;
      return this.joinLeading(view, rows.slice(0, Math.ceil(rows.length / 4)));
    }
  }

  explain(view: RowView): Promise<Pick<QueryPlan, 'include'>> {
    return explainRelations(this.context.layout, this.selection, this.visit(view));
  }

  private async join(inclusion: Inclusion<Target>, rows: readonly Row[]): Promise<Fields[]> {
    return (await inclusion.join(this.selection, rows)).map((row) =>
      this.context.included.recordOf(this.selection, row),
    );
  }

  private inclusion(view: RowView): Inclusion<Target> {
    return new Inclusion(this.context.layout, this.visit(view));
  }

  private visit(view: RowView): Visit<Target> {
    return (target, read) => {
      const related = contextOf(target);
      return this.scope.beside(related, view, (rows) => read(related.reader, rows));
    };
  }
}
