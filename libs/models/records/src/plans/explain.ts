import { conditionText } from '../conditions/condition';
import type { Range } from '../conditions/ranges';
import type { Layout } from '../layout';
import { stringifyValue } from '../record-json';
import { decodeTuple, elementEnd, HIGHEST, isText, type Packed } from '../tuple';
import { adviceFor, type Sample } from './advice';
import { coveringAdvice } from './covering-advice';
import { hasFilter, type Plan, sortsInMemory } from './planner';
import { sortsByRelation } from './query';
import type { Search } from './search';
import { type Column, rangesOf, type Source } from './source';

/** Plan of a query, for people. The texts contain the query's values, so the caller escapes them. */
export interface Explanation {
  readonly reads: readonly {
    readonly index: string;
    /** Values that are read of each leading field, such as `status = "new" or = "open"`. Empty if the whole index is read. */
    readonly ranges: readonly string[];
    readonly rangeCount: number;
    readonly filter: string | undefined;
    /** Part of the query that the fields in the entries answer without a record; absent if none. */
    readonly covers?: 'query' | 'filter';
  }[];
  readonly sortedInMemory: readonly string[];
  /** Remedy for a filter, a sort in memory or the reading of large records, if an index would help. */
  readonly advice: string | undefined;
}

const RANGES_SHOWN = 10;

export function explain(layout: Layout, whole: Plan, sample: Sample = []): Explanation {
  const plan = whole.lead?.plan ?? whole;
  const reads = plan.sources.map((source) => ({
    index: source.index?.name ?? 'key',
    ranges: [
      ...new Set(
        source.columns
          .slice(0, source.depth)
          .flatMap((column) => (column === source.search?.column ? searchTexts(source.search) : columnText(column))),
      ),
    ],
    rangeCount: source.rangeCount,
    filter: hasFilter(source) ? conditionText(source.filter) : undefined,
    ...coverageOf(source),
  }));
  const sortedInMemory = (sortsByRelation(whole.query) ? whole : plan).order
    .slice(plan.presortedCount)
    .map(({ field }) => field);
  const advice =
    (plan.sources.some(hasFilter) ? adviceFor(layout, plan, 'filter', sample) : undefined) ??
    (sortsInMemory(plan) ? adviceFor(layout, plan, 'sort', sample) : undefined) ??
    coveringAdvice(layout, plan, sample);
  return { reads, sortedInMemory, advice };
}

function coverageOf(source: Source): Pick<Explanation['reads'][number], 'covers'> {
  if (source.covers === 'call') return { covers: 'query' };
  return source.covers === 'condition' && hasFilter(source) ? { covers: 'filter' } : {};
}

function searchTexts({ whole, prefix }: Search): string[] {
  return (prefix ? [...whole, prefix] : whole).map(
    (wanted) =>
      `${wanted.test.fields.join(' or ')} has ${wanted === prefix ? 'a word that starts with' : 'the word'} ${limitOf(wanted.term)?.value}`,
  );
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
