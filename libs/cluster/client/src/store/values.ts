import { SynodError } from '@synod/runtime';
import type { KeyValue } from '../api/key-values';
import type { Bytes } from '../api/options';

const STRICT = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/**
 * Converts a stored value to text.
 * @throws {SynodError} `failed-precondition` if the value is not UTF-8
 */
export function textOf(key: Bytes, value: Uint8Array | undefined): string | undefined {
  if (value === undefined) return undefined;
  try {
    return STRICT.decode(value);
  } catch {
    throw new SynodError('failed-precondition', `the value of ${nameOf(key)} is not UTF-8 text; read it with getBytes`);
  }
}

/**
 * Parses a stored value as JSON.
 * @throws {SynodError} `failed-precondition` if the value is not JSON
 */
export function jsonOf<T>(key: Bytes, value: Uint8Array | undefined): T | undefined {
  const text = textOf(key, value);
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text) as T;
  } catch (error) {
    throw new SynodError('failed-precondition', `the value of ${nameOf(key)} is not JSON: ${(error as Error).message}`);
  }
}

/**
 * Converts a value to JSON.
 * @throws {SynodError} `invalid-argument` if JSON cannot represent the value
 */
export function toJson(key: Bytes, value: unknown): string {
  const text = JSON.stringify(value) as string | undefined;
  if (text !== undefined) return text;
  throw new SynodError(
    'invalid-argument',
    `JSON cannot represent the value for ${nameOf(key)}; delete the key instead`,
  );
}

function nameOf(key: Bytes): string {
  return JSON.stringify(Buffer.from(key).toString());
}

export function entryOf(key: Buffer, value: Buffer): KeyValue {
  return { key: key.toString(), keyBytes: key, value: value.toString(), bytes: value };
}
