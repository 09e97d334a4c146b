import { invariant } from '@synod/invariant';
import { compoundPathsOf, testsOf, wordsTestsOf } from '../conditions/condition';
import type { Definition } from '../definition';
import type { Layout } from '../layout';
import { type Cost, remedyFor } from '../plans/advice';
import { readsUnusedFields } from '../plans/covering-advice';
import { explain, type Explanation } from '../plans/explain';
import { partsOf } from '../plans/parts';
import { chosenPlan, fitsOneStep, hasFilter, type Plan, sortsInMemory } from '../plans/planner';
import type { Position } from '../plans/positions';
import { decidingRelations, dependsOnRelations, sortsByRelation, wholeConditionOf } from '../plans/query';
import { STEP_RUNS_MAX } from '../plans/source';
import type { RowView } from '../row-view';
import { aggregationOf } from '../totals/aggregation';
import { MergedSteps } from './merged-steps';
import { PlanSteps, type QueryScope, type Steps } from './plan-steps';
import { readSample, sampleOf } from './sample';
import { type Goal, type Match, sizeOf, sortMatches, type StepLimits, type StepResult } from './step';

export type { QueryScope };

/** Numbers of records that a query may reject or sort in memory before it warns, and before it fails. `scan` lifts both. */
export const WASTE = { warning: 1_000, max: 10_000 } as const;
export const SORTED_BYTES_MAX = 256 << 20;
const NO_LIMIT = Number.MAX_SAFE_INTEGER;

/** Remedies in the warnings so far, by their query's shape. A query that warns at each call must not read a sample each time. */
const remedies = new WeakMap<Definition, Map<string, string>>();
const REMEDIES_MAX = 1_000;

/** Returns the number of matches, up to `limit`. The plan must have no `sort`. */
export async function countMatches(scope: QueryScope, plan: Plan, limit = Infinity): Promise<number> {
  const execution = new Execution(scope, plan, { output: 'count', reverse: false });
  let count = 0;
  while (count < limit && execution.goesOn()) count += (await execution.step(Math.min(NO_LIMIT, limit - count))).count;
  return Math.min(count, limit);
}

/**
 * Runs a query without a result, so that a bulk change fails before its first write: for a missing index, or for a path that can be read in
 * two ways. The plan must have no `sort`.
 */
export async function rehearse(scope: QueryScope, plan: Plan): Promise<void> {
  // Unlike a count, totals read the records that an index lists.
  if (compoundPathsOf(plan.query.condition).length > 0) {
    const execution = new Execution(scope, plan, { output: aggregationOf({}), reverse: false });
    while (execution.goesOn()) await execution.step(NO_LIMIT);
  } else if (isLimited(plan) && (plan.sources.some(hasFilter) || dependsOnRelations(plan.query)))
    await countMatches(scope, plan);
}

/** Describes a plan. Reads some records if there may be advice, to leave out an index that they do not fit. */
export async function explainQuery(view: RowView, layout: Layout, plan: Plan): Promise<Explanation> {
  const explanation = explain(layout, plan);
  if (explanation.advice === undefined && !readsUnusedFields(plan)) return explanation;
  return explain(layout, plan, sampleOf(layout, await readSample(view, layout)));
}

/** Returns the limits of a step, after earlier steps have rejected some records. */
export function stepLimits(plan: Plan, wanted: number, rejected = 0): StepLimits {
  return { wanted, rejectedMax: isLimited(plan) ? Math.max(0, WASTE.max - rejected) : NO_LIMIT };
}

/**
 * Reports whether `WASTE` holds for a plan. It does not for the records that a word index finds. Their number depends on what a person
 * types, and a query that has worked with another index must not fail when the planner prefers a new word index.
 */
function isLimited({ query, sources }: Plan): boolean {
  return !query.scan && sources.every(({ search }) => search === undefined);
}

/** Reports whether the first step of a call is also its last, and has wasted too little for a warning. The call then needs no `Execution`. */
export function settlesCall({ count, rejected, sorted, isGroupOpen, resume }: StepResult, wanted: number): boolean {
  return Math.max(rejected, sorted) < WASTE.warning && (resume === undefined || (count >= wanted && !isGroupOpen));
}

/** One call of a query at its client. It asks for step after step, and enforces the limits on wasted work. */
export class Execution {
  private readonly steps: Steps;
  private hasEnded = false;
  private hasWarned = false;
  private rejected = 0;
  /** Error for the next step, once too many records were rejected. */
  private refusal: Error | undefined;

  constructor(
    private readonly scope: QueryScope,
    private readonly plan: Plan,
    private readonly goal: Goal,
    /** Size of the records at which the caller's page is full. A sort keeps only one match beyond it. */
    private readonly pageBytes = Infinity,
  ) {
    this.steps = stepsOf(scope, plan, goal);
  }

  get hasRejectedTooMany(): boolean {
    return this.rejected > WASTE.max;
  }

  /**
   * Reports whether there may be more matches.
   * @throws {SynodError} `failed-precondition` if the query has examined too many records that do not match
   */
  goesOn(): boolean {
    if (this.refusal !== undefined) throw this.refusal;
    return !this.hasEnded;
  }

  /** Returns the next matches in order: about `wanted`, or fewer, or none. */
  async next(wanted: number): Promise<Match[]> {
    let { matches, sorted, isGroupOpen } = await this.step(wanted);
    if (!sortsInMemory(this.plan)) return matches;
    for (;;) {
      if (!this.plan.query.scan) await this.checkSorted(sorted, matches);
      if (!isGroupOpen || this.goal.keep !== undefined) this.keepBest(matches);
      if (!isGroupOpen || !this.goesOn()) return matches;
      const rest = await this.step(0);
      [matches, sorted, isGroupOpen] = [matches.concat(rest.matches), sorted + rest.sorted, rest.isGroupOpen];
    }
  }

  /** Passes over the next matches: `wanted`, or fewer, or none. Returns their number, and the position of the last. */
  async pass(wanted: number): Promise<{ readonly count: number; readonly last: Position | undefined }> {
    const { matches, count = matches.length }: Pick<StepResult, 'matches'> & Partial<StepResult> = sortsInMemory(
      this.plan,
    )
      ? { matches: await this.next(wanted) }
      : await this.step(wanted);
    // A step that returns only its last match never goes beyond `wanted`.
    return { count: Math.min(wanted, count), last: matches.slice(0, wanted).at(-1)?.position };
  }

  async step(wanted: number): Promise<StepResult> {
    const result = await this.steps.step(stepLimits(this.plan, wanted, this.rejected));
    this.hasEnded = result.resume === undefined;
    if (isLimited(this.plan)) this.rejected += result.rejected;
    if (this.hasRejectedTooMany) this.refusal = await this.tooMuch('filter');
    else if (this.rejected >= WASTE.warning) await this.warn('filter');
    return result;
  }

  /** Counts a match that the caller has no use for as wasted work. */
  rejectMatch(): void {
    if (isLimited(this.plan)) this.rejected++;
  }

  private keepBest(matches: Match[]): void {
    sortMatches(matches, this.goal);
    let bytes = 0;
    const last = matches.findIndex(({ row }) => (bytes += row.value.length) >= this.pageBytes);
    if (last >= 0) matches.splice(last + 2);
  }

  private async checkSorted(count: number, matches: readonly Match[]): Promise<void> {
    const { plan, goal } = this;
    // A page of a search keeps only its best matches, however many a person's words find.
    const isPageOfSearch =
      goal.keep !== undefined && !sortsByRelation(plan.query) && wordsTestsOf(wholeConditionOf(plan.query)).length > 0;
    // Without `sort`, the order only serves to merge the parents of the records that lead.
    const isCounted = isLimited(plan) && !isPageOfSearch && plan.query.sort.length > 0;
    if (isCounted && count > WASTE.max) throw await this.tooMuch('sort');
    if (matches.reduce((sum, match) => sum + sizeOf(match), this.steps.heldBytes) > SORTED_BYTES_MAX)
      throw await this.tooMuch('sort', `over ${SORTED_BYTES_MAX >> 20} MiB of`);
    if (isCounted && count >= WASTE.warning) await this.warn('sort');
  }

  private async warn(cost: Cost): Promise<void> {
    const { warn, layout } = this.scope;
    if (this.hasWarned || warn === undefined) return;
    this.hasWarned = true;
    const verb = this.plan.query.related === undefined ? 'will' : 'may';
    const problem = `${this.wasteText(cost, `${WASTE.warning} or more`)}, and ${verb} fail above ${WASTE.max}`;
    const shape = `${problem} ${remedyFor(layout, this.plan, cost, [])}`;
    const known = remedies.get(this.plan.definition) ?? new Map<string, string>();
    const remedy = known.get(shape) ?? (await this.remedy(cost));
    if (known.size < REMEDIES_MAX) remedies.set(this.plan.definition, known.set(shape, remedy));
    warn('costly-query', `${problem}; ${remedy}`);
  }

  private async tooMuch(cost: Cost, amount = `over ${WASTE.max}`): Promise<Error> {
    return this.scope.layout.error(
      'failed-precondition',
      `${this.wasteText(cost, amount)}; ${await this.remedy(cost)}`,
      { reason: 'scan-needed' },
    );
  }

  private wasteText(cost: Cost, amount: string): string {
    const { query: asked } = this.plan;
    const fields = new Set(testsOf(wholeConditionOf(asked)).map(({ field }) => JSON.stringify(field)));
    for (const { name } of decidingRelations(asked)) fields.add(`the relation ${JSON.stringify(name)}`);
    const query = fields.size === 0 ? 'a query of all records' : `a query by ${[...fields].join(', ')}`;
    return cost === 'sort'
      ? `${query} sorts ${amount} records in memory`
      : `${query} examines ${amount} records that do not match`;
  }

  private async remedy(cost: Cost): Promise<string> {
    const { view, layout } = this.scope;
    const rows = view.isWritable === true ? this.steps.sample : await readSample(view, layout);
    return remedyFor(layout, this.plan, cost, sampleOf(layout, rows));
  }
}

/** Returns the way to run the steps of a plan. */
export function stepsOf(scope: QueryScope, plan: Plan, goal: Goal): Steps {
  if (dependsOnRelations(plan.query)) {
    invariant(scope.relations !== undefined, 'relations-share-the-snapshot');
    return scope.relations.steps(scope, plan, goal);
  }
  if (fitsOneStep(plan)) return new PlanSteps(scope, plan, goal);
  const narrow = chosenPlan(plan.definition, plan.query, plan.choice, STEP_RUNS_MAX);
  if (narrow?.presortedCount === plan.presortedCount) return new PlanSteps(scope, narrow, goal);
  const parts = scope.view.delegate && partsOf(plan);
  if (parts === undefined) return new PlanSteps(scope, plan, goal);
  scope.admitStep?.();
  return new MergedSteps(scope, parts, goal);
}
