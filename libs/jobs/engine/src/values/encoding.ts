import { isUtf8 } from 'node:buffer';
import { inspect, types } from 'node:util';
import { stringifyJson } from './exact-json';

/** Emitted value in the form that the next stage stores. */
export type Encoded = string | number | bigint | Uint8Array;

/**
 * Converts an emitted value into the form that the next stage stores.
 * @throws {TypeError} if the next stage cannot use the value
 */
export type Encoder = (value: unknown) => Encoded;

export function asKey(key: unknown): string | Uint8Array {
  if (typeof key === 'string') return key;
  if (typeof key === 'number' || typeof key === 'bigint') return String(key);
  if (types.isUint8Array(key)) return key;
  const remedy =
    typeof key === 'object' && key !== null
      ? '; convert it to text, or use a pipeline, which groups by Dates and tuples'
      : '';
  throw new TypeError(`emit needs a string, a number or bytes as key, not ${shown(key)}${remedy}`);
}

export function asNumber(value: unknown): number | bigint {
  if (typeof value === 'number' || typeof value === 'bigint') return value;
  const remedy = typeof value === 'string' ? '; convert text, such as a cell of CSV, with Number(…)' : '';
  throw new TypeError(`sum, min and max need a number as value, not ${shown(value)}${remedy}`);
}

export function asText(value: unknown): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'bigint') return String(value);
  return types.isUint8Array(value) ? strictText(value) : asJson(value);
}

export function asTextOrBytes(value: unknown): string | Uint8Array {
  return typeof value === 'object' && types.isUint8Array(value) ? value : asText(value);
}

export function asJson(value: unknown): string {
  const json = stringifyJson(types.isUint8Array(value) ? strictText(value) : value);
  if (json === undefined) throw notJson('', value);
  // A replacer is slow, so only a text with a trace of a loss gets the second pass.
  if (json.includes('{}') || json.includes('null')) JSON.stringify(value, refuseLoss);
  return json;
}

/** Throws for a value that JSON silently turns into `null` or `{}`, such as NaN, a set or a promise. */
function refuseLoss(field: string, value: unknown): unknown {
  if (typeof value === 'bigint') return 0;
  if (typeof value === 'number' && !Number.isFinite(value)) throw notJson(field, value);
  if (typeof value !== 'object' || Array.isArray(value)) return value;
  const ordinary = Object.prototype.toString.call(value) === '[object Object]';
  if (!ordinary && stringifyJson(value) === '{}') throw notJson(field, value);
  return value;
}

function notJson(field: string, value: unknown): TypeError {
  const where = field === '' ? 'as value' : `in the field ${shown(field)}`;
  return new TypeError(`emit needs text, bytes or JSON data ${where}, not ${shown(value)}`);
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

export function shown(value: unknown): string {
  return inspect(value, { depth: 0, maxStringLength: 60, maxArrayLength: 3 });
}
