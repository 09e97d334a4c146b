// Running results of `aggregate`. A map task adds values and sends its state; the reduce task merges the states of a key.
// No result depends on how the rows were divided among tasks.
import { types } from 'node:util';
import { ExactSum } from '@synod/records';
import { decimalOfKey } from '../../values/compare';
import { Decimal, isDecimal, trimmed, withScale } from '../../values/decimal';
import { shown } from '../../values/shown';
import { timeKindOf } from '../../values/times';
import type { AggregateField } from '../plan/steps';
import { compareKeys, encodeKey } from '../rows/keys';
import { decodeRow, encodeRow } from '../rows/row-json';

/** Maximum magnitude of a number in a sum. No sum of 2^53 such numbers overflows. */
const NUMBER_MAX = 1e290;

export interface Accumulator<State = unknown> {
  /** Adds a value that `problemWith` has accepted, and that is not null. */
  add(value: unknown): void;
  /** Returns data for `merge`, which may have any value of a row. */
  state(): State;
  merge(state: State): void;
  result(): unknown;
}

export function accumulatorOf(kind: AggregateField['kind']): Accumulator {
  if (kind === 'count') return new Count();
  if (kind === 'sum') return new Sum();
  return kind === 'avg' ? new Average() : new Extreme(kind === 'min' ? -1 : 1);
}

/** Reports whether every kind of field takes a value. Most values are such numbers or decimals. */
export function isOrdinary(value: unknown): boolean {
  if (typeof value === 'number') return Math.abs(value) <= NUMBER_MAX;
  return isDecimal(value) && typeof value.units === 'number' && value.scale < 100;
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
    if (isDecimal(value)) return undefined;
    const remedy =
      typeof value === 'string' ? "; give the column a type in read, such as columns: { price: 'decimal(12,2)' }" : '';
    return `needs a number within ±${NUMBER_MAX}, not ${shown(value)}${remedy}`;
  }
  try {
    encodeKey(value);
    if (typeof value === 'number' || Array.isArray(value)) encodeRow(value);
    return undefined;
  } catch {
    return `needs text, a finite number, a Decimal, a time or an array of those, not ${shown(value)}`;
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

/**
 * Whether all numbers were safe integers (1 or 0), the sum of the bigints or null, and terms that add up to the rest. A term is the text of
 * an `ExactSum`, a number, or a zero with the largest scale of the decimals.
 */
type SumState = [whole: number, bigints: bigint | null, ...terms: (string | number | Decimal)[]];

/** Exact sum, as in the reports of a collection. Its result has the form of its values. */
class Sum implements Accumulator<SumState> {
  readonly exact = new ExactSum();
  private isWhole = true;
  private hasBigints = false;
  /** Largest scale of the decimals; -1 without any. */
  private scale = -1;

  add(value: unknown): void {
    if (typeof value === 'number') {
      if (!Number.isSafeInteger(value)) this.isWhole = false;
      this.exact.add(value);
    } else if (typeof value === 'bigint') {
      this.hasBigints = true;
      this.exact.addUnits(value, 0);
    } else {
      const { units, scale } = value as Decimal;
      if (scale > this.scale) this.scale = scale;
      this.exact.addUnits(units, scale);
    }
  }

  state(): SumState {
    const zeros = this.scale < 0 ? [] : [Decimal.ofUnits(0, this.scale)];
    return [Number(this.isWhole), this.hasBigints ? 0n : null, this.exact.text(), ...zeros];
  }

  merge([whole, bigints, ...terms]: SumState): void {
    if (whole === 0) this.isWhole = false;
    if (bigints !== null) this.add(bigints);
    for (const term of terms) {
      if (typeof term === 'string') this.exact.addText(term);
      else if (typeof term === 'number') this.exact.addText(textOfSum(decimalOfKey(term)));
      else this.add(term);
    }
  }

  /** Returns a Decimal if a value was one. Returns a bigint for integers if one of them was a bigint, or if a number would round their sum. */
  result(): number | bigint | Decimal {
    const text = this.exact.text();
    if (this.scale < 0 && !this.isWhole) return Number(text);
    const [units = '', exponent = ''] = text.split('e');
    const total = Decimal.ofUnits(BigInt(units), Math.abs(Number(exponent)));
    if (this.scale >= 0) return withScale(total, this.scale) ?? trimmed(total);
    return this.hasBigints ? BigInt(trimmed(total).units) : trimmed(total).units;
  }
}

function textOfSum({ units, scale }: Decimal): string {
  return `${units}e${-scale}`;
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
    return this.count === 0 ? null : this.sum.exact.dividedBy(this.count);
  }
}

class Extreme implements Accumulator {
  private best: unknown = null;

  /** @param sign 1 for the maximum, -1 for the minimum */
  constructor(private readonly sign: number) {}

  add(value: unknown): void {
    const order = this.best === null ? 1 : this.sign * compareKeys(value, this.best);
    if (order < 0 || (order === 0 && fineness(value) <= fineness(this.best))) return;
    // The user's function may change its object for the next row.
    if (types.isDate(value)) this.best = new Date(value.getTime());
    else this.best = isImmutable(value) ? value : decodeRow(encodeRow(value));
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

/** Ranks the forms of equal values, so that the result does not depend on which row comes first. */
function fineness(value: unknown): number {
  if (isDecimal(value)) return 2 + value.scale;
  return Number(typeof value === 'bigint' || value instanceof Temporal.Instant);
}

/** @param value any key but a Date */
function isImmutable(value: unknown): boolean {
  return typeof value !== 'object' || isDecimal(value) || timeKindOf(value) !== undefined;
}
