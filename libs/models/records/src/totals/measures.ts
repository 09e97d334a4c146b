import { storedElement } from '../conditions/field-values';
import { describe, FieldError } from '../field-error';
import { elementEnd, packed, type Packed, unpacked, UNSORTABLE } from '../tuple';
import type { Measure } from './aggregation';
import type { DistinctBudget } from './distinct-budget';
import { ExactSum } from './exact-sum';

/** One measure of one field in one group. It never gets null. */
export interface Accumulator {
  /** Approximate size beyond that of a number. */
  readonly bytes: number;
  add(value: unknown): void;
  /** Adds the `partial` of another accumulator. */
  merge(partial: unknown): void;
  /** Returns the exact state, in values that a record can hold. */
  partial(): unknown;
  result(): unknown;
}

export function accumulatorOf(measure: Measure, field: string, budget: DistinctBudget): Accumulator {
  if (measure === 'distinct') return new Distinct(field, budget);
  return measure === 'sum' || measure === 'avg' ? new Sum(measure, field) : new Extreme(measure, field);
}

export function comparable(field: string, value: unknown): Packed {
  const element = storedElement(value);
  if (element === UNSORTABLE) throw new FieldError(field, `is ${describe(value)}, which aggregate cannot compare`);
  return element;
}

/** Sum of bigints or the digits of a sum of numbers, and the number of values. */
type PartialSum = [sum: bigint | string, count: number];

/** Bigints from which an addition takes long. */
const LONG = { above: 2n ** 1_024n, below: -(2n ** 1_024n) } as const;

class Sum implements Accumulator {
  private sum: ExactSum | bigint | undefined;
  /** Sum of the long bigints, and the length of the longest. They stay apart, because each addition of a short one would copy them. */
  private long = 0n;
  private longLength = 0;
  private count = 0;

  constructor(
    private readonly measure: 'sum' | 'avg',
    private readonly field: string,
  ) {}

  get bytes(): number {
    return typeof this.sum === 'object' ? this.sum.length : this.longLength;
  }

  add(value: unknown): void {
    if (typeof value === 'number') this.numbers().add(value);
    else if (typeof value === 'bigint') this.addBigint(value);
    else throw new FieldError(this.field, `is ${describe(value)}: ${this.measure} takes numbers, or bigints`);
    this.count++;
  }

  merge([sum, count]: PartialSum): void {
    if (typeof sum === 'string') this.numbers().addText(sum);
    else this.addBigint(sum);
    this.count += count;
  }

  partial(): PartialSum {
    return [typeof this.sum === 'bigint' ? this.sum + this.long : this.numbers().text(), this.count];
  }

  result(): number | bigint {
    const [sum] = this.partial();
    if (this.measure === 'sum') return typeof sum === 'bigint' ? sum : this.finite(Number(sum));
    const exact = new ExactSum();
    exact.addText(String(sum));
    return this.finite(exact.dividedBy(this.count));
  }

  private addBigint(value: bigint): void {
    const isLong = value > LONG.above || value < LONG.below;
    this.sum = this.bigints() + (isLong ? 0n : value);
    if (!isLong) return;
    this.long += value;
    this.longLength = Math.max(this.longLength, value.toString(16).length);
  }

  private finite(result: number): number {
    if (Number.isFinite(result)) return result;
    throw new FieldError(this.field, 'has a sum that is too large for a number');
  }

  private numbers(): ExactSum {
    if (typeof this.sum === 'bigint') throw this.mixed();
    this.sum ??= new ExactSum();
    return this.sum;
  }

  private bigints(): bigint {
    if (typeof this.sum === 'object') throw this.mixed();
    return this.sum ?? 0n;
  }

  private mixed(): Error {
    return new FieldError(this.field, `has both numbers and bigints, which ${this.measure} cannot add exactly`);
  }
}

class Extreme implements Accumulator {
  private value: unknown = null;
  private element: Packed = '';

  constructor(
    private readonly measure: 'min' | 'max',
    private readonly field: string,
  ) {}

  get bytes(): number {
    return this.element.length;
  }

  add(value: unknown): void {
    const element = comparable(this.field, value);
    if (this.value !== null && (this.measure === 'min' ? element >= this.element : element <= this.element)) return;
    this.value = value;
    this.element = element;
  }

  merge(partial: unknown): void {
    this.add(partial);
  }

  partial(): unknown {
    return this.value;
  }

  result(): unknown {
    return this.value;
  }
}

/** Counts different values exactly. Its partial state is the tuple of these values, because other steps may meet the same ones. */
class Distinct implements Accumulator {
  /** The values count in the budget instead. */
  readonly bytes = 0;
  private readonly elements = new Set<Packed>();

  constructor(
    private readonly field: string,
    private readonly budget: DistinctBudget,
  ) {}

  add(value: unknown): void {
    this.addElement(comparable(this.field, value));
  }

  merge(partial: Buffer): void {
    const tuple = packed(partial);
    for (let start = 0; start < tuple.length;) {
      const end = elementEnd(tuple, start);
      // A slice of `tuple` would keep all of it in memory, unseen by the budget.
      this.addElement(partial.toString('latin1', start, end));
      start = end;
    }
  }

  partial(): Buffer {
    return unpacked([...this.elements].join(''));
  }

  result(): number {
    return this.elements.size;
  }

  private addElement(element: Packed): void {
    if (this.elements.has(element)) return;
    this.budget.take(element.length);
    this.elements.add(element);
  }
}
