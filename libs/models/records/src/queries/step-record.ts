import type { Row } from '@synod/messages';
import type { Layout } from '../layout';
import { explain } from '../plans/explain';
import type { Plan } from '../plans/planner';
import { planText, shapeOf } from '../plans/shape';
import { aggregationShape } from '../totals/aggregation';
import { sampleOf } from './sample';
import type { Goal, Spent, StepLimits, StepResult } from './step';
import type { Walk } from './walk';

const SAMPLE_MATCHES = 20;

/** Facts about one step at a node, for its accounts and its slow log. `runStep` fills them in, so a step that fails has some too. */
export class StepRecord {
  shape = 'query';
  plan: Plan | undefined;
  /** Number of records or groups in the answer. A count is one row. */
  returned = 0;
  /** Number of records that were rejected, or sorted in memory. */
  wasted = 0;
  /** Whether the call needs a further step. */
  goesOn = false;
  private walk: Pick<Walk, 'examined' | 'sample'> | undefined;
  private matches: readonly { readonly row: Row }[] = [];

  /**
   * @param earlier cost of the call's earlier steps; undefined for its first
   * @param times returns the times that this step has taken so far
   */
  constructor(
    private readonly layout: Layout,
    readonly earlier: Spent | undefined,
    private readonly times: () => Pick<Spent, 'timeUs' | 'cpuUs'>,
  ) {}

  get examined(): number {
    return this.walk?.examined ?? 0;
  }

  began(plan: Plan, goal: Goal, walk: Pick<Walk, 'examined' | 'sample'>): void {
    this.plan = plan;
    this.walk = walk;
    this.shape = shapeOf(verbOf(goal), plan);
  }

  ended({ output, positions }: Goal, { wanted, rejectedMax }: StepLimits, result: StepResult): void {
    const { matches, subtotals, count, rejected, sorted, isGroupOpen, resume } = result;
    this.goesOn = resume !== undefined && rejected <= rejectedMax && (count < wanted || isGroupOpen);
    this.returned = output === 'count' ? Number(!this.goesOn) : matches.length + subtotals.length;
    this.wasted = rejected + sorted;
    if (output === 'records' && positions === undefined) this.matches = matches;
  }

  /** Returns the cost of the call up to now. */
  spent(): Spent {
    const { timeUs = 0, cpuUs = 0, examined = 0, returned = 0 } = this.earlier ?? {};
    const own = this.times();
    return {
      timeUs: Math.round(timeUs + own.timeUs),
      cpuUs: Math.round(cpuUs + own.cpuUs),
      examined: examined + this.examined,
      returned: returned + this.returned,
    };
  }

  /** Returns the plan and the index that would help, without a value. Both are empty if the step has not begun. */
  describe(): { readonly plan: string; readonly advice: string } {
    const { layout, plan, walk, matches } = this;
    if (plan === undefined || walk === undefined) return { plan: '', advice: '' };
    const rows = [...walk.sample, ...matches.slice(0, SAMPLE_MATCHES).map(({ row }) => row)];
    return { plan: planText(plan), advice: explain(layout, plan, sampleOf(layout, rows)).advice ?? '' };
  }
}

function verbOf({ output }: Goal): string {
  if (typeof output === 'string') return { records: 'find', keys: 'find keys', count: 'count' }[output];
  return aggregationShape(output);
}
