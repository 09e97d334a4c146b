// A node merges up to `STEP_RUNS_MAX` runs in a step. The client divides a wider plan, such as the feed of 5,000 authors, into ordinary
// queries with fewer values, and merges their results. So the nodes of every release can serve it.
import { SynodError } from '@synod/runtime';
import { type Condition, conditionText, conjunction, conjunctsOf, valuesTest } from '../conditions/condition';
import { parseCondition } from '../conditions/condition-json';
import { decodeTuple } from '../tuple';
import { chosenPlan, fitsOneStep, type Plan } from './planner';
import { picksSameElement, rangesOf, runCountOf, type Source, STEP_RUNS_MAX } from './source';

/** Number of parts above which a plan is not divided. Each part is a request, and holds the results of one step. */
const PARTS_MAX = 32;

/**
 * Returns plans that together list the records of a sorted plan, at the same positions. Several of them may list one record. Returns
 * undefined if there are no such plans.
 */
export function partsOf(plan: Plan): Plan[] | undefined {
  const parts: Plan[] = [];
  for (const source of plan.sources) {
    for (const conjuncts of sharesOf(source)) {
      const part = parts.length < PARTS_MAX ? partOf(plan, source, conjuncts) : undefined;
      if (part === undefined) return undefined;
      parts.push(part);
    }
  }
  return parts;
}

/** Divides the condition of a source by the values of its widest merged column. Yields the conjuncts of each share. */
function* sharesOf(source: Source): Generator<readonly Condition[], void, void> {
  const conjuncts = conjunctsOf(source.condition);
  const runCount = runCountOf(source);
  if (runCount <= STEP_RUNS_MAX) return yield conjuncts;
  const merged = source.columns.slice(0, source.splitDepth);
  const widest = merged.reduce((a, b) => (rangesOf(b).length > rangesOf(a).length ? b : a));
  const values = rangesOf(widest).map(({ start }) => decodeTuple(start)[0]);
  const size = Math.max(1, Math.floor((STEP_RUNS_MAX * values.length) / runCount));
  const others = conjuncts.filter((part) => part !== widest.restriction?.settles);
  for (let at = 0; at < values.length; at += size) yield [...others, valuesTest(widest, values.slice(at, at + size))];
}

function partOf(whole: Plan, { index }: Source, conjuncts: readonly Condition[]): Plan | undefined {
  const { definition, query, order } = whole;
  const condition = asSent(conjuncts);
  const part = condition && chosenPlan(definition, { ...query, condition }, [0, index?.id ?? 0]);
  if (part === undefined || !fitsOneStep(part)) return undefined;
  // An array sorts by its lowest element among the values of the condition, so fewer values could move its record.
  const keepsPositions = part.order.every(
    (column, at) => definition.key.includes(column.field) || picksSameElement(column, order[at] ?? column),
  );
  return keepsPositions ? part : undefined;
}

/** Returns the condition as a node will read it; undefined if a node would refuse it, or give it another meaning. */
function asSent(conjuncts: readonly Condition[]): Condition | undefined {
  try {
    const joined = conjunction(conjuncts);
    // The bounds of a branch and those beside its `anyOf` may hold for different elements. One range would need a single element.
    return conjunctsOf(joined).length < conjuncts.length ? undefined : parseCondition(conditionText(joined));
  } catch (error) {
    if (error instanceof SynodError && error.kind === 'invalid-argument') return undefined;
    throw error;
  }
}
