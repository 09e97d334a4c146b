import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import { surplusFieldOf } from '@synod/records';
import { isDecimal, trimmed } from './decimal';
import { stringifyJson, stringifyWithTimes } from './exact-json';
import { shown } from './shown';
import { timeKindOf } from './times';
import { firstPart, lostFieldOf, PART, partsIn } from './unfit-parts';

/** Emitted value in the form that the next stage stores. */
export type Encoded = string | number | bigint | Uint8Array;

/**
 * Converts an emitted value into the form that the next stage stores.
 * @throws {TypeError} if the next stage cannot use the value
 */
export type Encoder = (value: unknown) => Encoded;

export function asKey(key: unknown): string | Uint8Array {
  if (typeof key === 'string') return key;
  // NaN stands for any text that was no number, so its group would mix unrelated records.
  if ((typeof key === 'number' && !Number.isNaN(key)) || typeof key === 'bigint') return String(key);
  if (types.isUint8Array(key)) return bareKey(key);
  // Equal decimals are one key, whatever their scale.
  if (isDecimal(key)) return trimmed(key).toString();
  const remedy =
    typeof key === 'object' && key !== null
      ? '; convert it to text, or use a pipeline, which groups by Dates and tuples'
      : '';
  throw new TypeError(`emit needs a string, a number or bytes as key, not ${shown(key)}${remedy}`);
}

/** Returns bytes or a Date that serve as a key. @throws {TypeError} if they have a named field, which would be lost */
export function bareKey<Key extends Uint8Array | Date>(key: Key): Key {
  const surplus = surplusFieldOf(key);
  if (surplus === undefined) return key;
  throw new TypeError(`a key is ${shown(key)}; its field ${shown(surplus)} would be lost, so use a copy without it`);
}

export function asNumber(value: unknown): number | bigint {
  if (typeof value === 'number' || typeof value === 'bigint') return value;
  const remedy =
    typeof value === 'string'
      ? '; convert text, such as a cell of CSV, with Number(…)'
      : isDecimal(value)
        ? '; emit its units, or use a pipeline, whose aggregate takes decimals'
        : '';
  throw new TypeError(`sum, min and max need a number as value, not ${shown(value)}${remedy}`);
}

export function asText(value: unknown): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'bigint' || isDecimal(value)) return value.toString();
  return types.isUint8Array(value) ? strictText(bareBytes(value)) : asJson(value);
}

export function asTextOrBytes(value: unknown): string | Uint8Array {
  return typeof value === 'object' && types.isUint8Array(value) ? bareBytes(value) : asText(value);
}

/** Returns emitted bytes. @throws {TypeError} if they have a named field, which would be lost */
export function bareBytes(bytes: Uint8Array): Uint8Array {
  return surplusFieldOf(bytes) === undefined ? bytes : refusePart(bytes, PART.lost, 'text, bytes or JSON data');
}

/** Converts a value for a file, which other programs read: a Date becomes ISO text, and bytes in an object become base64. */
export function asJson(value: unknown): string {
  const parts = partsIn(value);
  if (parts === 0) return JSON.stringify(value);
  if ((parts & PART.lost) !== 0) refusePart(value, PART.lost, 'text, bytes or JSON data');
  if ((parts & PART.instance) !== 0) return stringifyWithTimes(value) ?? refusePart(value, parts, 'JSON data');
  return stringifyJson(types.isUint8Array(value) ? strictText(value) : value) ?? refusePart(value, parts, 'JSON data');
}

/** Converts a value for a key of the store, whose readers parse JSON and could not tell that a part had another type. */
export function asStored(value: unknown): string | Uint8Array {
  if (typeof value !== 'object' || types.isUint8Array(value)) return asTextOrBytes(value);
  const parts = partsIn(value);
  if (parts === 0) return JSON.stringify(value);
  const unfit = PART.instance | PART.lost;
  if ((parts & unfit) !== 0) refusePart(value, unfit, 'text, bytes or JSON data');
  if ((parts & PART.typed) === 0) return stringifyJson(value)!;
  throw new TypeError(
    `a key of the store holds JSON, which would change ${describePart(value)}; convert it to text or a number, or write a collection`,
  );
}

/** Throws for the first part of a value that has one of some kinds. */
export function refusePart(value: unknown, kinds: number, needs: string): never {
  const { part, field } = firstPart(value, kinds);
  throw new TypeError(`emit needs ${needs} ${placeOf(field)}, not ${shown(part)}${remedyFor(part)}`);
}

function remedyFor(part: unknown): string {
  const surplus = lostFieldOf(part);
  if (surplus !== undefined)
    return `; its field ${shown(surplus)} would be lost, so emit a copy without it, or a plain object`;
  if (typeof part === 'object' && part !== null && Symbol.iterator in part) return '; copy it into an array';
  if (isDecimal(part) || timeKindOf(part) !== undefined) return '; convert it with toString(), or write a folder';
  return partsIn(part) === PART.instance ? '; use a plain object' : '';
}

/** Returns a text such as `a Date in the field 'at'`, for the first Date, bigint or bytes of a value. */
export function describePart(value: unknown): string {
  const { part, field } = firstPart(value, partsIn(value) & PART.typed || PART.largeBigint);
  return `${typeof part === 'bigint' ? 'a bigint' : types.isDate(part) ? 'a Date' : 'bytes'} ${placeOf(field)}`;
}

function placeOf(field: string): string {
  return field === '' ? 'as value' : `in the field ${shown(field)}`;
}

/** Returns a copy of bytes, or the UTF-8 form of a text. */
export function toBuffer(data: Encoded): Buffer {
  if (typeof data === 'object') return Buffer.from(data);
  const text = String(data);
  const bytes = Buffer.from(text);
  if (bytes.length > text.length && /\p{Surrogate}/u.test(text)) {
    throw new RangeError(
      `${shown(text)} contains a lone surrogate, which UTF-8 cannot encode; call toWellFormed() first`,
    );
  }
  return bytes;
}

/** Decodes emitted bytes as UTF-8, and throws if they are invalid. Replacing invalid bytes could make different keys or values equal. */
export function strictText(bytes: Uint8Array): string {
  if (!isUtf8(bytes))
    throw new TypeError('emitted bytes are needed as text, but are not valid UTF-8; emit them as base64');
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}
