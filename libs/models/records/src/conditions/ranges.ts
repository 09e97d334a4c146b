import { partitionPoint } from '@synod/runtime';
import { HIGHEST, NULL, type Packed } from '../tuple';

/** Encoded values, or places, in `[start, end)`. A list of ranges is sorted, and has no overlaps. */
export interface Range {
  readonly start: Packed;
  readonly end: Packed;
  /** Whether the range holds only `start`. */
  readonly isPoint: boolean;
}

export const EVERY_VALUE: Range = { start: NULL, end: HIGHEST, isPoint: false };

export function pointAt(start: Packed): Range {
  return { start, end: start + HIGHEST, isPoint: true };
}

export function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}

/** Returns the range that holds a value; undefined if none does. */
export function rangeWith(ranges: readonly Range[], value: Packed): Range | undefined {
  const range =
    ranges[ranges.length === 1 ? 0 : partitionPoint(ranges.length, (at) => (ranges[at] as Range).end <= value)];
  return range !== undefined && range.start <= value && value < range.end ? range : undefined;
}

export function unionOf(ranges: readonly Range[]): Range[] {
  const union: Range[] = [];
  for (const range of ranges.toSorted((a, b) => compareText(a.start, b.start))) {
    const last = union.at(-1);
    if (last === undefined || last.end <= range.start) union.push(range);
    else if (last.end < range.end) union[union.length - 1] = { start: last.start, end: range.end, isPoint: false };
  }
  return union;
}

export function complementOf(ranges: readonly Range[]): Range[] {
  return [NULL, ...ranges.map(({ end }) => end)]
    .map((start, at) => ({ start, end: ranges[at]?.start ?? HIGHEST, isPoint: false }))
    .filter(({ start, end }) => start < end);
}

/** Reports whether each range of `inner` lies within a range of `outer`. */
export function liesWithin(inner: readonly Range[], outer: readonly Range[]): boolean {
  return inner === outer || inner.every(({ start, end }) => end <= (rangeWith(outer, start)?.end ?? ''));
}
