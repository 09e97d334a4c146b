// A node reads one collection. So the client runs the steps of a query that depends on relations, with the caller's rights:
//   1. take a batch of candidates: the records that meet the plain condition, or the parents of the related records that lead
//   2. read each `has` for those candidates whose answer is still open
//   3. if the sort names relations, read these for the matches, and compute their positions
//   4. turn the matches into what the call wants: records, keys, a count or totals
// To `Execution` these are steps like any others. So pages, loops, counts, reports and bulk changes need no code of their own for `has`.
import type { Row } from '@synod/messages';
import { testsOf } from '../conditions/condition';
import {
  answerOrOpenTest,
  type HasTest,
  hasTestsOf,
  ownPartsOf,
  type RelatedCondition,
} from '../conditions/related-condition';
import { checkPaths } from '../conditions/unclear-paths';
import { FieldPicker } from '../field-picker';
import { flatMapped } from '../flat-mapped';
import { recordOf } from '../layout';
import { sortedPathsOf } from '../ordering';
import { chosenPlan, type Plan } from '../plans/planner';
import { type Position, sortedPosition } from '../plans/positions';
import { alsoSelecting, type Query, type Relation, sortsByRelation } from '../plans/query';
import type { OrderColumn } from '../plans/source';
import { valuesAt } from '../conditions/field-values';
import { selectedRow } from '../queries/collector';
import { stepsOf } from '../queries/execution';
import { PathGuard } from '../queries/path-guard';
import type { QueryScope, Steps } from '../queries/plan-steps';
import type { Goal, Match, StepLimits, StepResult } from '../queries/step';
import type { Fields } from '../record-json';
import { kindAt } from '../relations/sort-relations';
import { storedRowOf } from '../step-view';
import { pathsOf } from '../totals/aggregation';
import { Totals } from '../totals/totals';
import { Inclusion, includedValues, type JoinedRow, type Relations, type Visit } from './inclusion';
import { LedSteps } from './led-steps';
import { SHARE } from './link-groups';

interface Candidate {
  readonly row: Row;
  readonly record: Fields;
}

/** Sizes of the batches of candidates. Each costs two round trips, so the first expects that only one in `firstFactor` matches. */
const BATCH = { min: 32, max: SHARE.values, firstFactor: 4, margin: 1.1 } as const;

/** Returns the reader of the relations in one snapshot. */
export function relationsBy<Target>(visit: Visit<Target>): Relations<Target> {
  const relations: Relations<Target> = {
    visit,
    steps: (scope, plan, goal) => new RelatedSteps(relations as Relations<unknown>, scope, plan, goal),
  };
  return relations;
}

/** Returns those of some whole records that meet the `has` of a plan. */
export async function rowsWithRelations<Target>(
  relations: Relations<Target>,
  scope: Pick<QueryScope, 'layout'>,
  plan: Plan,
  rows: readonly Row[],
): Promise<Row[]> {
  const candidates = rows.map((row) => ({ row, record: recordOf(row) }));
  const passed = await passing(relations as Relations<unknown>, scope, plan, plan.query.related ?? [], candidates);
  return passed.map(({ row }) => row);
}

class RelatedSteps implements Steps {
  private readonly candidates: Steps;
  /** Parts of the condition that the candidates may fail. */
  private readonly open: readonly RelatedCondition<Relation>[];
  /** Whether the candidates come in any order, although the call needs one. */
  private readonly sortsHere: boolean;
  private readonly guard: PathGuard;
  /** Parser of the fields that this process reads in a candidate. */
  private readonly picker: FieldPicker;
  /** Numbers of candidates and matches so far. */
  private readonly seen = { candidates: 0, matches: 0 };

  constructor(
    private readonly relations: Relations<unknown>,
    private readonly scope: QueryScope,
    private readonly plan: Plan,
    private readonly goal: Goal,
  ) {
    const { definition, query, order, lead, choice } = plan;
    this.open = (query.related ?? []).filter((part) => part !== lead?.test);
    // An array sorts by its lowest element within the condition, so each share would give its record another position.
    const movesRecords = (field: string): boolean =>
      lead?.test.relation.parentFields.includes(field) === true && !definition.key.includes(field);
    this.sortsHere = sortsByRelation(query) || order.some(({ field }) => movesRecords(field));
    this.guard = new PathGuard(scope.layout, plan);
    const paths = this.pathsReadHere();
    this.picker = new FieldPicker([...paths, ...(query.select ?? [])]);
    const own = this.candidateQuery(paths);
    const keep = this.open.length === 0 ? goal.keep : undefined;
    const ownGoal: Goal = this.sortsHere
      ? { output: 'records', reverse: false }
      : { output: 'records', reverse: goal.reverse, after: goal.after, keep };
    this.candidates =
      lead === undefined
        ? stepsOf(scope, chosenPlan(definition, own, choice) as Plan, ownGoal)
        : new LedSteps(relations, scope, { ...plan, lead }, own, ownGoal);
  }

  get heldBytes(): number {
    return this.candidates.heldBytes;
  }

  get sample(): Steps['sample'] {
    return this.candidates.sample;
  }

  async step({ wanted, rejectedMax }: StepLimits): Promise<StepResult> {
    const { relations, scope, plan, seen, sortsHere } = this;
    const batch = await this.candidates.step({ wanted: this.batchSize(wanted), rejectedMax });
    const candidates = batch.matches.map(({ row, position }) => ({
      row,
      position,
      record: this.picker.pick(storedRowOf(row)),
    }));
    const passed = await passing(relations, scope, plan, this.open, candidates);
    seen.candidates += candidates.length;
    seen.matches += passed.length;
    const rejected = batch.rejected + candidates.length - passed.length;
    if (!sortsHere) return { ...batch, ...this.outputOf(passed), rejected };
    const group = { sorted: passed.length, isGroupOpen: batch.resume !== undefined };
    return { ...batch, ...this.outputOf(await this.positioned(passed)), ...group, rejected };
  }

  private pathsReadHere(): string[] {
    const { query, order } = this.plan;
    const { output } = this.goal;
    const related = query.related ?? [];
    const joining = [
      ...hasTestsOf(related).map(({ relation }) => relation),
      ...(this.sortsHere ? (query.sortRelations ?? []) : []),
    ];
    return [
      ...flatMapped(joining, ({ parentFields }) => parentFields),
      ...flatMapped(ownPartsOf(related), testsOf).map(({ field }) => field),
      ...(this.sortsHere ? sortedPathsOf(order) : []),
      ...(typeof output === 'object' ? pathsOf(output) : []),
    ];
  }

  private candidateQuery(paths: readonly string[]): Query {
    const { query, order, lead } = this.plan;
    const { output, after } = this.goal;
    const needsOrder = output === 'records' || output === 'keys' || after !== undefined;
    const sort = this.sortsHere || !needsOrder ? [] : lead === undefined || query.sort.length > 0 ? query.sort : order;
    const select = output === 'records' ? query.select : [];
    return alsoSelecting({ ...query, related: undefined, sort, select }, paths);
  }

  /** Estimates the number of candidates that give some matches. A step that wants none only completes its group. */
  private batchSize(wanted: number): number {
    if (this.sortsHere) return BATCH.max;
    if (this.open.length === 0 || wanted === 0) return wanted;
    const { candidates, matches } = this.seen;
    const factor = candidates === 0 ? BATCH.firstFactor : (BATCH.margin * candidates) / (matches + 0.5);
    return Math.min(BATCH.max, Math.max(BATCH.min, Math.ceil(wanted * factor)));
  }

  /** Gives some matches their positions, and returns those after the call's cursor. */
  private async positioned(matches: readonly Candidate[]): Promise<(Candidate & Match)[]> {
    const { query, order } = this.plan;
    const { after, reverse } = this.goal;
    const include = sortsByRelation(query) ? (query.sortRelations ?? []) : [];
    const parents = await joined(this.relations, this.scope, include, matches);
    return matches.flatMap((match, at) => {
      const values = includedValues(include, parents[at] as JoinedRow);
      const position = atRecord(this.guard, match, () =>
        order.map((column) => positionIn(column, column.isRelated === true ? values : match.record, include)).join(''),
      );
      return after !== undefined && (reverse ? position >= after : position <= after) ? [] : { ...match, position };
    });
  }

  private outputOf(found: readonly (Candidate & Match)[]): Pick<StepResult, 'matches' | 'subtotals' | 'count'> {
    const { output } = this.goal;
    const { layout } = this.scope;
    const { select } = this.plan.query;
    if (typeof output === 'object') {
      const totals = new Totals(output);
      for (const match of found) atRecord(this.guard, match, () => totals.add(match.record, match.row.value.length));
      return { matches: [], subtotals: totals.subtotals(), count: found.length };
    }
    const matches = (output === 'count' ? [] : found).map(({ position, row, record }) => ({
      position,
      row: select === undefined ? row : selectedRow(layout, row, record, select),
    }));
    return { matches, subtotals: [], count: found.length };
  }
}

/** Returns the candidates for which all parts hold. Reads each relation only for the candidates whose answer depends on it. */
async function passing<C extends Candidate>(
  relations: Relations<unknown>,
  scope: Pick<QueryScope, 'layout'>,
  plan: Plan,
  parts: readonly RelatedCondition<Relation>[],
  candidates: readonly C[],
): Promise<C[]> {
  const whole = { kind: 'all', parts } as const;
  const guard = new PathGuard(scope.layout, plan);
  const known = candidates.map((): boolean[] => []);
  const tests = hasTestsOf(parts);
  const answerAt = (at: number): boolean | HasTest<Relation> => {
    const candidate = candidates[at] as C;
    return atRecord(guard, candidate, () =>
      answerOrOpenTest(whole, candidate.record, (test) => known[at]?.[tests.indexOf(test)]),
    );
  };
  const answers = candidates.map((_, at) => answerAt(at));
  // The open test of a candidate is always the first that it lacks, so one pass in the order of writing answers all.
  for (const [number, test] of tests.entries()) {
    const asking = [...answers.keys()].filter((at) => answers[at] === test);
    const parents = await joined(
      relations,
      scope,
      [test.relation],
      asking.map((at) => candidates[at] as C),
    );
    for (const [asker, at] of asking.entries()) {
      (known[at] as boolean[])[number] = (parents[asker]?.related[0]?.count ?? 0) > 0;
      answers[at] = answerAt(at);
    }
  }
  return candidates.filter((_, at) => answers[at] === true);
}

function joined(
  relations: Relations<unknown>,
  { layout }: Pick<QueryScope, 'layout'>,
  include: readonly Relation[],
  candidates: readonly Candidate[],
): Promise<JoinedRow[]> {
  const parents = candidates.map(({ row, record }) => ({ row, copies: 1, parsed: record, related: [] }));
  return new Inclusion(layout, relations).joinParents({ include }, parents);
}

/** Returns the part of a position for one column. */
function positionIn(column: OrderColumn, record: Fields, relations: readonly Relation[]): Position {
  checkPaths(record, column.relevance === undefined ? [column.field] : sortedPathsOf([column]));
  const partFor = (fields: Fields): Position => sortedPosition({ order: [column] }, fields);
  const [sum] =
    column.isRelated === true && kindAt(relations, column.field) === 'sumOf' ? valuesAt(record, column.field) : [];
  if (typeof sum !== 'bigint') return partFor(record);
  // The sum of no values is the number 0, which must sort among bigints.
  const rounded = Math.max(-Number.MAX_VALUE, Math.min(Number.MAX_VALUE, Number(sum)));
  return partFor({ [column.field]: rounded }) + (Number.isSafeInteger(rounded) ? '' : partFor(record));
}

/** Runs `work`, and names the record in an error about its fields. */
function atRecord<T>(guard: PathGuard, { row }: Candidate, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw guard.atRecord(row, error);
  }
}
