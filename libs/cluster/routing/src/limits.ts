import { checkKey, checkValue } from '@synod/messages';
import { SynodError } from '@synod/runtime';

/** Key or value that a user passes. A string is stored as UTF-8. */
export type Bytes = Uint8Array | string;

/**
 * Converts a key to bytes.
 * @throws {SynodError} `invalid-argument` if the length of the key is not allowed
 */
export function keyBytes(key: Bytes): Buffer {
  const bytes = bytesOf(key, 'the key');
  checkKey(bytes, 'the key');
  return bytes;
}

/**
 * Converts a value to bytes.
 * @throws {SynodError} `invalid-argument` if the value is too long
 */
export function valueBytes(value: Bytes, field = 'the value'): Buffer {
  const bytes = bytesOf(value, field);
  checkValue(bytes, field);
  return bytes;
}

/**
 * Checks the type of a key or value, and returns a copy. Without the check, `Buffer.from` would silently turn an array of strings into
 * zeros.
 */
function bytesOf(given: Bytes, field: string): Buffer {
  if (typeof given === 'string' || ArrayBuffer.isView(given)) return Buffer.from(given);
  throw new SynodError('invalid-argument', `the type of ${field} is ${typeof given}: pass a string or a Uint8Array`);
}
