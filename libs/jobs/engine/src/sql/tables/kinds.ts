// Kinds of values, and the kind of value that a text spells. The types of CSV follow from the kinds of all its cells.
import { types } from 'node:util';
import { isPlain, parseTime } from '@synod/records';
import { converterOf } from '../../cells/converter';
import { isDecimal } from '../../values/decimal';
import { nanosOf, timeKindOf } from '../../values/times';

/** Kinds of values, as bits. */
export const KIND = {
  boolean: 1 << 0,
  /** Integer that a double holds exactly. */
  integer: 1 << 1,
  /** Bigint that a double would hold exactly. */
  smallBigint: 1 << 2,
  int64: 1 << 3,
  int128: 1 << 4,
  hugeInteger: 1 << 5,
  float: 1 << 6,
  decimal: 1 << 7,
  text: 1 << 8,
  /** Text with half of a surrogate pair. Its line has a null instead. */
  brokenText: 1 << 9,
  bytes: 1 << 10,
  day: 1 << 11,
  instant: 1 << 12,
  localTime: 1 << 13,
  timeOfDay: 1 << 14,
  /** Mark of a time with digits below a microsecond. */
  nanos: 1 << 15,
  /** Mark of a time whose nanoseconds since 1970 need more than 64 bits. */
  farTime: 1 << 16,
  array: 1 << 17,
  object: 1 << 18,
  /** Mark of an object whose fields are not all noted. */
  wide: 1 << 19,
  // Only a text spells the following kinds.
  empty: 1 << 20,
  /** Mark of a decimal that has as many digits as a printed double, and that a double holds. */
  printedDouble: 1 << 21,
  /** Mark of a number whose digits a double does not hold. */
  beyondDouble: 1 << 22,
  /** Mark of a time that the converter of cells reads, but DuckDB does not. */
  oddTime: 1 << 23,
} as const;

export const INTEGERS = KIND.integer | KIND.smallBigint | KIND.int64 | KIND.int128;
export const NUMBERS = INTEGERS | KIND.float | KIND.decimal | KIND.printedDouble | KIND.beyondDouble;
export const TIME_MARKS = KIND.nanos | KIND.farTime;
export const TIMES = KIND.day | KIND.instant | KIND.localTime | KIND.timeOfDay | TIME_MARKS | KIND.oddTime;

/** Length up to which a double holds all digits of a text without an exponent. */
const SHORT_NUMBER = 15;
/** Distance from 1970 up to which 64 bits hold the nanoseconds of a time. */
const NEAR_MS = 9.2233e12;
/** Integer without a leading zero or a plus, which postal codes and phone numbers have. */
const INTEGER = /^-?(?:0|[1-9]\d{0,37})$/;
const FRACTION = /^[+-]?(?:0|[1-9]\d*)?\.\d+$/;
/** Number with an exponent as programs write it. A code such as `1E5` is none. */
const EXPONENT = /^[+-]?\d+(?:\.\d+[eE][+-]?|[eE][+-])\d{1,3}$/;
/** Other words for a boolean, such as `y` and `no`, may be letters and countries. */
const BOOLEAN = /^(?:true|false)$/i;
const CLOCK = /^\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?$/;
/** Time that DuckDB reads as the converter does. */
const USUAL_TIME = /^\d{4}.{6}[T ].{5}(?:Z?|:\d\d(?:\.\d+)?(?:Z| UTC|[+-][\d:]+)?)$/;

const ZERO = 0x30;
const POINT = 0x2e;
const MINUS = 0x2d;

const NUMBER_CELLS = converterOf('number');
const CLOCK_CELLS = converterOf('time-nanos');

/** Returns the kind of a value that `jsonOf` has accepted. Null has no kind. */
export function kindOf(value: unknown): number {
  if (typeof value === 'string') return value.isWellFormed() ? KIND.text : KIND.brokenText;
  if (typeof value === 'number') return Number.isSafeInteger(value) ? KIND.integer : KIND.float;
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? KIND.smallBigint : largeKind(value);
  if (typeof value === 'boolean') return KIND.boolean;
  if (value === null || value === undefined) return 0;
  if (isDecimal(value)) return KIND.decimal;
  if (value instanceof Temporal.PlainDate) return KIND.day;
  if (Array.isArray(value)) return KIND.array;
  return isPlain(value) ? KIND.object : timeKind(value);
}

function largeKind(value: bigint): number {
  if (BigInt.asIntN(64, value) === value) return KIND.int64;
  return BigInt.asIntN(128, value) === value ? KIND.int128 : KIND.hugeInteger;
}

function timeKind(value: unknown): number {
  const kind = timeKindOf(value);
  if (kind === undefined) return KIND.bytes;
  if (types.isDate(value)) return KIND.instant | timeMarks(value.getTime(), 0);
  const nanos = nanosOf(value as Temporal.Instant);
  const marks = timeMarks(Number(nanos) / 1e6, Number(nanos % 1_000n));
  return marks | (kind === 'instant' ? KIND.instant : kind === 'local time' ? KIND.localTime : KIND.timeOfDay);
}

function timeMarks(ms: number, finerNanos: number): number {
  return (Math.abs(ms) > NEAR_MS ? KIND.farTime : 0) | (finerNanos % 1_000 === 0 ? 0 : KIND.nanos);
}

/** Returns the kind of the value that a text spells; `KIND.text` if it spells none, or may be a code. */
export function spelledKind(text: string): number {
  if (text === '') return KIND.empty;
  if (isPlainDay(text)) return KIND.day;
  if (INTEGER.test(text))
    return text.length <= SHORT_NUMBER || Number.isSafeInteger(Number(text)) ? KIND.integer : largeKind(BigInt(text));
  if (FRACTION.test(text)) return KIND.decimal | (text.length <= SHORT_NUMBER ? 0 : longMarks(text));
  const time = parseTime(text);
  if (time === undefined) return rareKind(text);
  const { date, isDay, lacksZone, finerNanos } = time;
  if (isDay) return KIND.day | (text.length > 10 ? KIND.oddTime : 0);
  const oddMark = USUAL_TIME.test(text) && !Number.isNaN(finerNanos) ? 0 : KIND.oddTime;
  return (lacksZone ? KIND.localTime : KIND.instant) | timeMarks(date.getTime(), finerNanos) | oddMark;
}

/**
 * Returns the number of digits before the point, if a text is a short number of only digits and a point; otherwise -1.
 * This test and `isPlainDay` are shortcuts for the most common cells, and halve the time of a CSV file that a filter drops.
 */
export function plainWholeDigits(text: string): number {
  const { length } = text;
  if (length === 0 || length > SHORT_NUMBER) return -1;
  let point = length;
  for (let at = 0; at < length; at++) {
    if (digitAt(text, at) <= 9) continue;
    if (text.charCodeAt(at) !== POINT || point < length || at === length - 1) return -1;
    point = at;
  }
  return point > 1 && digitAt(text, 0) === 0 ? -1 : point;
}

/** Reports whether a text is a day that every month has. */
function isPlainDay(text: string): boolean {
  if (text.length !== 10 || text.charCodeAt(4) !== MINUS || text.charCodeAt(7) !== MINUS) return false;
  const month = pairAt(text, 5);
  const day = pairAt(text, 8);
  return pairAt(text, 0) + pairAt(text, 2) >= 0 && month >= 1 && month <= 12 && day >= 1 && day <= 28;
}

/** Returns the number that two digits denote; NaN for other characters. */
function pairAt(text: string, at: number): number {
  const tens = digitAt(text, at);
  const ones = digitAt(text, at + 1);
  return tens <= 9 && ones <= 9 ? 10 * tens + ones : NaN;
}

/** Returns the value of a digit, and more than 9 for any other character. */
function digitAt(text: string, at: number): number {
  return (text.charCodeAt(at) - ZERO) & 0xffff;
}

function longMarks(text: string): number {
  // The first test is for speed, and holds for most doubles that a program has printed.
  if (String(Number(text)) === text) return KIND.printedDouble;
  if (NUMBER_CELLS.convert(text) === undefined) return KIND.beyondDouble;
  return text.endsWith('0') ? 0 : KIND.printedDouble;
}

function rareKind(text: string): number {
  if (EXPONENT.test(text)) return KIND.float | (longMarks(text) & KIND.beyondDouble);
  if (BOOLEAN.test(text)) return KIND.boolean;
  const clock = CLOCK.test(text) ? CLOCK_CELLS.convert(text) : undefined;
  return clock === undefined ? KIND.text : timeKind(clock);
}

export function isWithin(kinds: number, held: number): boolean {
  return (kinds & ~held) === 0;
}
