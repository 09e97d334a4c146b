// Keys as text whose order in UTF-8 is the order of the keys. No such text is a prefix of another.
// Source: FoundationDB's tuple layer. Differs from the keys of collections: equal numbers are equal keys in any form and scale, and so
// are equal instants. The result is valid text, which the shuffle takes without a buffer.
import { types } from 'node:util';
import type { KeyPart } from '../../api/pipeline';
import { compareAlike, compareTexts, decimalOfKey } from '../../values/compare';
import { Decimal, isDecimal, trimmed } from '../../values/decimal';
import { bareKey } from '../../values/encoding';
import { shown } from '../../values/shown';
import { DAY_MS, daysOf, MS_NANOS, nanosOf, type Time, timeAt, type TimeKind, timeKindOf } from '../../values/times';

/** First character of a part. Parts of different types sort in this order. */
const TYPE = { null: 'A', boolean: 'B', number: 'D', text: 'S', bytes: 'Y', tuple: 'Z' } as const;
const TIME_TYPE: Readonly<Record<TimeKind, string>> = { day: 'K', 'local time': 'L', instant: 'M', 'time of day': 'N' };
const END = '\0';
/** Character after a double that holds its number exactly. `<` and `>` announce a difference. */
const EXACT = '=';
const DOUBLE_LENGTH = 10;
const SPECIAL = /[\0\x01\ud800-\udfff]/;
const double = new DataView(new ArrayBuffer(8));

export function isKeyPart(value: unknown): value is KeyPart {
  if (typeof value === 'number') return !Number.isNaN(value);
  if (typeof value !== 'object')
    return typeof value === 'string' || typeof value === 'bigint' || typeof value === 'boolean';
  return value === null || isDecimal(value) || timeKindOf(value) !== undefined || types.isUint8Array(value);
}

/** @throws {TypeError} if the value is no key */
export function encodeKey(key: unknown): string {
  if (!Array.isArray(key)) return encodePart(key);
  let text: string = TYPE.tuple;
  for (const part of key) text += encodePart(part);
  return text + END;
}

function encodePart(part: unknown): string {
  if (typeof part === 'string') return TYPE.text + (SPECIAL.test(part) ? escaped(part) : part) + END;
  if (typeof part === 'number' && !Number.isNaN(part)) return encodeDouble(TYPE.number, part, EXACT);
  if (!isKeyPart(part)) {
    const remedy =
      part === undefined
        ? 'check the name of the field, or add `?? null` if it may be missing'
        : 'use text, a number, a bigint, a Decimal, a boolean, a Date, a day or time of Temporal, bytes, null or an array of those';
    throw new TypeError(`a key is or holds ${Array.isArray(part) ? 'an array in an array' : shown(part)}; ${remedy}`);
  }
  if (part === null) return TYPE.null;
  if (typeof part === 'boolean') return TYPE.boolean + Number(part);
  if (typeof part === 'bigint' || isDecimal(part)) return encodeDecimal(Decimal.from(part));
  const kind = timeKindOf(part);
  if (kind !== undefined) return encodeTime(kind, part as Time);
  return TYPE.bytes + Buffer.from(bareKey(part as Uint8Array)).toString('hex') + END;
}

function escaped(text: string): string {
  // UTF-8 would turn all lone surrogates into the same character.
  if (/\p{Surrogate}/u.test(text))
    throw new TypeError(`the key ${shown(text)} has a lone surrogate; call toWellFormed() first`);
  return text.replace(/[\0\x01]/g, (special) => (special === END ? '\x01\x01' : '\x01\x02'));
}

/** Writes the nearest double, and then the difference to it in the same way. */
function encodeDecimal(value: Decimal): string {
  const nearest = value.toNumber();
  if (typeof value.units === 'number' && Math.abs(value.units) < 1e15 && value.scale < 300)
    return encodeDouble(TYPE.number, nearest, EXACT);
  if (!Number.isFinite(nearest) || (nearest === 0 && value.units !== 0))
    throw new TypeError('a key is a bigint or a Decimal beyond the range of numbers; use its text');
  const rest = value.minus(decimalOfKey(nearest));
  if (rest.units === 0) return encodeDouble(TYPE.number, nearest, EXACT);
  return encodeDouble(TYPE.number, nearest, rest.units < 0 ? '<' : '>') + encodeDecimal(rest);
}

/** Writes the milliseconds, and then the nanoseconds that remain, if there are any. */
function encodeTime(kind: TimeKind, time: Time): string {
  const type = TIME_TYPE[kind];
  if (kind === 'day') return encodeDouble(type, daysOf(time as Temporal.PlainDate) * DAY_MS, EXACT);
  if (types.isDate(time)) return encodeDouble(type, bareKey(time).getTime(), EXACT);
  const nanos = nanosOf(time);
  const finer = ((nanos % MS_NANOS) + MS_NANOS) % MS_NANOS;
  const ms = Number((nanos - finer) / MS_NANOS);
  if (finer === 0n) return encodeDouble(type, ms, EXACT);
  return encodeDouble(type, ms, '>') + encodeDouble(TYPE.number, Number(finer), EXACT);
}

/**
 * Sets the sign bit of a positive number, inverts a negative one, and writes seven bits in each character. -0 equals 0.
 * Adds a character before and after, because joining strings would cost as much again.
 */
function encodeDouble(before: string, value: number, after: string): string {
  double.setFloat64(0, -Math.abs(value));
  const flip = value < 0 ? -1 : 0;
  const high = double.getInt32(0) ^ flip;
  const low = double.getInt32(4) ^ flip;
  // prettier-ignore
  return String.fromCharCode(
    before.charCodeAt(0),
    high >>> 28, (high >>> 21) & 127, (high >>> 14) & 127, (high >>> 7) & 127, high & 127,
    low >>> 28, (low >>> 21) & 127, (low >>> 14) & 127, (low >>> 7) & 127, low & 127,
    after.charCodeAt(0),
  );
}

/** Returns the key that `encodeKey` has encoded. Of its equal forms, it is a number or a Date if that is exact. */
export function decodeKey(text: string): unknown {
  let at = 0;
  const take = (length: number): string => text.slice(at, (at += length));
  const untilEnd = (): string => take(text.indexOf(END, at) + 1 - at).slice(0, -1);
  const number = (): number | bigint | Decimal => {
    const nearest = decodeDouble(take(DOUBLE_LENGTH));
    if (take(1) === EXACT) return nearest;
    const rest = part() as number | bigint | Decimal;
    const value = trimmed(decimalOfKey(nearest).plus(isDecimal(rest) ? rest : decimalOfKey(rest)));
    return value.scale === 0 ? value.units : value;
  };
  const time = (kind: TimeKind): Time => {
    const ms = decodeDouble(take(DOUBLE_LENGTH));
    const finer = take(1) === EXACT ? 0 : (part() as number);
    return kind === 'instant' && finer === 0 ? new Date(ms) : timeAt(kind, BigInt(ms) * MS_NANOS + BigInt(finer));
  };
  const part = (): unknown => {
    const type = take(1);
    if (type === TYPE.null) return null;
    if (type === TYPE.boolean) return take(1) === '1';
    if (type === TYPE.number) return number();
    const kind = (Object.keys(TIME_TYPE) as TimeKind[]).find((each) => TIME_TYPE[each] === type);
    if (kind !== undefined) return time(kind);
    if (type === TYPE.text)
      return untilEnd().replace(/\x01[\x01\x02]/g, (pair) => (pair === '\x01\x01' ? END : '\x01'));
    if (type === TYPE.bytes) return new Uint8Array(Buffer.from(untilEnd(), 'hex'));
    const parts: unknown[] = [];
    while (at < text.length && text[at] !== END) parts.push(part());
    return parts;
  };
  return part();
}

function decodeDouble(text: string): number {
  const half = (start: number): number =>
    [0, 1, 2, 3, 4].reduce((bits, at) => (bits << 7) | text.charCodeAt(start + at), 0);
  const flip = half(0) < 0 ? 0 : -1;
  double.setInt32(0, half(0) ^ flip);
  double.setInt32(4, half(5) ^ flip);
  return flip === 0 ? -double.getFloat64(0) : double.getFloat64(0);
}

export function compareKeys(a: unknown, b: unknown): number {
  return compareAlike(a, b) ?? compareTexts(encodeKey(a), encodeKey(b));
}

/** Returns the type of a valid key for a message; undefined if the key or one of its parts is null. */
export function keyType(key: unknown): string | undefined {
  if (typeof key === 'string') return 'text';
  if (typeof key !== 'object') return typeof key === 'boolean' ? 'boolean' : 'number';
  if (key === null) return undefined;
  if (Array.isArray(key)) return key.includes(null) ? undefined : `[${key.map(keyType).join(', ')}]`;
  return isDecimal(key) ? 'number' : (timeKindOf(key) ?? 'bytes');
}
