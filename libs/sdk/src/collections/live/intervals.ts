import { partitionPoint } from '@synod/runtime';

/** Texts in `[start, end)`, which is not empty. */
export interface Interval {
  readonly start: string;
  readonly end: string;
}

/**
 * Intervals that may overlap. The sorted array is read as a balanced tree, in which each node knows the highest end below it.
 * Source: interval trees in Cormen et al., "Introduction to Algorithms".
 */
export class Intervals<T extends Interval> {
  private readonly byStart: T[] = [];
  private readonly ends: string[] = [];
  /** Highest end in the subtree of each interval. The first search after a change computes it. */
  private highest: string[] | undefined;

  get size(): number {
    return this.byStart.length;
  }

  add(interval: T): void {
    this.byStart.splice(this.startsBefore(interval.start), 0, interval);
    this.ends.splice(this.endsUpTo(interval.end), 0, interval.end);
    this.highest = undefined;
  }

  /** @param interval object that was added */
  delete(interval: T): void {
    this.byStart.splice(this.byStart.indexOf(interval, this.startsBefore(interval.start)), 1);
    this.ends.splice(this.endsUpTo(interval.end) - 1, 1);
    this.highest = undefined;
  }

  countOverlaps({ start, end }: Interval): number {
    return this.startsBefore(end) - this.endsUpTo(start);
  }

  /** Visits the intervals that hold a value. */
  search(value: string, visit: (interval: T) => void, from = 0, to = this.size): void {
    if (from === to) return;
    const middle = (from + to) >> 1;
    this.highest ??= this.highestEnds();
    if ((this.highest[middle] as string) <= value) return;
    this.search(value, visit, from, middle);
    const interval = this.byStart[middle] as T;
    if (value < interval.start) return;
    if (value < interval.end) visit(interval);
    this.search(value, visit, middle + 1, to);
  }

  private highestEnds(): string[] {
    const highest = this.byStart.map(({ end }) => end);
    const fill = (from: number, to: number): string => {
      if (from === to) return '';
      const middle = (from + to) >> 1;
      for (const end of [fill(from, middle), fill(middle + 1, to)])
        if (end > (highest[middle] as string)) highest[middle] = end;
      return highest[middle] as string;
    };
    fill(0, this.size);
    return highest;
  }

  private startsBefore(value: string): number {
    return partitionPoint(this.size, (at) => (this.byStart[at] as T).start < value);
  }

  private endsUpTo(value: string): number {
    return partitionPoint(this.ends.length, (at) => (this.ends[at] as string) <= value);
  }
}
