// Keys as text whose order in UTF-8 is the order of the keys. No such text is a prefix of another.
// Source: FoundationDB's tuple layer. Differs from the keys of collections: a number equals the bigint of its value, and the result is
// valid text, which the shuffle takes without a buffer.
import { types } from 'node:util';
import type { KeyPart } from '../../api/pipeline';
import { shown } from '../../values/encoding';

/** First character of a part. Parts of different types sort in this order. */
const TYPE = { null: 'A', boolean: 'B', number: 'D', Date: 'M', text: 'S', bytes: 'Y', tuple: 'Z' } as const;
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
  return value === null || (types.isDate(value) ? !Number.isNaN(value.getTime()) : types.isUint8Array(value));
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
        : 'use text, a number, a bigint, a boolean, a Date, bytes, null or an array of those';
    throw new TypeError(`a key is or holds ${Array.isArray(part) ? 'an array in an array' : shown(part)}; ${remedy}`);
  }
  if (part === null) return TYPE.null;
  if (typeof part === 'boolean') return TYPE.boolean + Number(part);
  if (typeof part === 'bigint') return encodeBigint(TYPE.number, part);
  if (types.isDate(part)) return encodeDouble(TYPE.Date, part.getTime(), EXACT);
  return TYPE.bytes + Buffer.from(part as Uint8Array).toString('hex') + END;
}

function escaped(text: string): string {
  // UTF-8 would turn all lone surrogates into the same character.
  if (/\p{Surrogate}/u.test(text))
    throw new TypeError(`the key ${shown(text)} has a lone surrogate; call toWellFormed() first`);
  return text.replace(/[\0\x01]/g, (special) => (special === END ? '\x01\x01' : '\x01\x02'));
}

/** Writes the nearest double, and then the difference to it in the same way. */
function encodeBigint(type: string, value: bigint): string {
  const nearest = Number(value);
  if (!Number.isFinite(nearest)) throw new TypeError('a key is a bigint beyond the range of numbers; use its text');
  const rest = value - BigInt(nearest);
  if (rest === 0n) return encodeDouble(type, nearest, EXACT);
  return encodeDouble(type, nearest, rest < 0n ? '<' : '>') + encodeBigint(type, rest);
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

/** Returns the key that `encodeKey` has encoded. A bigint that a number holds exactly comes back as a number. */
export function decodeKey(text: string): unknown {
  let at = 0;
  const take = (length: number): string => text.slice(at, (at += length));
  const untilEnd = (): string => take(text.indexOf(END, at) + 1 - at).slice(0, -1);
  const number = (): number | bigint => {
    const nearest = decodeDouble(take(DOUBLE_LENGTH));
    return take(1) === EXACT ? nearest : BigInt(nearest) + BigInt(part() as number | bigint);
  };
  const part = (): unknown => {
    const type = take(1);
    if (type === TYPE.null) return null;
    if (type === TYPE.boolean) return take(1) === '1';
    if (type === TYPE.number) return number();
    if (type === TYPE.Date) return new Date(Number(number()));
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

/** Compares texts by their code points, as the shuffle does. JavaScript's `<` puts U+10000 before U+FFFF. */
export function compareTexts(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  let at = 0;
  while (at < length && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return at === length ? a.length - b.length : a.codePointAt(at)! - b.codePointAt(at)!;
}

export function compareKeys(a: unknown, b: unknown): number {
  if (typeof a === 'number' && typeof b === 'number') return a === b ? 0 : a - b;
  if (typeof a === 'string' && typeof b === 'string') return compareTexts(a, b);
  if (a instanceof Date && b instanceof Date) return a.getTime() - b.getTime();
  return compareTexts(encodeKey(a), encodeKey(b));
}

/** Returns the type of a valid key for a message; undefined if the key or one of its parts is null. */
export function keyType(key: unknown): string | undefined {
  if (typeof key === 'string') return 'text';
  if (typeof key !== 'object') return typeof key === 'boolean' ? 'boolean' : 'number';
  if (key === null) return undefined;
  if (Array.isArray(key)) return key.includes(null) ? undefined : `[${key.map(keyType).join(', ')}]`;
  return types.isDate(key) ? 'Date' : 'bytes';
}
