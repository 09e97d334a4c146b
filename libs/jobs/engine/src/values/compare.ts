import { Decimal, isDecimal } from './decimal';
import { shown } from './shown';
import { daysOf, nanosOf, type TemporalValue, type Time, timeKindOf } from './times';

/** Type of the values with which a value can be compared. */
export type Comparable<Value> = Value extends number | bigint | Decimal
  ? number | bigint | Decimal
  : Value extends Date | TemporalValue<'Instant'>
    ? Date | TemporalValue<'Instant'>
    : Value extends string
      ? string
      : Value;

/**
 * Returns a negative number if `a` comes before `b`, a positive one if it comes after, and 0 if both are equal. The order is that of keys.
 * Takes two texts, two numbers of any form, or two times of one kind. It is several times quicker than `<` for Dates, and than the `compare` of
 * `Temporal`.
 * @throws {TypeError} for any other pair, such as a day and a text
 * @example
 * ```ts
 * console.log(compare(Decimal.from('100.50'), 100) > 0); // true
 * ```
 */
export function compare<Value extends string | number | bigint | Decimal | Time>(
  a: Value,
  b: Comparable<Value>,
): number {
  const order = compareAlike(a, b);
  if (order !== undefined) return order;
  throw new TypeError(`compare needs two texts, two numbers or two times of one kind, not ${shown(a)} and ${shown(b)}`);
}

/** Compares as `compare` does, but returns undefined for a pair without an order. */
export function compareAlike(a: unknown, b: unknown): number | undefined {
  if (typeof a === 'string') return typeof b === 'string' ? compareTexts(a, b) : undefined;
  if (isNumber(a) && isNumber(b)) return a < b ? -1 : Number(a > b);
  if (isDecimal(a)) return isDecimal(b) || isNumber(b) ? compareDecimal(a, b) : undefined;
  if (isDecimal(b)) return isNumber(a) ? 0 - compareDecimal(b, a) : undefined;
  const kind = timeKindOf(a);
  if (kind === undefined || kind !== timeKindOf(b)) return undefined;
  if (kind === 'day') return daysOf(a as Temporal.PlainDate) - daysOf(b as Temporal.PlainDate);
  if (a instanceof Date && b instanceof Date) return a.getTime() - b.getTime();
  return Number(nanosOf(a as Time) - nanosOf(b as Time));
}

/** Compares texts by their code points, as the shuffle does. JavaScript's `<` puts U+10000 before U+FFFF. */
export function compareTexts(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  let at = 0;
  while (at < length && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return at === length ? a.length - b.length : a.codePointAt(at)! - b.codePointAt(at)!;
}

/** Returns the value that a finite number has as a key: a whole number equals its bigint, and any other the digits that it prints. */
export function decimalOfKey(value: number | bigint): Decimal {
  return Decimal.from(Number.isInteger(value) ? BigInt(value) : value);
}

function compareDecimal(a: Decimal, b: Decimal | number | bigint): number {
  if (b === Infinity || b === -Infinity) return -Math.sign(b);
  return a.compare(isDecimal(b) ? b : decimalOfKey(b));
}

function isNumber(value: unknown): value is number | bigint {
  return typeof value === 'bigint' || (typeof value === 'number' && !Number.isNaN(value));
}
