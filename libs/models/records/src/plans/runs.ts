// A run is a list of ranges whose rows come in the order of their groups. A plan is read by merging its runs: by group, and within a
// group one run after the other.
import { KEY_BYTES_MAX } from '@synod/messages';
import { compareText, EVERY_VALUE, type Range } from '../conditions/ranges';
import { hasDirections } from '../definition';
import { directed, directedRanges } from '../direction';
import { flatMapped } from '../flat-mapped';
import type { Layout, Place } from '../layout';
import { HIGHEST, NULL, type Packed } from '../tuple';
import { type Plan, sortsInMemory } from './planner';
import { groupElements, headOf, type Position } from './positions';
import { type Column, firstLike, rangesOf, type Source } from './source';

export interface Run {
  readonly number: number;
  readonly source: Source;
  readonly sourceNumber: number;
  /** Whether the run is read from its last row. */
  readonly reverse: boolean;
  /** Places to read, in the order of reading. */
  readonly ranges: readonly Range[];
}

/** Row after which a merge goes on. A `run` below or above all numbers stands for an end of the group. */
export interface Mark {
  readonly group: Position;
  readonly run: number;
  readonly place: Place;
}

export interface Course {
  readonly reverse: boolean;
  readonly after: Mark | undefined;
}

/** Returns the runs that have ranges left after a mark. A run in a unique index may still begin with one row that is not after it. */
export function runsOf(layout: Layout, plan: Plan, course: Course): Run[] {
  const runs: Run[] = [];
  const group = course.after && groupElements(plan, course.after.group);
  for (const [sourceNumber, source] of plan.sources.entries()) {
    for (const lead of combinationsOf(source.columns.slice(0, source.splitDepth))) {
      const ranges: Range[] = [];
      const run = {
        number: runs.length,
        source,
        sourceNumber,
        reverse: source.isDescending !== course.reverse,
        ranges,
      };
      const bound = group && resumeAt(plan, run, lead, group, course);
      for (const range of placesOf(source, lead)) {
        const start = bound !== undefined && !run.reverse && bound > range.start ? bound : range.start;
        const end = bound !== undefined && run.reverse && bound < range.end ? bound : range.end;
        const rest = { start: shortened(layout, start), end: shortened(layout, end), isPoint: range.isPoint };
        if (rest.start < rest.end && (!range.isPoint || start === range.start)) ranges.push(rest);
      }
      if (run.reverse) ranges.reverse();
      runs.push(run);
    }
  }
  return runs.filter(({ ranges }) => ranges.length > 0);
}

/** Returns a bound that the store accepts. No key lies between a bound that is too long and its short form. */
export function shortened({ prefix }: Layout, bound: Place): Place {
  const lengthMax = KEY_BYTES_MAX - prefix.length;
  return bound.length > lengthMax ? `${bound.slice(0, lengthMax)}\0` : bound;
}

/** Returns the mark from which a plan finds all records after a position. A group that is sorted in memory is read again. */
export function markAt(plan: Plan, position: Position, { reverse }: Pick<Course, 'reverse'>): Mark {
  if (plan.order.length > 0) {
    const group = position.slice(0, groupElements(plan, position).join('').length);
    return { group, run: sortsInMemory(plan) === reverse ? Number.MAX_SAFE_INTEGER : -1, place: '' };
  }
  if (plan.sources.length === 1) return { group: '', run: 0, place: position };
  return { group: '', run: position.charCodeAt(0), place: position.slice(1) };
}

/**
 * Returns the ranges of places that a source reads.
 * @param lead values to which its first columns are confined
 */
export function placesOf(source: Source, lead: readonly Range[] = []): Range[] {
  const { index, columns, depth } = source;
  const isWhole = index === undefined ? depth === columns.length : index.unique && depth === index.fields.length;
  const column = columns[depth - 1];
  const isConfined = lead.length === depth;
  const lastRanges = isConfined ? [lead.at(-1) ?? EVERY_VALUE] : rangesOf(column as Column);
  const places: Range[] = [];
  for (const head of combinationsOf(
    columns.slice(lead.length, Math.max(0, depth - 1)),
    isConfined ? lead.slice(0, -1) : lead,
  )) {
    const values = head.map(({ start }) => start);
    const base = placeWith(source, values);
    const mayBePoint = isWhole && !values.includes(NULL);
    for (const last of lastRanges)
      for (const { start, end, isPoint } of directedRanges(last, column ?? {}))
        places.push({
          start: appended(base, start),
          end: appended(base, end),
          isPoint: mayBePoint && isPoint && last.start !== NULL,
        });
  }
  return hasDirections(index) ? places.sort((a, b) => compareText(a.start, b.start)) : places;
}

/** Returns the ranges that a source would read if its index had no directions. An entry names the previous one in this form. */
export function undirectedPlacesOf(source: Source): Range[] {
  return placesOf({
    ...source,
    columns: source.columns.map((column) => ({ ...column, isDescending: false, nullsHigh: false })),
  });
}

/** Returns the beginning of the places whose first columns have some values. */
function placeWith(source: Source, values: readonly (Packed | undefined)[]): Place {
  return values.reduce<Place>(
    (place, value, at) => appended(place, directed(value ?? '', source.columns[at] as Column)),
    headOf(source),
  );
}

/** Stops one byte beyond the size of a key. Thousands of ranges would otherwise each hold a copy of a long value. */
function appended(place: Place, value: Packed): Place {
  return place + value.slice(0, KEY_BYTES_MAX + 1 - place.length);
}

function combinationsOf(columns: readonly Column[], lead: readonly Range[] = []): (readonly Range[])[] {
  let combinations = [lead];
  for (const column of columns)
    combinations = flatMapped(combinations, (parts) => rangesOf(column).map((range) => [...parts, range]));
  return combinations;
}

/** Returns the place at which the rest of a run starts, or at which it ends if the run is read in reverse. */
function resumeAt(plan: Plan, run: Run, lead: readonly Range[], group: readonly Packed[], course: Course): Place {
  const { index, columns, presorted } = run.source;
  const after = course.after as Mark;
  if (run.number === after.run) return run.reverse ? after.place : `${after.place}\0`;
  /** Values of the columns in the rows that are level with the mark. */
  const values = lead.map(({ start }) => start);
  let includesLevel = run.number > after.run !== course.reverse;
  for (const [at, element] of group.entries()) {
    const origin = presorted[at] as number | Packed;
    const own = typeof origin === 'number' ? (values[origin] ??= element) : origin;
    if (own === element) continue;
    const order = plan.order[at] as Column;
    includesLevel = directed(own, order) > directed(element, order) !== course.reverse;
    break;
  }
  const prefix = Array.from(values, (_, at) => values[firstLike(columns, columns[at] as Column)]);
  if (
    index?.unique === true &&
    prefix.length > index.fields.length &&
    !prefix.slice(0, index.fields.length).includes(NULL)
  )
    [prefix.length, includesLevel] = [index.fields.length, true];
  return placeWith(run.source, prefix) + (includesLevel === run.reverse ? HIGHEST : '');
}
