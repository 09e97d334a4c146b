import type { Row } from '@synod/messages';
import { answerIfTooLarge, compoundPathsOf, matches, testsOf } from '../conditions/condition';
import { checkPaths, doubtAbout, isCompound } from '../conditions/unclear-paths';
import { FieldError, QueryError } from '../field-error';
import { type Layout, recordOf } from '../layout';
import { sortedPathsOf } from '../ordering';
import type { Plan } from '../plans/planner';
import type { Fields } from '../record-json';
import type { StoredRow } from '../step-view';
import { FieldPicker } from '../field-picker';

/** Enforces the invariants `one-reading` and `bounded-record-work` for the records that a step meets. A query with a few plain fields pays nothing. */
export class PathGuard {
  /** Compound paths that the filter of some source does not test: those of the order, and those that an index settles. */
  readonly unfiltered: readonly string[];
  private readonly sorted: readonly string[];
  /** Texts of which a record must contain one to make an unfiltered path unclear; undefined if any record can. */
  private readonly signs: readonly Buffer[] | undefined;
  private picker: FieldPicker | undefined;

  constructor(
    private readonly layout: Layout,
    private readonly plan: Plan,
  ) {
    const { sources, order, query } = plan;
    const isFiltered = (path: string): boolean => sources.every(({ filter }) => compoundPathsOf(filter).includes(path));
    this.sorted = sortedPathsOf(order).filter(isCompound);
    this.unfiltered = [...this.sorted, ...compoundPathsOf(query.condition).filter((path) => !isFiltered(path))];
    // An index holds no record in which an array makes the path of a field unclear, so only a name with a dot can do that.
    const isIndexed = (path: string): boolean =>
      !path.includes('[') && sources.every(({ index }) => index?.fields.includes(path));
    this.signs = this.unfiltered.every(isIndexed) ? this.unfiltered.flatMap(dottedPairsOf) : undefined;
  }

  /** Reports whether the unfiltered paths need a check in a record. It parses nothing, so a page by a nested field stays cheap. */
  suspects(row: Row): boolean {
    return this.unfiltered.length > 0 && (this.signs?.some((sign) => row.value.includes(sign)) ?? true);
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

  /**
   * Reports whether a record has too many values for the condition, but does not match it in any case.
   * @throws {SynodError} `invalid-argument` if it has too many, and may match
   */
  excludesLarge(row: StoredRow): boolean {
    const { condition } = this.plan.query;
    this.picker ??= new FieldPicker(testsOf(condition).map(({ field }) => field));
    const answer = answerIfTooLarge(condition, this.picker.pick(row));
    if (answer instanceof FieldError) throw this.atRecord(row, answer);
    return answer === false;
  }

  /** Adds the collection and the key of a record to an error about its fields. */
  atRecord(row: Row, error: unknown): unknown {
    if (!(error instanceof FieldError || error instanceof QueryError)) return error;
    const { layout, plan } = this;
    const key = layout.keyText(plan.definition.key, layout.placeOf(row.key));
    return layout.error(error.kind, `${error.message} (at the record ${key})`, error.details);
  }
}

/** Returns each two neighbouring steps of a path with their dot, as they stand in the JSON of a name. */
function dottedPairsOf(path: string): Buffer[] {
  const steps = path.split('.');
  return steps.slice(1).map((step, at) => Buffer.from(JSON.stringify(`${steps[at]}.${step}`).slice(1, -1)));
}
