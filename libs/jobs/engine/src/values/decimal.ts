// big.js parses, divides and rounds. It keeps no scale, and stores an array of digits, so a `Decimal` holds an integer and a scale instead.
// Adding, multiplying and comparing are then operations on integers. Decision 0132 has the measurements.
import Big from 'big.js';

/** Way to drop digits, named as in `Intl.NumberFormat`. `halfExpand` rounds a half away from zero, as SQL does. */
export type Rounding = 'halfExpand' | 'halfEven' | 'trunc' | 'expand';

/** Operand of a `Decimal`. A number counts as the digits that it prints, so 0.1 is one tenth. */
export type DecimalInput = Decimal | number | bigint | string;

/** Maximum number of digits before the point, and after it, in a text or a rounding. */
export const DECIMAL_DIGITS_MAX = 1_000;

/** Mark of the class. A program's bundle has its own copy of this file, and both copies must accept the other's values. */
const MARK = Symbol.for('synod.decimal');
const BIG_MODES = { trunc: 0, halfExpand: 1, halfEven: 2, expand: 3 } as const;
/** Powers of ten that are safe integers. */
const POWERS = [1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15];
const PLAIN = /^[+-]?\d+(?:\.\d+)?$/;
const ANY_FORM = /^[+-]?(?=\.?\d)\d*(?:\.(\d*))?(?:e([+-]?\d+))?$/i;

/**
 * Exact decimal number, such as an amount of money. It keeps its scale, so `1.10` prints as `1.10`. It is immutable.
 * The operators `+` and `<` throw, because they would work on a rounded number or on text.
 * @example
 * ```ts
 * const gross = Decimal.from('19.99').times('1.19').round(2); // 23.79
 * ```
 */
export class Decimal {
  /** Value times `10 ** scale`: a number if it is a safe integer, and otherwise a bigint. */
  declare readonly units: number | bigint;
  /** Number of digits after the point. */
  declare readonly scale: number;

  private constructor(units: number | bigint, scale: number) {
    this.units = units;
    this.scale = scale;
  }

  /**
   * Returns the decimal of a value. A number counts as the digits that it prints, and text keeps its scale.
   * @throws {TypeError} unless the value is a finite number, or the text of one
   * @example
   * ```ts
   * console.log(Decimal.from('1.10').toString()); // 1.10
   * ```
   */
  static from(value: DecimalInput): Decimal {
    if (isDecimal(value)) return value;
    if (typeof value === 'bigint' || Number.isSafeInteger(value)) return Decimal.ofUnits(value as number | bigint, 0);
    const parsed = typeof value === 'string' || typeof value === 'number' ? parseDecimal(String(value)) : undefined;
    if (parsed !== undefined) return parsed;
    const given = typeof value === 'string' ? JSON.stringify(value.slice(0, 60)) : String(value);
    throw new TypeError(`a Decimal needs a finite number, or its text such as '19.99', not ${given}`);
  }

  /**
   * Returns `units / 10 ** scale`.
   * @throws {RangeError} unless both are integers
   * @example
   * ```ts
   * console.log(Decimal.ofUnits(1999, 2).toString()); // 19.99
   * ```
   */
  static ofUnits(units: number | bigint, scale: number): Decimal {
    const number = Number(units);
    if (scale >>> 0 === scale) {
      if (Number.isSafeInteger(number)) return new Decimal(number + 0, scale);
      if (typeof units === 'bigint') return new Decimal(units, scale);
    }
    throw new RangeError(`a Decimal needs whole units and a scale of 0 or more, not ${units} and ${scale}`);
  }

  static {
    Object.defineProperty(this, Symbol.hasInstance, { value: isDecimal });
  }

  /**
   * Returns the exact sum, which has the larger of the two scales.
   * @example
   * ```ts
   * console.log(Decimal.from('0.10').plus(0.2).toString()); // 0.30
   * ```
   */
  plus(other: DecimalInput): Decimal {
    return sum(this, Decimal.from(other), 1);
  }

  /**
   * Returns the exact difference, which has the larger of the two scales.
   * @example
   * ```ts
   * console.log(Decimal.from(20).minus('0.01').toString()); // 19.99
   * ```
   */
  minus(other: DecimalInput): Decimal {
    return sum(this, Decimal.from(other), -1);
  }

  /**
   * Returns the exact product, whose scale is the sum of the two scales.
   * @example
   * ```ts
   * console.log(Decimal.from('19.99').times('1.19').toString()); // 23.7881
   * ```
   */
  times(other: DecimalInput): Decimal {
    const { units, scale } = Decimal.from(other);
    const product = typeof units === 'number' && typeof this.units === 'number' ? this.units * units : NaN;
    const exact = Number.isSafeInteger(product) ? product : BigInt(this.units) * BigInt(units);
    return Decimal.ofUnits(exact, this.scale + scale);
  }

  /**
   * Returns the quotient with `scale` digits after the point. By default, a half goes away from zero.
   * @throws {RangeError} for a divisor of 0
   * @example
   * ```ts
   * console.log(Decimal.from(20).dividedBy(3, 2).toString()); // 6.67
   * ```
   */
  dividedBy(other: DecimalInput, scale: number, rounding: Rounding = 'halfExpand'): Decimal {
    const divisor = Decimal.from(other);
    if (divisor.units === 0) throw new RangeError(`${this.toString()} cannot be divided by 0`);
    const Rounded = roundedBig(scale, rounding);
    return Decimal.from(new Rounded(this.toString()).div(divisor.toString()).toFixed(scale));
  }

  /**
   * Returns the value with exactly `scale` digits after the point. By default, a half goes away from zero.
   * @example
   * ```ts
   * console.log(Decimal.from('2.345').round(2, 'halfEven').toString()); // 2.34
   * ```
   */
  round(scale: number, rounding: Rounding = 'halfExpand'): Decimal {
    const Rounded = roundedBig(scale, rounding);
    return withScale(this, scale) ?? Decimal.from(new Rounded(this.toString()).toFixed(scale));
  }

  /**
   * Returns the value with the opposite sign.
   * @example
   * ```ts
   * console.log(Decimal.from('1.50').negated().toString()); // -1.50
   * ```
   */
  negated(): Decimal {
    return Decimal.ofUnits(-this.units, this.scale);
  }

  /**
   * Returns the value without its sign.
   * @example
   * ```ts
   * console.log(Decimal.from('-1.50').abs().toString()); // 1.50
   * ```
   */
  abs(): Decimal {
    return this.units < 0 ? this.negated() : this;
  }

  /**
   * Returns -1 if this value is smaller than the other, 1 if it is larger, and 0 if both are equal, whatever their scales.
   * @example
   * ```ts
   * console.log(Decimal.from('9.99').compare(10)); // -1
   * ```
   */
  compare(other: DecimalInput): -1 | 0 | 1 {
    const { units } = this.minus(other);
    return units === 0 ? 0 : units < 0 ? -1 : 1;
  }

  /**
   * Reports whether both values are equal, whatever their scales.
   * @example
   * ```ts
   * console.log(Decimal.from('1.00').equals(1)); // true
   * ```
   */
  equals(other: DecimalInput): boolean {
    return this.compare(other) === 0;
  }

  /**
   * Returns the nearest number, which may lack digits after the 15th.
   * @example
   * ```ts
   * console.log(Decimal.from('1.10').toNumber()); // 1.1
   * ```
   */
  toNumber(): number {
    const power = POWERS[this.scale];
    return typeof this.units === 'number' && power !== undefined ? this.units / power : Number(this.toString());
  }

  /**
   * Returns all digits, without an exponent.
   * @example
   * ```ts
   * console.log(Decimal.from('2E-8').toString()); // 0.00000002
   * ```
   */
  toString(): string {
    const { units, scale } = this;
    if (scale === 0) return String(units);
    const digits = String(units < 0 ? -units : units).padStart(scale + 1, '0');
    return `${units < 0 ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
  }

  /**
   * Makes `JSON.stringify` write a number with all digits.
   * @example
   * ```ts
   * console.log(JSON.stringify({ price: Decimal.from('1.10') })); // {"price":1.10}
   * ```
   */
  toJSON(): unknown {
    return JSON.rawJSON(this.toString());
  }

  /**
   * Throws, so that no operator rounds the value or compares its text.
   * @throws {TypeError} always
   * @example
   * ```ts
   * import assert from 'node:assert';
   *
   * assert.throws(() => Number(Decimal.from('1.10')), TypeError);
   * ```
   */
  valueOf(): never {
    throw new TypeError(
      `the Decimal ${this.toString()} cannot be used with an operator; call plus, minus, times, negated, compare or toNumber`,
    );
  }

  /** @internal */
  get [MARK](): true {
    return true;
  }

  /** @internal */
  [Symbol.for('nodejs.util.inspect.custom')](): string {
    return `Decimal ${this.toString()}`;
  }
}

export function isDecimal(value: unknown): value is Decimal {
  return typeof value === 'object' && value !== null && (value as { [MARK]?: true })[MARK] === true;
}

/** Returns the value of a text such as `-1.50` or `2E-8`, with the scale that the text shows; undefined for any other text. */
export function parseDecimal(text: string): Decimal | undefined {
  if (text.length <= DECIMAL_DIGITS_MAX && PLAIN.test(text)) {
    const point = text.indexOf('.');
    return ofDigits(text, point < 0 ? 0 : text.length - point - 1);
  }
  const match = text.length <= 3 * DECIMAL_DIGITS_MAX ? ANY_FORM.exec(text) : null;
  if (match === null) return undefined;
  const scale = Math.max(0, (match[1] ?? '').length - Number(match[2] ?? 0));
  const big = new Big(text.replace(/^\+/, ''));
  return scale <= DECIMAL_DIGITS_MAX && big.e < DECIMAL_DIGITS_MAX ? ofDigits(big.toFixed(scale), scale) : undefined;
}

/** @param text digits with an optional sign, and a point before the last `scale` of them */
function ofDigits(text: string, scale: number): Decimal {
  // With at most 15 digits, the error of the product is far below a half.
  if (text.length <= 15) return Decimal.ofUnits(Math.round(Number(text) * POWERS[scale]!), scale);
  return Decimal.ofUnits(BigInt(text.replace('.', '')), scale);
}

/** Returns the same value with another scale; undefined if that would drop a digit other than 0. */
export function withScale(value: Decimal, scale: number): Decimal | undefined {
  if (scale === value.scale) return value;
  if (scale > value.scale) return Decimal.ofUnits(unitsAt(value, scale), scale);
  const divisor = 10n ** BigInt(value.scale - scale);
  const units = BigInt(value.units);
  return units % divisor === 0n ? Decimal.ofUnits(units / divisor, scale) : undefined;
}

/** Returns the same value without zeros at the end of its fraction. Equal values then have equal fields. */
export function trimmed(value: Decimal): Decimal {
  let { units, scale } = value;
  if (typeof units === 'number') for (; scale > 0 && units % 10 === 0; scale--) units /= 10;
  else for (; scale > 0 && units % 10n === 0n; scale--) units /= 10n;
  return scale === value.scale ? value : Decimal.ofUnits(units, scale);
}

/** Returns the number that prints as the same value; undefined if there is none. */
export function exactNumber(value: Decimal): number | undefined {
  const number = value.toNumber();
  if (typeof value.units === 'number' && Math.abs(value.units) < 1e15 && value.scale < 300) return number;
  return Number.isFinite(number) && value.equals(number) ? number : undefined;
}

/** Returns the units of a value at a scale that is not below its own. */
function unitsAt({ units, scale }: Decimal, wanted: number): number | bigint {
  if (wanted === scale) return units;
  const scaled = typeof units === 'number' ? units * (POWERS[wanted - scale] ?? NaN) : NaN;
  return Number.isSafeInteger(scaled) ? scaled : BigInt(units) * 10n ** BigInt(wanted - scale);
}

function sum(left: Decimal, right: Decimal, sign: 1 | -1): Decimal {
  const scale = Math.max(left.scale, right.scale);
  const a = unitsAt(left, scale);
  const b = unitsAt(right, scale);
  const total = typeof a === 'number' && typeof b === 'number' ? a + sign * b : NaN;
  return Decimal.ofUnits(Number.isSafeInteger(total) ? total : BigInt(a) + BigInt(sign) * BigInt(b), scale);
}

/** Constructor of big.js with settings of its own, which an application's use of that library cannot change. */
let OwnBig: typeof Big | undefined;

function roundedBig(scale: number, rounding: Rounding): typeof Big {
  if (!Number.isInteger(scale) || scale < 0 || scale > DECIMAL_DIGITS_MAX)
    throw new RangeError(`name the digits after the point, from 0 to ${DECIMAL_DIGITS_MAX}, not ${scale}`);
  if (!Object.hasOwn(BIG_MODES, rounding))
    throw new RangeError(`the rounding is one of ${Object.keys(BIG_MODES).join(', ')}, not ${rounding}`);
  OwnBig ??= Big();
  OwnBig.DP = scale;
  OwnBig.RM = BIG_MODES[rounding];
  return OwnBig;
}
