import type { Row } from '@synod/messages';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Warn } from '@synod/runtime';
import { wordsTestsOf } from '../conditions/condition';
import type { Layout } from '../layout';
import { fitsOneStep, hasFilter, type Plan, sortsInMemory } from '../plans/planner';
import { type Course, type Mark, markAt, runsOf } from '../plans/runs';
import { JOINED_TERMS_MAX } from '../plans/search';
import type { RowView } from '../row-view';
import { stepViewOf } from '../step-view';
import { isNewAggregation } from '../totals/aggregation';
import { decodeResult } from './remote-step';
import type { Goal, StepLimits, StepResult } from './step';
import { encodeStep } from './step-text';
import { Walk } from './walk';

/** Snapshot of one collection, as a query reads it. */
export interface QueryScope {
  readonly view: RowView;
  readonly layout: Layout;
  /** Version of the plan's definition, if it is only a guess. The first step then checks it. */
  readonly guess?: Timestamp | undefined;
  readonly warn?: Warn | undefined;
  /**
   * Called with the size of each step's answer, before it is decoded. Called without a size before steps that read many ranges at once, or
   * run in this process. It may throw, which ends the query.
   */
  readonly admitStep?: ((bytes?: number) => void) | undefined;
  /** Result of the first step, if a node has run it along with those of other queries. */
  readonly firstStep?: StepResult | undefined;
  /** Reader of other collections in the same snapshot. Only with it can a query depend on relations. */
  readonly relations?: { steps(scope: QueryScope, plan: Plan, goal: Goal): Steps } | undefined;
}

/** Number of matches in a short step: a page of the default size, and the match after it. */
const SHORT_STEP_MATCHES = 101;

/** Signal that the snapshot has another definition than the guessed one. */
export class WrongGuess extends Error {}

/** Steps of one call. Each goes on where the one before has ended. */
export interface Steps {
  step(limits: StepLimits): Promise<StepResult>;
  /** Size of the matches that were read, but not yet returned. */
  readonly heldBytes: number;
  /** Some records that the steps have examined in a transaction. */
  readonly sample: readonly Row[];
}

/** Runs the steps of one plan: at a node if it can, and otherwise in this process. */
export class PlanSteps implements Steps {
  readonly heldBytes = 0;
  private mark: Mark | undefined;
  /** Present if the steps run in this process. */
  private walk: Walk | undefined;
  private received: StepResult | undefined;

  constructor(
    private readonly scope: QueryScope,
    private readonly plan: Plan,
    private readonly goal: Goal,
  ) {
    this.mark = goal.after === undefined ? undefined : markAt(plan, goal.after, goal);
    this.received = scope.firstStep;
  }

  get sample(): readonly Row[] {
    return this.walk?.sample ?? [];
  }

  async step(limits: StepLimits): Promise<StepResult> {
    const result = this.received ?? (await (this.walk?.step(limits) ?? this.delegate(limits)));
    this.received = undefined;
    this.mark = result.resume;
    return result;
  }

  /** Sends a step to the node with its first rows. Runs it here if the view or the node cannot do that. */
  private async delegate(limits: StepLimits): Promise<StepResult> {
    const { plan, goal, mark } = this;
    const { view, layout, guess, admitStep } = this.scope;
    const answer = nodesCanRun(view, plan, goal)
      ? await view.delegate?.(
          firstKeyOf(layout, plan, { reverse: goal.reverse, after: mark }),
          encodeStep(plan, guess, { goal, limits, mark }),
          isShort(plan, goal, limits)
            ? () => lastKeyOf(layout, plan, { reverse: goal.reverse, after: mark })
            : undefined,
        )
      : undefined;
    if (answer !== undefined && answer.length > 0) {
      admitStep?.(answer.length);
      return decodeResult(answer);
    }
    if (guess !== undefined) throw new WrongGuess();
    admitStep?.();
    this.walk = new Walk(stepViewOf(view, layout), layout, plan, goal, mark);
    return this.walk.step(limits);
  }
}

/** Reports whether a node would run the steps of a plan as this process does. */
export function nodesCanRun(view: RowView, plan: Plan, goal: Goal): boolean {
  return fitsOneStep(plan) && !(view.isUpgrading?.() === true && needsThisRelease(plan, goal));
}

function needsThisRelease({ query: { condition, sort } }: Plan, { output }: Goal): boolean {
  const searches = wordsTestsOf(condition);
  const wordCount = searches.reduce((sum, { words, prefix }) => sum + words.length + Number(prefix !== undefined), 0);
  if (wordCount > JOINED_TERMS_MAX || searches.some(({ hasGaps }) => hasGaps)) return true;
  return (
    sort.some(({ relevance }) => relevance !== undefined) || (typeof output === 'object' && isNewAggregation(output))
  );
}

function isShort(plan: Plan, { output, positions }: Goal, { wanted }: StepLimits): boolean {
  const readsOnlyMatches = !plan.sources.some(hasFilter) && !sortsInMemory(plan);
  return output === 'records' && positions === undefined && wanted <= SHORT_STEP_MATCHES && readsOnlyMatches;
}

/** Returns the key at which a step begins. */
export function firstKeyOf(layout: Layout, plan: Plan, course: Course): Buffer {
  const [run] = runsOf(layout, plan, course);
  return layout.keyAt(run?.ranges[0]?.[run.reverse ? 'end' : 'start'] ?? '');
}

/** Returns the key at which the ranges of a step end. */
function lastKeyOf(layout: Layout, plan: Plan, course: Course): Buffer {
  const run = runsOf(layout, plan, course).at(-1);
  return layout.keyAt(run?.ranges.at(-1)?.[run.reverse ? 'start' : 'end'] ?? '');
}
