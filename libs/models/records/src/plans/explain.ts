import { type Condition, conditionText, conjunctsOf, testsOf } from '../conditions/condition';
import { restrictionOf } from '../conditions/implication';
import type { Range } from '../conditions/ranges';
import type { Index } from '../definition';
import type { Layout } from '../layout';
import { stringifyValue } from '../record-json';
import { decodeTuple, elementEnd, HIGHEST, isText, type Packed } from '../tuple';
import { hasFilter, type Plan, planOf, sortsInMemory } from './planner';
import { type Column, firstLike, hasPoints, onlyValueOf, rangesOf, type Source } from './source';

/** Plan of a query, for people. The texts contain the query's values, so the caller escapes them. */
export interface Explanation {
  readonly reads: readonly {
    readonly index: string;
    /** Values that are read of each leading field, such as `status = "new" or = "open"`. Empty if the whole index is read. */
    readonly ranges: readonly string[];
    readonly rangeCount: number;
    readonly filter: string | undefined;
  }[];
  readonly sortedInMemory: readonly string[];
  /** Remedy for a filter or a sort in memory, if an index would help. */
  readonly advice: string | undefined;
}

const RANGES_SHOWN = 10;
const INDEX_FIELDS_MAX = 16;

export function explain(layout: Layout, plan: Plan): Explanation {
  const reads = plan.sources.map((source) => ({
    index: source.index?.name ?? 'key',
    ranges: [...new Set(source.columns.slice(0, source.depth).map(columnText))],
    rangeCount: source.rangeCount,
    filter: hasFilter(source) ? conditionText(source.filter) : undefined,
  }));
  const sortedInMemory = plan.order.slice(plan.presortedCount).map(({ field }) => field);
  const advice =
    (plan.sources.some(hasFilter) ? adviceFor(layout, plan, 'filter') : undefined) ??
    (sortsInMemory(plan) ? adviceFor(layout, plan, 'sort') : undefined);
  return { reads, sortedInMemory, advice };
}

/**
 * Names the indexes with which a query would filter less, or sort less; undefined if none would. Each proposal is tried on the planner, so
 * following the advice does change the plan. The text has no value of the query, which may be a secret.
 */
export function adviceFor(layout: Layout, plan: Plan, cost: 'filter' | 'sort'): string | undefined {
  const { definition, query } = plan;
  const merit = (each: Plan): number =>
    cost === 'sort' ? each.presortedCount : Math.min(...each.sources.map(narrowness));
  const parts = conjunctsOf(query.condition);
  const unions = parts.flatMap((split) =>
    split.kind === 'any' ? [split.parts.map((branch) => [...parts, ...conjunctsOf(branch)])] : [],
  );
  for (const branches of [[parts], ...unions]) {
    const indexes = [...definition.indexes];
    const wanted = branches.map((each) =>
      indexFor(idealColumns(plan, { kind: 'all', parts: each }, cost), plan, indexes),
    );
    const trial = { ...definition, indexes: indexes.map((index) => ({ ...index, state: 'ready' as const })) };
    const steps = [...new Set(wanted)].flatMap((index) => {
      if (index === undefined) return [];
      if (!definition.indexes.includes(index)) return `declare the index ${declarationText(index)}`;
      return index.state === 'ready' ? [] : `await ready() for the index ${index.name}`;
    });
    if (steps.length > 0 && merit(planOf(layout, trial, query)) > merit(plan)) return steps.join(' and ');
    const index = wanted[0]?.name ?? 'key';
    const isOverruled = planOf(layout, definition, { ...query, index: undefined }).sources[0]?.index === wanted[0];
    if (wanted.length === 1 && !isOverruled && merit(planOf(layout, trial, { ...query, index })) > merit(plan))
      return [...steps, `pass { index: '${index}' } to find`].join(' and ');
  }
  return undefined;
}

/** Counts the fields that narrow a source. Values count for more than a range, and a range for more than an exclusion. */
function narrowness({ columns, depth, isUnique }: Source): number {
  const weights = { points: 3, ranges: 2, exclusion: 1 };
  const used = columns.slice(0, depth).filter((column, at) => firstLike(columns, column) === at);
  return isUnique
    ? Infinity
    : used.reduce((sum, { restriction }) => sum + weights[restriction?.kind ?? 'exclusion'], 0);
}

/** Returns the fields with values, and then those of the order or one with a range. */
function idealColumns({ order, query }: Plan, condition: Condition, cost: 'filter' | 'sort'): Column[] {
  const tested = testsOf(condition).map(({ field, ignoreCase }) => ({
    field,
    ignoreCase,
    restriction: restrictionOf(condition, { field, ignoreCase }),
  }));
  const withKind = (kind: string): Column[] => tested.filter(({ restriction }) => restriction?.kind === kind);
  const sorted = order.slice(0, query.sort.length);
  const [range] = [
    ...withKind('ranges'),
    ...(sorted.length > 0 && tested.some(hasPoints) ? [] : withKind('exclusion')),
  ];
  const last = cost === 'sort' || range === undefined || sorted[0]?.restriction?.kind === 'ranges' ? sorted : [range];
  const columns = [...tested.filter((column) => onlyValueOf(column) !== undefined), ...withKind('points'), ...last];
  return columns
    .filter(({ field }, at) => columns.findIndex((other) => other.field === field) === at)
    .slice(0, INDEX_FIELDS_MAX);
}

/** Returns the index with these columns, and adds it to `indexes` if it is missing. Undefined stands for the key. */
function indexFor(columns: readonly Column[], { definition }: Plan, indexes: Index[]): Index | undefined {
  if (columns.every(({ field, ignoreCase }, at) => field === definition.key[at] && !ignoreCase)) return undefined;
  const fields = columns.map(({ field }) => field);
  const ignoreCase = columns.filter((column) => column.ignoreCase).map(({ field }) => field);
  const shape = JSON.stringify([fields, ignoreCase]);
  const existing = indexes.find(
    (index) => index.where === undefined && JSON.stringify([index.fields, index.ignoreCase ?? []]) === shape,
  );
  if (existing !== undefined) return existing;
  const words = fields.flatMap((field) => field.match(/[\p{L}\p{N}]+/gu) ?? []);
  const stem = `by${words.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join('')}`.slice(0, 60);
  const name = indexes.some((index) => index.name === stem) ? stem + String(indexes.length + 1) : stem;
  indexes.push({ name, fields, ignoreCase, unique: false, id: definition.nextId + indexes.length, state: 'ready' });
  return indexes.at(-1);
}

function declarationText({ name, fields, ignoreCase = [] }: Index): string {
  const list = (names: readonly string[]): string => `[${names.map((field) => JSON.stringify(field)).join(', ')}]`;
  return `${name}: ${ignoreCase.length === 0 ? list(fields) : `{ fields: ${list(fields)}, ignoreCase: ${list(ignoreCase)} }`}`;
}

function columnText(column: Column): string {
  const ranges = rangesOf(column);
  const shown = ranges.slice(0, RANGES_SHOWN).map(rangeText);
  if (ranges.length > RANGES_SHOWN) shown.push(`${ranges.length - RANGES_SHOWN} more`);
  return `${column.field}${column.ignoreCase ? ' in any case' : ''} ${shown.join(' or ') || 'has no possible value'}`;
}

function rangeText({ start, end, isPoint }: Range): string {
  if (isPoint) return `= ${limitOf(start)?.value}`;
  const [lower, upper] = [limitOf(start), limitOf(end)];
  if (end === start + HIGHEST && lower?.isPrefix === true) return `starts with ${lower.value}`;
  const sides = [
    lower && `${lower.isAfter ? '>' : '>='} ${lower.value}`,
    upper && `${upper.isAfter ? '<=' : '<'} ${upper.value}`,
  ];
  return sides.filter(Boolean).join(' and ') || 'of another type';
}

/** Decodes one end of a range; undefined if it is only the end of a type. */
function limitOf(bound: Packed): { value: string; isAfter: boolean; isPrefix: boolean } | undefined {
  if (bound.length === 1 && bound > '\x01') return undefined;
  const isPrefix = isText(bound) && !bound.includes('\0');
  const element = isPrefix ? `${bound.replace(HIGHEST, '')}\0` : bound.slice(0, elementEnd(bound, 0));
  const [value] = decodeTuple(element);
  const isAfter = isPrefix ? bound.endsWith(HIGHEST) : bound.length > element.length;
  const text = value instanceof Date ? value.toISOString() : stringifyValue(value);
  return { value: isPrefix && isAfter ? `${text}…` : text, isAfter, isPrefix };
}
