// A step that a node runs for a client. The request is JSON. It names the planner's choice, so a node never plans differently from its
// client.
import { ByteReader, ByteWriter } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { conditionText } from '../conditions/condition';
import { parseOperators } from '../conditions/condition-json';
import { CONDITION_MAX } from '../conditions/operators';
import { decodeDefinition, type Definition } from '../definition';
import { QueryError } from '../field-error';
import type { Layout } from '../layout';
import { decodeSort, encodeSort } from '../ordering';
import { type Choice, chosenPlan, fitsOneStep, type Plan } from '../plans/planner';
import { type Query, queryOf } from '../plans/query';
import type { Mark } from '../plans/runs';
import { STEP_RUNS_MAX } from '../plans/source';
import { type Fields, isPlain, parseStored, stringifyRecord } from '../record-json';
import { decodeLinks, type EncodedLinks, encodeResults, type StepLinks, stepLinks } from './link-steps';
import { withValues } from '../relations/links';
import { placeInKey, readPlaces, type StepView } from '../step-view';
import { aggregationOf } from '../totals/aggregation';
import { packed } from '../tuple';
import { type Goal, type Match, readMatch, type StepLimits, type StepResult, writeMatch } from './step';
import type { Spent, StepRecord } from './step-record';
import { Walk } from './walk';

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
/** Number of ranges above which their preparation needs a slice of its own. */
const FEW_RANGES = 32;
/** Number of entries that the walk of a parent takes first. Most parents have few, and a node fits only so many rows into a slice. */
const PARENT_ENTRIES = 32;
const LATIN_1 = /^[\0-\xff]*$/;

/** Decoded definitions, by their stored form. Each step reads one, and the planner keeps facts about its indexes. */
const definitions = new Map<string, Definition>();
const KEPT_DEFINITIONS = { count: 128, bytesMax: 8 << 10 } as const;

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
  const query = queryOf(layout, parseOperators(where), { sort: decodeSort(sort), select });
  check(output === 'records' || query.sort.length === 0);
  check(positions === undefined || ((positions === 'all' || positions === 'last') && output === 'records'));
  check(links === undefined || (mark === undefined && (output === 'records' || output === 'count')));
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

/** Runs a step, and returns its encoded result. That is empty if the snapshot has another definition than the client has guessed. */
export async function runStep(view: StepView, layout: Layout, step: RemoteStep, record?: StepRecord): Promise<Buffer> {
  const { query, choice, version, goal, limits, mark, links } = step;
  const [row] = await readPlaces(view, [placeInKey(layout, layout.prefix)]);
  if (row === undefined || (version !== undefined && version !== String(row.version))) return Buffer.alloc(0);
  const definition = definitionIn(layout, row.value);
  if (links !== undefined) return runLinks(view, layout, definition, step, links, record);
  const plan = chosenPlan(definition, query, choice, STEP_RUNS_MAX);
  check(plan !== undefined);
  if (hasManyRanges(plan)) await view.pause?.();
  const walk = new Walk(view, layout, plan, goal, mark);
  record?.began(plan, goal, walk);
  const result = await walk.step(limits);
  record?.ended(goal, limits, result);
  const resume = record?.goesOn === true ? { ...result.resume, spent: record.spent() } : result.resume;
  return encodeResult(result, resume);
}

/** Runs a step for each of the first parents of a relation. The node's accounts take them as one call. */
async function runLinks(
  view: StepView,
  layout: Layout,
  definition: Definition,
  { query, choice, goal, limits }: RemoteStep,
  links: StepLinks,
  record: StepRecord | undefined,
): Promise<Buffer> {
  const all = { examined: 0, sample: [] as Walk['sample'] };
  let hasBegun = false;
  const results = await stepLinks(links, async (values) => {
    const condition = withValues(query.condition, links.fields, values);
    const plan = chosenPlan(definition, { ...query, condition }, choice);
    if (plan === undefined || !fitsOneStep(plan)) {
      if (view.isLate?.() === true) await view.pause?.();
      return { result: undefined, work: 0 };
    }
    if (record !== undefined && !hasBegun) {
      hasBegun = true;
      record.began(plan, goal, all);
      record.shape = `include ${record.shape}`;
    }
    if (hasManyRanges(plan)) await view.pause?.();
    const walk = new Walk(view, layout, plan, goal, undefined, PARENT_ENTRIES);
    const result = await walk.step(limits);
    all.examined += walk.examined;
    if (walk.sample.length > all.sample.length) all.sample = walk.sample;
    return { result, work: walk.work };
  });
  const found = results.filter((result) => result !== undefined);
  if (record !== undefined && found.length > 0) {
    // The limits on wasted work hold for each parent, so the worst one decides about advice.
    const worst = found.reduce((a, b) => (b.rejected + b.sorted > a.rejected + a.sorted ? b : a));
    record.ended(goal, limits, { ...worst, resume: undefined });
    record.returned = found.reduce((sum, { matches }) => sum + (goal.output === 'count' ? 1 : matches.length), 0);
  }
  return encodeResults(results);
}

function hasManyRanges({ sources }: Plan): boolean {
  return sources.reduce((sum, { rangeCount }) => sum + rangeCount, 0) > FEW_RANGES;
}

function encodeResult(result: StepResult, resume: object | undefined): Buffer {
  const { matches, subtotals, count, rejected, sorted, isGroupOpen } = result;
  const summary = { subtotals, count, rejected, sorted, isGroupOpen, resume };
  // Only totals can hold values that plain JSON lacks.
  const text = subtotals.length === 0 ? JSON.stringify(summary) : stringifyRecord(summary);
  const to = new ByteWriter().blob(Buffer.from(text));
  for (const match of matches) writeMatch(to, match);
  return to.finish();
}

export function decodeResult(bytes: Buffer): StepResult {
  const from = new ByteReader(bytes, 'result of a query');
  const summary = parseStored(from.blob().toString()) as Omit<StepResult, 'matches'>;
  const matches: Match[] = [];
  while (!from.isAtEnd) matches.push(readMatch(from));
  return Object.assign(summary, { matches });
}

function definitionIn(layout: Layout, stored: Buffer): Definition {
  const text = packed(stored);
  const known = definitions.get(text);
  if (known !== undefined) return known;
  const definition = decodeDefinition(layout.name, stored);
  if (definitions.size >= KEPT_DEFINITIONS.count) definitions.clear();
  if (text.length <= KEPT_DEFINITIONS.bytesMax) definitions.set(text, definition);
  return definition;
}

function objectIn(text: string): Fields {
  check(text.length <= STEP_LENGTH_MAX);
  try {
    return (JSON.parse(text) as Fields | null) ?? {};
  } catch {
    throw new QueryError('the step of the query is not JSON');
  }
}

function check(holds: boolean): asserts holds {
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
