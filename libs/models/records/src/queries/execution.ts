import type { Timestamp } from '@synod/two-phase-commit';
import { testsOf } from '../conditions/condition';
import { naming } from '../field-error';
import type { Layout } from '../layout';
import { adviceFor } from '../plans/explain';
import { type Plan, sortsInMemory } from '../plans/planner';
import { type Mark, markAt, runsOf } from '../plans/runs';
import type { RowView } from '../row-view';
import { decodeResult, encodeStep } from './remote-step';
import { type Goal, type Match, sizeOf, sortMatches, type StepLimits, type StepResult } from './step';
import { type Aggregation, type Total, Totals } from './totals';
import { Walk } from './walk';

/** Numbers of records that a query may reject or sort in memory before it warns, and before it fails. `scan` lifts both. */
export const WASTE = { warning: 1_000, max: 10_000 } as const;
const SORTED_BYTES_MAX = 256 << 20;
const NO_LIMIT = Number.MAX_SAFE_INTEGER;

/** Snapshot of one collection, as a query reads it. */
export interface QueryScope {
  readonly view: RowView;
  readonly layout: Layout;
  /** Version of the plan's definition, if it is only a guess. The first step then checks it. */
  readonly guess?: Timestamp | undefined;
  readonly warn?: ((problem: string) => void) | undefined;
}

/** Signal that the snapshot has another definition than the guessed one. */
export class WrongGuess extends Error {}

/** Returns the number of matches, up to `limit`. The plan must have no `sort`. */
export async function countMatches(scope: QueryScope, plan: Plan, limit = Infinity): Promise<number> {
  const execution = new Execution(scope, plan, { output: 'count', reverse: false });
  let count = 0;
  while (count < limit && execution.goesOn()) count += (await execution.step(Math.min(NO_LIMIT, limit - count))).count;
  return count;
}

/** Returns the totals of the matches. The plan must have no `sort`. */
export async function totalsOf(scope: QueryScope, plan: Plan, aggregation: Aggregation): Promise<Total[]> {
  const { layout } = scope;
  const execution = new Execution(scope, plan, { output: aggregation, reverse: false });
  const totals = new Totals(aggregation, plan.query.scan ? Infinity : SORTED_BYTES_MAX);
  while (execution.goesOn()) {
    const { subtotals } = await execution.step(NO_LIMIT);
    naming(layout.name, () => subtotals.forEach((subtotal) => totals.merge(subtotal)));
    if (totals.size > WASTE.max && !plan.query.scan)
      throw layout.error(
        'failed-precondition',
        `the totals have over ${WASTE.max} groups; pass { scan: true } to find, or run a job`,
      );
  }
  return totals.result();
}

/** One call of a query at its client. It asks for step after step, and enforces the limits on wasted work. */
export class Execution {
  private mark: Mark | undefined;
  private hasEnded = false;
  private hasWarned = false;
  private rejected = 0;
  /** Present if the steps run in this process. */
  private walk: Walk | undefined;

  constructor(
    private readonly scope: QueryScope,
    private readonly plan: Plan,
    private readonly goal: Goal,
  ) {
    this.mark = goal.after === undefined ? undefined : markAt(plan, goal.after, goal);
  }

  get hasRejectedTooMany(): boolean {
    return this.rejected > WASTE.max;
  }

  /**
   * Reports whether there may be more matches.
   * @throws {SynodError} `failed-precondition` if the query has examined too many records that do not match
   */
  goesOn(): boolean {
    if (this.hasRejectedTooMany) throw this.tooMuch('filter');
    return !this.hasEnded;
  }

  /** Returns the next matches in order: about `wanted`, or fewer, or none. */
  async next(wanted: number): Promise<Match[]> {
    let { matches, sorted, isGroupOpen } = await this.step(wanted);
    if (!sortsInMemory(this.plan)) return matches;
    for (;;) {
      if (!this.plan.query.scan) this.checkSorted(sorted, matches);
      if (!isGroupOpen || this.goal.keep !== undefined) sortMatches(matches, this.goal);
      if (!isGroupOpen || !this.goesOn()) return matches;
      const rest = await this.step(0);
      [matches, sorted, isGroupOpen] = [matches.concat(rest.matches), sorted + rest.sorted, rest.isGroupOpen];
    }
  }

  async step(wanted: number): Promise<StepResult> {
    const { scan } = this.plan.query;
    const limits = { wanted, rejectedMax: scan ? NO_LIMIT : WASTE.max - this.rejected };
    const result = await (this.walk?.step(limits) ?? this.delegate(limits));
    this.mark = result.resume;
    this.hasEnded = result.resume === undefined;
    if (!scan) this.rejected += result.rejected;
    if (this.rejected >= WASTE.warning && !this.hasRejectedTooMany) this.warn('filter');
    return result;
  }

  /** Sends a step to the node with its first rows. Runs it here if the view cannot do that. */
  private async delegate(limits: StepLimits): Promise<StepResult> {
    const { plan, goal, mark } = this;
    const { view, layout, guess } = this.scope;
    const answer = await view.delegate?.(this.firstKey(), encodeStep(plan, guess, { goal, limits, mark }));
    if (answer !== undefined && answer.length > 0) return decodeResult(answer);
    if (guess !== undefined) throw new WrongGuess();
    this.walk = new Walk(view, layout, plan, goal, mark);
    return this.walk.step(limits);
  }

  private firstKey(): Buffer {
    const { layout } = this.scope;
    const [run] = runsOf(layout, this.plan, { reverse: this.goal.reverse, after: this.mark });
    return layout.keyAt(run?.ranges[0]?.[run.reverse ? 'end' : 'start'] ?? '');
  }

  private checkSorted(count: number, held: readonly Match[]): void {
    if (count > WASTE.max) throw this.tooMuch('sort');
    if (held.reduce((sum, match) => sum + sizeOf(match), 0) > SORTED_BYTES_MAX)
      throw this.tooMuch('sort', `over ${SORTED_BYTES_MAX >> 20} MiB of`);
    if (count >= WASTE.warning) this.warn('sort');
  }

  private warn(cost: 'filter' | 'sort'): void {
    if (this.hasWarned) return;
    this.hasWarned = true;
    this.scope.warn?.(
      `${this.wasteText(cost, `${WASTE.warning} or more`)}, and will fail above ${WASTE.max}; ${this.remedy(cost)}`,
    );
  }

  private tooMuch(cost: 'filter' | 'sort', amount = `over ${WASTE.max}`): Error {
    return this.scope.layout.error('failed-precondition', `${this.wasteText(cost, amount)}; ${this.remedy(cost)}`);
  }

  private wasteText(cost: 'filter' | 'sort', amount: string): string {
    const fields = new Set(testsOf(this.plan.query.condition).map(({ field }) => JSON.stringify(field)));
    const query = fields.size === 0 ? 'a query of all records' : `a query by ${[...fields].join(', ')}`;
    return cost === 'sort'
      ? `${query} sorts ${amount} records in memory`
      : `${query} examines ${amount} records that do not match`;
  }

  private remedy(cost: 'filter' | 'sort'): string {
    const { index } = this.plan.query;
    const general =
      cost === 'filter'
        ? 'declare a partial index with the filter as its where'
        : 'sort by fields of one index, in one direction';
    const advice =
      adviceFor(this.scope.layout, this.plan, cost) ??
      `narrow the condition, ${index === undefined ? general : `try another index than ${index}`}`;
    return `${advice}, or pass { scan: true } to find`;
  }
}
