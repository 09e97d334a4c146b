// Running results of `aggregate`. A map task adds values and sends its state; the reduce task merges the states of a key.
// No result depends on how the rows were divided among tasks.
import { exactTotal } from '@synod/kernel';
import { shown } from '../../values/encoding';
import type { AggregateField } from '../plan/steps';
import { compareKeys, encodeKey } from '../rows/keys';
import { decodeRow, encodeRow } from '../rows/row-json';

/** Maximum magnitude of a number in a sum. No sum of 2^53 such numbers overflows. */
const NUMBER_MAX = 1e290;

export interface Accumulator<State = unknown> {
  /** Adds a value that `problemWith` has accepted, and that is not null. */
  add(value: unknown): void;
  /** Returns data for `merge`, which may have bigints and Dates. */
  state(): State;
  merge(state: State): void;
  result(): unknown;
}

export function accumulatorOf(kind: AggregateField['kind']): Accumulator {
  if (kind === 'count') return new Count();
  if (kind === 'sum') return new Sum();
  return kind === 'avg' ? new Average() : new Extreme(kind === 'min' ? -1 : 1);
}

/** Reports whether every kind of field takes a value. Most values are such numbers. */
export function isOrdinary(value: unknown): boolean {
  return typeof value === 'number' && Math.abs(value) <= NUMBER_MAX;
}

/** Returns the reason why a field cannot take a value that is not ordinary; undefined if it can. */
export function problemWith(kind: AggregateField['kind'], value: unknown): string | undefined {
  if (value === undefined) return 'got undefined; check the name of the field, or add `?? null` if it may be missing';
  if (kind === 'count')
    return typeof value === 'boolean'
      ? 'counts false as a value too; to count the rows that meet a condition, write sum((row) => (condition ? 1 : 0))'
      : undefined;
  if (value === null || typeof value === 'bigint') return undefined;
  if (kind === 'sum' || kind === 'avg') {
    const remedy =
      typeof value === 'string' ? "; give the column a type in read, such as columns: { cents: 'number' }" : '';
    return `needs a number within ±${NUMBER_MAX}, not ${shown(value)}${remedy}`;
  }
  try {
    encodeKey(value);
    if (typeof value === 'number' || Array.isArray(value)) encodeRow(value);
    return undefined;
  } catch {
    return `needs text, a finite number, a Date or an array of those, not ${shown(value)}`;
  }
}

class Count implements Accumulator<number> {
  private count = 0;

  add(): void {
    this.count++;
  }

  state(): number {
    return this.count;
  }

  merge(count: number): void {
    this.count += count;
  }

  result(): number {
    return this.count;
  }
}

/** Whether all numbers were safe integers (1 or 0), the sum of the bigints or null, and numbers whose exact sum is that of the numbers. */
type SumState = [whole: number, bigints: bigint | null, ...terms: number[]];

/** Exact sum. Source: Shewchuk, "Adaptive Precision Floating-Point Arithmetic", 1997, §2.4. */
class Sum implements Accumulator<SumState> {
  private high = 0;
  /** Sum of the rounding errors of `high`. */
  private low = 0;
  /** Rounding errors of `low`, which few sums have. Their bits do not overlap, so the list stays short. */
  private rest: number[] | undefined = undefined;
  private bigints: bigint | null = null;
  private isWhole = true;

  add(value: unknown): void {
    if (typeof value !== 'number') this.bigints = (this.bigints ?? 0n) + (value as bigint);
    else {
      if (this.isWhole && !Number.isSafeInteger(value)) this.isWhole = false;
      this.addTerm(value);
    }
  }

  state(): SumState {
    return [Number(this.isWhole), this.bigints, ...this.terms()];
  }

  merge([whole, bigints, ...terms]: SumState): void {
    if (whole === 0) this.isWhole = false;
    if (bigints !== null) this.add(bigints);
    for (const term of terms) this.addTerm(term);
  }

  /** Returns a bigint for integers if one of them was a bigint, or if a number would round their sum. */
  result(): number | bigint {
    const terms = [0, ...this.terms()];
    if (this.isWhole) {
      const total = exactTotal(terms, Infinity);
      return this.bigints === null ? total : this.bigints + BigInt(total);
    }
    for (let rest = this.bigints ?? 0n; rest !== 0n; rest -= BigInt(terms.at(-1)!)) terms.push(Number(rest));
    return exactTotal(terms, 0);
  }

  private terms(): number[] {
    return [this.high, this.low, ...(this.rest ?? [])].filter((term) => term !== 0);
  }

  private addTerm(term: number): void {
    const error = roundingError(this.high, term);
    this.high += term;
    if (error === 0) return;
    let carry = roundingError(this.low, error);
    this.low += error;
    if (carry === 0) return;
    const rest: number[] = [];
    for (const other of this.rest ?? []) {
      const lost = roundingError(carry, other);
      if (lost !== 0) rest.push(lost);
      carry += other;
    }
    this.rest = [...rest, carry];
  }
}

/** Source: Knuth, TAOCP vol. 2, §4.2.2, theorem B ("two-sum"). */
function roundingError(a: number, b: number): number {
  const absorbed = a + b - a;
  return a - (a + b - absorbed) + (b - absorbed);
}

class Average implements Accumulator<[number, SumState]> {
  private count = 0;
  private readonly sum = new Sum();

  add(value: unknown): void {
    this.count++;
    this.sum.add(value);
  }

  state(): [number, SumState] {
    return [this.count, this.sum.state()];
  }

  merge([count, sum]: [number, SumState]): void {
    this.count += count;
    this.sum.merge(sum);
  }

  result(): number | null {
    return this.count === 0 ? null : Number(this.sum.result()) / this.count;
  }
}

class Extreme implements Accumulator {
  private best: unknown = null;

  /** @param sign 1 for the maximum, -1 for the minimum */
  constructor(private readonly sign: number) {}

  add(value: unknown): void {
    if (this.best !== null && this.sign * compareKeys(value, this.best) <= 0) return;
    // The user's function may change its object for the next row.
    if (typeof value !== 'object') this.best = value;
    else this.best = value instanceof Date ? new Date(value.getTime()) : decodeRow(encodeRow(value));
  }

  state(): unknown {
    return this.best;
  }

  merge(value: unknown): void {
    if (value !== null) this.add(value);
  }

  result(): unknown {
    return this.best;
  }
}
