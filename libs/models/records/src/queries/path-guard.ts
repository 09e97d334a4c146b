import type { Row } from '@synod/messages';
import { compoundPathsOf, matches } from '../conditions/condition';
import { checkPaths, doubtAbout, isCompound } from '../conditions/unclear-paths';
import { FieldError, QueryError } from '../field-error';
import { type Layout, recordOf } from '../layout';
import type { Plan } from '../plans/planner';
import type { Source } from '../plans/source';
import type { Fields } from '../record-json';

/** Enforces the invariant `one-reading` for the records that a step meets. A query without compound paths pays nothing. */
export class PathGuard {
  private readonly sorted: readonly string[];

  constructor(
    private readonly layout: Layout,
    private readonly plan: Plan,
  ) {
    this.sorted = plan.order.map(({ field }) => field).filter(isCompound);
  }

  /** Returns the compound paths that the filter of some source does not test: those of the order, and those that an index settles. */
  unfilteredPaths(): string[] {
    const isFiltered = (path: string): boolean =>
      this.plan.sources.every(({ filter }: Source) => compoundPathsOf(filter).includes(path));
    const settled = compoundPathsOf(this.plan.query.condition).filter((path) => !isFiltered(path));
    return [...new Set([...this.sorted, ...settled])];
  }

  /**
   * Refuses a record if its match or its position depends on the reading of a path.
   * @param picked fields of the record, at least those of `paths`
   * @throws {SynodError} `invalid-argument`
   */
  check(row: Row, picked: Fields, paths: readonly string[]): void {
    if (paths.every((path) => doubtAbout(picked, path) === undefined)) return;
    // Another part of the condition may decide alone, as when the record belongs to another tenant.
    const record = recordOf(row);
    try {
      if (matches(this.plan.query.condition, record)) checkPaths(record, this.sorted);
    } catch (error) {
      throw this.atRecord(row, error);
    }
  }

  /** Adds the collection and the key of a record to an error about its fields. */
  atRecord(row: Row, error: unknown): unknown {
    if (!(error instanceof FieldError || error instanceof QueryError)) return error;
    const { layout, plan } = this;
    const key = layout.keyText(plan.definition.key, layout.placeOf(row.key));
    return layout.error(error.kind, `${error.message} (at the record ${key})`);
  }
}
