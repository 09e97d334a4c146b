import type { Plan } from '../plans/planner';
import type { Position } from '../plans/positions';
import type { Mark } from '../plans/runs';
import { PlanSteps, type QueryScope, type Steps } from './plan-steps';
import { type Goal, type Match, sizeOf, sortMatches, type StepLimits, type StepResult } from './step';

/** Progress in one part of a plan. */
interface Part {
  readonly steps: Steps;
  /** Matches that wait until no other part can have an earlier one. */
  held: Match[];
  /** Mark of the last step; undefined once the part has ended. */
  resume: Mark | undefined;
  /** Position that divides the matches so far from those to come. */
  frontier: Position;
  /** Records that the last step has rejected. They count once the merge has passed them. */
  rejected: number;
  /** Number of matches in the group that the last step has left open. */
  openCount: number;
}

/** Text that sorts after every byte of a position. */
const BEYOND = '\u0100';
/** Number of records that a part may reject ahead of the merge. */
export const REJECTED_AHEAD_MAX = 1_000;
/** Number of matches that a part reads if as many are wanted, whatever its share. Each step reads all its runs again. */
const SHARE_MIN = 100;

/** Merges the results of the parts of a sorted plan. Only the part that lags takes a step, so none reads far beyond the page. */
export class MergedSteps implements Steps {
  /** A transaction divides no plan. */
  readonly sample = [];
  private readonly parts: readonly Part[];
  private hasBegun = false;
  /** Position of the last match that was returned. */
  private last: Position | undefined;

  constructor(
    scope: QueryScope,
    plans: readonly Plan[],
    private readonly goal: Goal,
  ) {
    this.parts = plans.map((plan) => ({
      steps: new PlanSteps(scope, plan, { ...goal, positions: goal.positions && 'all' }),
      held: [],
      resume: undefined,
      frontier: '',
      rejected: 0,
      openCount: 0,
    }));
  }

  get heldBytes(): number {
    return this.parts.flatMap(({ held }) => held).reduce((sum, match) => sum + sizeOf(match), 0);
  }

  async step({ wanted }: StepLimits): Promise<StepResult> {
    const due = this.hasBegun ? this.unfinished().slice(0, 1) : this.parts;
    this.hasBegun = true;
    const rejected = due.reduce((sum, part) => sum + part.rejected, 0);
    const share = Math.min(wanted, Math.max(SHARE_MIN, Math.ceil((2 * wanted) / this.parts.length)));
    const groupSizes = await Promise.all(due.map((part) => this.advance(part, share)));
    const [lagging] = this.unfinished();
    const matches = this.release(lagging?.frontier);
    return {
      matches,
      subtotals: [],
      count: matches.length,
      rejected,
      sorted: Math.max(0, ...groupSizes),
      isGroupOpen: false,
      resume: lagging?.resume,
    };
  }

  /** Returns the parts that have not ended, the one that lags first. */
  private unfinished(): Part[] {
    const lags = (a: Part, b: Part): boolean => a.frontier < b.frontier !== this.goal.reverse;
    return this.parts.filter(({ resume }) => resume !== undefined).sort((a, b) => (lags(a, b) ? -1 : 1));
  }

  /** Runs a step of a part. Returns the number of matches in the largest group that the part sorts in memory. */
  private async advance(part: Part, wanted: number): Promise<number> {
    // A step that wants no match ends with its open group.
    const limits = { wanted: part.openCount > 0 ? 0 : wanted, rejectedMax: REJECTED_AHEAD_MAX };
    const { matches, rejected, sorted, isGroupOpen, resume } = await part.steps.step(limits);
    const groupSize = part.openCount + sorted;
    part.held = part.held.concat(matches);
    sortMatches(part.held, this.goal);
    part.resume = resume;
    part.frontier = (resume?.group ?? '') + (isGroupOpen === this.goal.reverse ? BEYOND : '');
    part.rejected = rejected;
    part.openCount = isGroupOpen ? groupSize : 0;
    return groupSize;
  }

  /** Takes the matches before a frontier, in order and each once; all of them if there is no frontier. */
  private release(frontier: Position | undefined): Match[] {
    const { reverse } = this.goal;
    const isReady = ({ position }: Match): boolean => frontier === undefined || position < frontier !== reverse;
    const ready = this.parts.flatMap(({ held }) => held.filter(isReady));
    for (const part of this.parts) part.held = part.held.filter((match) => !isReady(match));
    sortMatches(ready, { ...this.goal, keep: undefined });
    const matches: Match[] = [];
    for (const match of ready) {
      if (match.position !== this.last) matches.push(match);
      this.last = match.position;
    }
    return matches;
  }
}
