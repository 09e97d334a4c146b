import type { Row } from '@synod/messages';
import {
  explainSelection,
  type Fields,
  Inclusion,
  type Plan,
  planOf,
  type Query,
  type QueryScope,
  type Relations,
  relationsBy,
  relationsReadBy,
  type RowView,
  type Selection,
} from '@synod/records';
import type { Call } from '@synod/runtime';
import type { QueryPlan } from '../../api/queries';
import type { Context } from '../context';
import type { Scope } from '../scope';
import { handedOut } from '../writes/originals';
import { contextOf, openTargets, type Target } from './target';

/** Turns the rows of one result into its records. All calls share the limits on included records. */
export type Join = (rows: readonly Row[]) => Fields[] | Promise<Fields[]>;

/** Runs a query in a snapshot that its relations share, and adds the related records to its results. */
export class Joiner {
  private readonly hasRelations: boolean;

  constructor(
    private readonly context: Context,
    private readonly scope: Scope,
    private readonly selection: Selection<Target>,
  ) {
    this.hasRelations = relationsReadBy(selection).length > 0;
  }

  /** Runs a query that has one result, as `Scope.query` does. */
  query<T>(nextCall: () => Call, read: (view: RowView, join: Join) => Promise<T>): Promise<T> {
    const plain: Join = (rows) => rows.map((row) => this.recordOf(row));
    if (!this.hasRelations) return this.scope.query(nextCall, (view) => read(view, plain));
    // A snapshot that one leader chooses holds only for its own collection (invariant `relations-share-the-snapshot`).
    return this.open(nextCall).then(({ view, close }) => {
      const inclusion = this.inclusion(view);
      return read(view, this.selection.include.length === 0 ? plain : (rows) => this.join(inclusion, rows)).finally(
        close,
      );
    });
  }

  /** Plans a query as `CollectionReader.run` does. The view must come from `query` or `open`. */
  run<T>(view: RowView, query: Query, work: (scope: QueryScope, plan: Plan) => Promise<T>): Promise<T> {
    const { reader } = this.context;
    if (!this.hasRelations) return reader.run(view, query, work);
    return reader.run(view, query, (scope, plan) => work({ ...scope, relations: this.relationsIn(view) }, plan));
  }

  /** Returns a record of a query without `include`. */
  recordOf(row: Row): Fields {
    const { context, selection } = this;
    const record = handedOut(context, row);
    if (selection.select !== undefined) context.selected.note(row, record, selection.select);
    return record;
  }

  /** Returns the rows for a loop, as `Scope.open` does. */
  async open(nextCall: () => Call): ReturnType<Scope['open']> {
    if (this.hasRelations) await openTargets(this.context, this.selection, nextCall());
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

  async explain(view: RowView, query: Query): Promise<QueryPlan> {
    const { layout, reader } = this.context;
    const plan = planOf(layout, await reader.definition(view), query);
    return explainSelection({ view, layout }, plan, this.selection, this.relationsIn(view).visit);
  }

  private async join(inclusion: Inclusion<Target>, rows: readonly Row[]): Promise<Fields[]> {
    return (await inclusion.join(this.selection, rows)).map((row) =>
      this.context.included.recordOf(this.selection, row),
    );
  }

  private inclusion(view: RowView): Inclusion<Target> {
    return new Inclusion(this.context.layout, this.relationsIn(view));
  }

  private relationsIn(view: RowView): Relations<Target> {
    return relationsBy((target, read) => {
      const related = contextOf(target);
      return this.scope.beside(related, view, (rows) => read(related.reader, rows));
    });
  }
}
