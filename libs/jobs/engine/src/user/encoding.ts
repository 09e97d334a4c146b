import { isUtf8 } from 'node:buffer';
import { inspect, types } from 'node:util';

/** Emitted value in the form that the next stage stores. */
export type Encoded = string | number | Uint8Array;

/**
 * Converts an emitted value.
 * @throws {TypeError} if the next stage cannot use the value
 */
export type Encoder = (value: unknown) => Encoded;

export function asKey(key: unknown): string | Uint8Array {
  if (typeof key === 'string') return key;
  if (typeof key === 'number' || typeof key === 'bigint') return String(key);
  if (types.isUint8Array(key)) return key;
  throw new TypeError(`emit needs a string, a number or bytes as key, not ${shown(key)}`);
}

export function asNumber(value: unknown): number {
  if (typeof value === 'number') return value;
  throw new TypeError(`sum, min and max need a number as value, not ${shown(value)}`);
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
  // JSON would silently turn these values into `{}` or `null`.
  const lossy =
    typeof value === 'number'
      ? !Number.isFinite(value)
      : types.isPromise(value) || types.isMap(value) || types.isSet(value);
  const json = lossy ? undefined : JSON.stringify(types.isUint8Array(value) ? strictText(value) : value);
  if (json === undefined) throw new TypeError(`emit needs text, bytes or JSON data as value, not ${shown(value)}`);
  return json;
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

/** Decodes emitted bytes. Replacing invalid UTF-8 would make different keys or values equal. */
export function strictText(bytes: Uint8Array): string {
  if (!isUtf8(bytes))
    throw new TypeError('emitted bytes are needed as text, but are not valid UTF-8; emit them as base64');
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString();
}

export function shown(value: unknown): string {
  return inspect(value, { depth: 0, maxStringLength: 60, maxArrayLength: 3 });
}
