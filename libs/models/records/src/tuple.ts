// Encoding of values whose byte order is the order of the values. No element is a prefix of another, so a tuple is its elements joined.
// Source: FoundationDB's tuple layer. Differs in its escapes, and in sorting all numbers as doubles.
import { isDate, isUint8Array } from 'node:util/types';
import { SynodError } from '@synod/runtime';
import { describe, FieldError } from './field-error';

/** Bytes as a string with one character for each. Such strings join, compare and serve as keys of a map without a buffer. */
export type Packed = string;

/** First byte of an element. Values of different types sort in this order. */
const TYPE = { null: '\x01', boolean: 'B', number: 'D', bigint: 'I', date: 'M', string: 'S', bytes: 'Y' } as const;
/** Type of a value that is not null. */
export type ValueType = Exclude<keyof typeof TYPE, 'null'>;
const TYPE_NAMES = new Map<string, string>(Object.entries(TYPE).map(([name, byte]) => [byte, name]));
export const NULL: Packed = TYPE.null;
/** Byte above the first byte of every element, and above every byte of a text. */
export const HIGHEST: Packed = '\xff';
/** Element for a value that no index takes, such as an object. It sorts last, and is never stored. */
export const UNSORTABLE: Packed = 'z';

export const BIGINT_BYTES_MAX = 127;
const PLAIN_ASCII = /^[\x02-\x7f]*$/;
const scratch = new DataView(new ArrayBuffer(8));

export function packed(bytes: Buffer, start = 0): Packed {
  return bytes.toString('latin1', start);
}

export function unpacked(text: Packed): Buffer {
  return Buffer.from(text, 'latin1');
}

/**
 * Encodes one element. Undefined counts as null.
 * @throws {FieldError} if the value has no order
 */
export function encodeElement(value: unknown, field: string): Packed {
  if (value == null) return NULL;
  if (typeof value === 'string') return `${TYPE.string}${encodeText(value, field)}\0`;
  if (typeof value === 'number' && Number.isFinite(value)) return TYPE.number + encodeDouble(value);
  if (typeof value === 'boolean') return TYPE.boolean + (value ? '1' : '0');
  if (typeof value === 'bigint') return TYPE.bigint + encodeBigint(value, field);
  if (isUint8Array(value)) return `${TYPE.bytes}${escape(Buffer.from(value))}\0`;
  if (!isDate(value))
    throw new FieldError(
      field,
      `is ${describe(value)}: keys and indexes sort text, finite numbers, bigints, booleans, Dates and bytes`,
    );
  if (Number.isNaN(value.getTime())) throw new FieldError(field, 'is an invalid Date');
  return TYPE.date + encodeDouble(value.getTime());
}

/** Returns the type of an element that is not null. */
export function typeOf(element: Packed): ValueType {
  return TYPE_NAMES.get(element.charAt(0)) as ValueType;
}

export function isText(element: Packed): boolean {
  return element.startsWith(TYPE.string);
}

export function isInverted(tuple: Packed, at: number): boolean {
  return tuple.charCodeAt(at) >= 0x80;
}

/** Returns the end of the element that begins at `at`, which may be inverted. Accepts any bytes. */
export function elementEnd(tuple: Packed, at: number): number {
  switch (tuple.charAt(at)) {
    case TYPE.boolean:
      return at + 2;
    case TYPE.number:
    case TYPE.date:
      return at + 9;
    case TYPE.string:
    case TYPE.bytes:
      return tuple.indexOf('\0', at) + 1 || tuple.length;
    case TYPE.bigint:
      return at + 2 + (Math.abs(tuple.charCodeAt(at + 1) - 0x80) || 0);
    default:
      return at + (isInverted(tuple, at) ? elementEnd(inverted(tuple.slice(at)), 0) : 1);
  }
}

/** Returns the encoded elements of a tuple that begins at `start`. */
export function splitTuple(tuple: Packed, start = 0, countMax = Infinity): Packed[] {
  const elements: Packed[] = [];
  for (let at = start; at < tuple.length && elements.length < countMax;)
    elements.push(tuple.slice(at, (at = elementEnd(tuple, at))));
  return elements;
}

/** Length up to which a loop converts a text faster than two calls of `Buffer`. */
const SHORT_TEXT_MAX = 48;

/** Inverts every bit. Elements then sort in the opposite order, and a second call restores them. */
export function inverted(text: Packed): Packed {
  if (text.length > SHORT_TEXT_MAX) return packed(invert(unpacked(text)));
  const codes = new Array<number>(text.length);
  for (let at = 0; at < text.length; at++) codes[at] = text.charCodeAt(at) ^ 0xff;
  return String.fromCharCode(...codes);
}

/** Returns the values of a tuple. */
export function decodeTuple(tuple: Packed): unknown[] {
  let at = 0;
  const take = (count: number): Packed => {
    if (!(count >= 0 && at + count <= tuple.length))
      throw new SynodError('corrupt', 'a key of a collection ends too early');
    at += count;
    return tuple.slice(at - count, at);
  };
  const terminated = (): Buffer => {
    const bytes = unescape(take(tuple.indexOf('\0', at) - at));
    at++;
    return bytes;
  };
  const element = (): unknown => {
    switch (take(1)) {
      case TYPE.null:
        return null;
      case TYPE.boolean:
        return take(1) === '1';
      case TYPE.number:
        return finite(decodeDouble(take(8)));
      case TYPE.date:
        return finite(new Date(decodeDouble(take(8))));
      case TYPE.string:
        return terminated().toString();
      case TYPE.bytes:
        return new Uint8Array(terminated());
      case TYPE.bigint: {
        const size = take(1).charCodeAt(0) - 0x80;
        if (size === 0 || size < -BIGINT_BYTES_MAX) throw malformedNumber();
        const digits = unpacked(take(Math.abs(size)));
        return size < 0 ? -BigInt(`0x${invert(digits).toString('hex')}`) : BigInt(`0x${digits.toString('hex')}`);
      }
      default:
        throw new SynodError('corrupt', 'a key of a collection has an element of no known type');
    }
  };
  const values = [];
  while (at < tuple.length) values.push(element());
  return values;
}

function finite(value: number | Date): number | Date {
  if (!Number.isFinite(value.valueOf())) throw malformedNumber();
  return value;
}

function malformedNumber(): SynodError {
  return new SynodError('corrupt', 'a key of a collection has a malformed number');
}

function encodeText(text: string, field: string): Packed {
  if (PLAIN_ASCII.test(text)) return text;
  // UTF-8 would turn all lone surrogates into the same character.
  if (/\p{Surrogate}/u.test(text)) throw new FieldError(field, 'contains half of a surrogate pair');
  return escape(Buffer.from(text));
}

/** Frees the byte 0 to end an element, and keeps the order. */
function escape(bytes: Buffer): Packed {
  return packed(bytes).replace(/[\0\x01]/g, (byte) => (byte === '\0' ? '\x01\x01' : '\x01\x02'));
}

function unescape(text: Packed): Buffer {
  return unpacked(text.replace(/\x01[\x01\x02]/g, (pair) => (pair === '\x01\x01' ? '\0' : '\x01')));
}

/** Sets the sign bit of a positive number, and inverts a negative one. -0 equals 0. */
function encodeDouble(value: number): Packed {
  scratch.setFloat64(0, -Math.abs(value));
  const flip = value < 0 ? 0xff : 0;
  const byte = (at: number): number => scratch.getUint8(at) ^ flip;
  return String.fromCharCode(byte(0), byte(1), byte(2), byte(3), byte(4), byte(5), byte(6), byte(7));
}

function decodeDouble(text: Packed): number {
  const isPositive = text >= '\x80';
  for (let at = 0; at < 8; at++) scratch.setUint8(at, text.charCodeAt(at) ^ (isPositive ? 0 : 0xff));
  return isPositive ? -scratch.getFloat64(0) : scratch.getFloat64(0);
}

/** Writes the signed size first, because a longer number is further from 0. */
function encodeBigint(value: bigint, field: string): Packed {
  const hex = (value < 0n ? -value : value).toString(16);
  const digits = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
  if (digits.length > BIGINT_BYTES_MAX) throw new FieldError(field, `is a bigint of over ${BIGINT_BYTES_MAX} bytes`);
  if (value < 0n) return String.fromCharCode(0x80 - digits.length) + packed(invert(digits));
  return String.fromCharCode(0x80 + digits.length) + packed(digits);
}

function invert(bytes: Buffer): Buffer {
  for (let at = 0; at < bytes.length; at++) bytes[at] = ~(bytes[at] as number);
  return bytes;
}
