import { compareBytes, successor } from '@synod/runtime';
import type { Bounds } from './record';

/** Number of gaps at which the half that was used longest ago is forgotten. */
const GAPS_MAX = 4_096;
/** Number of adjoining gaps that stay apart. A reader that is too old for the newest of them can still skip the others. */
const CHAIN_MAX = 8;

/** Position of a reader in time, or the earliest position from which a gap is empty. */
export interface Since {
  /** Number of a view. */
  readonly moment: number;
  /** Time up to which deletions count; see `KeyRange.omit`. */
  readonly time: bigint;
}

interface Gap extends Bounds, Since {
  lastUse: number;
}

/**
 * Key ranges in which reads have found only deleted keys. Later reads jump over them. Gaps are a cache in memory.
 * Invariant `gaps-are-empty`: no key of a gap was put after the gap's moment, so the gap is empty in every view since.
 */
export class Gaps {
  /** Gaps in key order. They do not overlap. */
  private gaps: Gap[] = [];
  private useCount = 0;

  /** Records a gap. The caller must then report each key that was put after the gap's moment. */
  add({ start, end }: Bounds, { moment, time }: Since): void {
    this.replace({ start, end }, [{ start, end, moment, time, lastUse: ++this.useCount }]);
  }

  /** Splits the gap that contains a key, if any. */
  put(key: Uint8Array): void {
    const gap = this.gaps[this.countUpTo(key)];
    if (gap !== undefined && compareBytes(gap.start, key) <= 0)
      this.replace({ start: Buffer.from(key), end: successor(key) }, []);
  }

  /** Forgets the gaps that were found in the views after a moment. */
  forgetAfter(moment: number): void {
    this.gaps = this.gaps.filter((gap) => gap.moment <= moment);
  }

  /**
   * Returns the far side of the gaps that a reader meets at a bound; undefined if there is none that the reader may skip.
   * @param bound start of the keys that are left to read; their exclusive end if `direction` is -1
   */
  skip(bound: Uint8Array, direction: 1 | -1, reader: Since): Uint8Array | undefined {
    const { gaps } = this;
    if (gaps.length === 0) return undefined;
    let first = this.countUpTo(bound);
    if (direction === -1 && compareBytes(gaps[first]?.start ?? bound, bound) >= 0) first--;
    let reached = bound;
    let count = 0;
    for (let gap = gaps[first]; gap !== undefined; gap = gaps[first + direction * ++count]) {
      if (direction * compareBytes(direction === 1 ? gap.start : gap.end, reached) > 0) break;
      if (gap.moment > reader.moment || gap.time > reader.time) break;
      gap.lastUse = ++this.useCount;
      reached = direction === 1 ? gap.end : gap.start;
    }
    if (count > CHAIN_MAX) this.join(direction === 1 ? first : first - count + 1, count);
    return count === 0 ? undefined : reached;
  }

  /** Joins adjoining gaps, except for the newest few. */
  private join(first: number, count: number): void {
    const chain = this.gaps.slice(first, first + count);
    const newest = new Set(chain.toSorted((a, b) => b.moment - a.moment).slice(0, CHAIN_MAX / 2 - 1));
    const joined: Gap[] = [];
    for (const gap of chain) {
      const last = joined.at(-1);
      if (last === undefined || newest.has(last) || newest.has(gap)) joined.push(gap);
      else {
        const time = last.time > gap.time ? last.time : gap.time;
        joined[joined.length - 1] = { ...last, end: gap.end, moment: Math.max(last.moment, gap.moment), time };
      }
    }
    this.gaps.splice(first, count, ...joined);
  }

  /** Cuts a range out of all gaps, and puts `inner` in its place. */
  private replace({ start, end }: Bounds, inner: readonly Gap[]): void {
    const { gaps } = this;
    const low = this.countUpTo(start);
    let high = low;
    while (compareBytes(gaps[high]?.start ?? end, end) < 0) high++;
    const [first, last] = high > low ? [gaps[low], gaps[high - 1]] : [];
    const left = first !== undefined && compareBytes(first.start, start) < 0 ? [{ ...first, end: start }] : [];
    const right = last !== undefined && compareBytes(last.end, end) > 0 ? [{ ...last, start: end }] : [];
    gaps.splice(low, high - low, ...left, ...inner, ...right);
    if (gaps.length < GAPS_MAX) return;
    const median = Float64Array.from(gaps, ({ lastUse }) => lastUse).sort()[GAPS_MAX / 2] as number;
    this.gaps = gaps.filter(({ lastUse }) => lastUse > median);
  }

  /** Returns the number of gaps that end at or below a key. */
  private countUpTo(key: Uint8Array): number {
    let low = 0;
    for (let high = this.gaps.length; low < high;) {
      const middle = (low + high) >> 1;
      if (compareBytes((this.gaps[middle] as Gap).end, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
