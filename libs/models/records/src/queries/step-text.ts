// A step that a node runs for a client. The request is JSON. It names the planner's choice, so a node never plans differently from its
// client.
import type { Timestamp } from '@synod/two-phase-commit';
import { conditionText } from '../conditions/condition';
import { parseExactOperators } from '../conditions/condition-json';
import { CONDITION_MAX } from '../conditions/operators';
import { QueryError } from '../field-error';
import type { Layout } from '../layout';
import { decodeSort, encodeSort } from '../ordering';
import type { Choice, Plan } from '../plans/planner';
import { type Query, queryOf } from '../plans/query';
import type { Mark } from '../plans/runs';
import { type Fields, isPlain } from '../record-json';
import { aggregationOf } from '../totals/aggregation';
import { decodeLinks, type EncodedLinks, type StepLinks } from './link-steps';
import type { Goal, Spent, StepLimits } from './step';

export interface RemoteStep {
  readonly query: Query;
  readonly choice: Choice;
  /** Version of the definition that the client has guessed; undefined if it has read the definition in this snapshot. */
  readonly version: string | undefined;
  readonly goal: Goal;
  readonly limits: StepLimits;
  readonly mark: Mark | undefined;
  /** Cost of the call's earlier steps. A client returns it with the mark, without looking at it. */
  readonly spent: Spent | undefined;
  /** Present if the step runs once for each parent of a relation. */
  readonly links?: StepLinks | undefined;
}

const STEP_LENGTH_MAX = 4 * CONDITION_MAX.bytes;
const LATIN_1 = /^[\0-\xff]*$/;

export function encodeStep(
  { query, choice }: Pick<Plan, 'query' | 'choice'>,
  guess: Timestamp | undefined,
  { goal, limits, mark, links }: Pick<RemoteStep, 'goal' | 'limits' | 'mark'> & { readonly links?: EncodedLinks },
): string {
  const sort = encodeSort(query.sort);
  return JSON.stringify({
    where: conditionText(query.condition),
    sort,
    select: query.select,
    uses: query.uses,
    choice,
    version: guess?.toString(),
    goal,
    limits,
    mark,
    links,
  });
}

/** @throws {SynodError} `invalid-argument` for a malformed step, or a condition beyond the limits */
export function decodeStep(layout: Layout, text: string): RemoteStep {
  const { where, sort, select, uses, choice, version, goal, limits, mark, links } = objectIn(text);
  check(typeof where === 'string' && isPlain(goal) && isPlain(limits));
  check(Array.isArray(choice) && choice.every(isCount) && (version === undefined || typeof version === 'string'));
  const [{ output, reverse, after, keep, positions }, { wanted, rejectedMax }] = [goal, limits];
  check(
    typeof reverse === 'boolean' && (after === undefined || isPacked(after)) && (keep === undefined || isCount(keep)),
  );
  check(isCount(wanted) && isCount(rejectedMax) && (mark === undefined || isMark(mark)));
  check(output === 'records' || output === 'keys' || output === 'count' || isPlain(output));
  const query = queryOf(layout, parseExactOperators(where), { sort: decodeSort(sort), select });
  check(output === 'records' || query.sort.length === 0);
  check(positions === undefined || ((positions === 'all' || positions === 'last') && output === 'records'));
  check(links === undefined || (mark === undefined && output !== 'keys'));
  check(uses === undefined || (Array.isArray(uses) && uses.every((path) => typeof path === 'string')));
  return {
    query: uses === undefined ? query : { ...query, uses },
    choice,
    version,
    goal: { output: isPlain(output) ? aggregationOf(output) : output, reverse, after, keep, positions },
    limits: { wanted, rejectedMax },
    mark: mark && { group: mark.group, run: mark.run, place: mark.place },
    spent: mark && 'spent' in mark && isSpent(mark.spent) ? mark.spent : undefined,
    links: links === undefined ? undefined : decodeLinks(links),
  };
}

function objectIn(text: string): Fields {
  check(text.length <= STEP_LENGTH_MAX);
  try {
    return (JSON.parse(text) as Fields | null) ?? {};
  } catch {
    throw new QueryError('the step of the query is not JSON');
  }
}

export function check(holds: boolean): asserts holds {
  if (!holds) throw new QueryError('the step of the query is malformed or too large');
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isSpent(value: unknown): value is Spent {
  return isPlain(value) && ['timeUs', 'cpuUs', 'examined', 'returned'].every((name) => isCount(value[name]));
}

function isPacked(value: unknown): value is string {
  return typeof value === 'string' && LATIN_1.test(value);
}

function isMark(value: unknown): value is Mark {
  return isPlain(value) && isPacked(value['group']) && isPacked(value['place']) && Number.isInteger(value['run']);
}
