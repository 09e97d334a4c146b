import { ByteReader, ByteWriter } from '@synod/runtime';
import { decodeDefinition, type Definition } from '../definition';
import type { Layout } from '../layout';
import { chosenPlan, fitsOneStep, type Plan } from '../plans/planner';
import { STEP_RUNS_MAX } from '../plans/source';
import { decodeBatch, encodeReport, NO_FINDINGS } from './pushdown/batch';
import { Holder } from './pushdown/holder';
import { parseStored, stringifyRecord } from '../record-json';
import { withValues } from '../relations/links';
import { placeInKey, readPlaces, type StepView } from '../step-view';
import { encodeElement, packed } from '../tuple';
import { countByValue } from './link-counts';
import { encodeResults, type StepLinks, stepLinks } from './link-steps';
import { type Match, NO_RESULT, readMatch, type StepResult, writeMatch } from './step';
import type { StepRecord } from './step-record';
import { check, type RemoteStep } from './step-text';
import { Walk } from './walk';

/** Number of ranges above which their preparation needs a slice of its own. */
const FEW_RANGES = 32;

/** Decoded definitions, by their stored form. Each step reads one, and the planner keeps facts about its indexes. */
const definitions = new Map<string, Definition>();
const KEPT_DEFINITIONS = { count: 128, bytesMax: 8 << 10 } as const;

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

/** Examines the records of a batch for a step that runs at another node, and returns the encoded report. */
export async function runBatch(
  view: StepView,
  layout: Layout,
  { query, choice, goal }: RemoteStep,
  encoded: Buffer,
  record?: StepRecord,
): Promise<Buffer> {
  const [row] = await readPlaces(view, [placeInKey(layout, layout.prefix)]);
  if (row === undefined) return encodeReport(NO_FINDINGS);
  const plan = chosenPlan(definitionIn(layout, row.value), query, choice, STEP_RUNS_MAX);
  check(plan !== undefined);
  const report = await new Holder(view, layout, plan, goal, decodeBatch(encoded, plan.sources.length)).report();
  record?.began(plan, goal, { examined: report.findings.length, sample: [] });
  return encodeReport(report);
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
  const planFor = (values: readonly unknown[][]): Plan | undefined =>
    chosenPlan(definition, { ...query, condition: withValues(query.condition, links.fields, values) }, choice);
  const begin = (plan: Plan): void => {
    if (record === undefined || hasBegun) return;
    hasBegun = true;
    record.began(plan, goal, all);
    record.shape = `include ${record.shape}`;
  };
  const counted = goal.output === 'count' ? await countTogether(view, layout, links, planFor, all) : undefined;
  const first = counted && planFor(links.values[0] as unknown[][]);
  if (first !== undefined) begin(first);
  const results = await stepLinks(links, async (values) => {
    const count = counted?.(values);
    if (count !== undefined) return { result: { ...NO_RESULT, count: Math.min(count, limits.wanted) }, work: 0 };
    const plan = planFor(values);
    if (plan === undefined || !fitsOneStep(plan)) {
      if (view.isLate?.() === true) await view.pause?.();
      return { result: undefined, work: 0 };
    }
    begin(plan);
    if (hasManyRanges(plan)) await view.pause?.();
    const walk = new Walk(view, layout, plan, goal, undefined, 'parent');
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
    record.returned = found.reduce((sum, { matches }) => sum + (goal.output === 'records' ? matches.length : 1), 0);
  }
  return encodeResults(results);
}

/** Counts for parents that differ in one value of one field. Returns the function that gives a parent's count, if that is known then. */
async function countTogether(
  view: StepView,
  layout: Layout,
  { fields, values }: StepLinks,
  planFor: (values: readonly unknown[][]) => Plan | undefined,
  all: { examined: number },
): Promise<((link: readonly unknown[][]) => number | undefined) | undefined> {
  if (values.length < 2 || values.some((link) => link.some(({ length }) => length > 1))) return undefined;
  const union = fields.map((_, at) => values.map((link) => link[at]?.[0]));
  const differs = (list: readonly unknown[]): boolean => list.some((value) => value !== list[0]);
  const at = union.findIndex(differs);
  const plan = at >= 0 && at === union.findLastIndex(differs) ? planFor(union) : undefined;
  if (plan === undefined) return undefined;
  if (hasManyRanges(plan)) await view.pause?.();
  const { counts, examined } = await countByValue(view, layout, plan, fields[at] as string);
  all.examined += examined;
  return (link) => counts.get(encodeElement(link[at]?.[0], ''));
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
