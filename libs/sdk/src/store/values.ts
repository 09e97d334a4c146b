import { isDate } from 'node:util/types';
import {
  checkKey,
  checkTtl,
  type Expiry,
  KEY_BYTES_MAX,
  type KeyPrefix,
  type Row,
  TIMESTAMP_MAX,
  VALUE_BYTES_MAX,
} from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { lossIn, stringifyPlain } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { Entry, KeyValue } from '../api/key-values';
import { bytesOf, invalid, wrong } from '../arguments';

const STRICT = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
/** Year in which the timestamps end. */
const YEAR_MAX = new Date(Number(TIMESTAMP_MAX >> LOGICAL_BITS)).getUTCFullYear();
/** Times that come from seconds or a duration in the place of a time. The first second of 1970 is a usual way to say "expired". */
const MISTAKEN_MS = { after: 1_000, before: Date.UTC(1971, 0) };

/** Checks a key of the application, and returns its stored form. */
export function keyOf(prefix: KeyPrefix, key: unknown, name = 'the key'): Buffer {
  const bytes = bytesOf(key, name, KEY_BYTES_MAX - prefix.bytes.length);
  checkKey(bytes, name);
  prefix.checkKey(bytes, name);
  return prefix.add(bytes);
}

export function valueOf(value: unknown, name = 'the value'): Buffer {
  return bytesOf(value, name, VALUE_BYTES_MAX);
}

/**
 * Converts a value to JSON. A field that is undefined counts as missing, as in a record.
 * @throws {SynodError} `invalid-argument` for a value that would not come back as it is
 */
export function toJson(value: unknown): string {
  if (value === undefined) throw invalid('the value is undefined, which JSON lacks: write null, or delete the key');
  return stringifyPlain(value, 'the value');
}

/**
 * Converts a stored value to text.
 * @throws {SynodError} `failed-precondition` if the value is not UTF-8
 */
export function asText(key: Buffer, value: Buffer): string {
  try {
    return STRICT.decode(value);
  } catch {
    throw unreadable(key, 'UTF-8 text; read it with getBytes');
  }
}

/**
 * Parses a stored value as JSON.
 * @throws {SynodError} `failed-precondition` if the value is not JSON, or if parsing would change it
 */
export function asJson<T>(key: Buffer, value: Buffer): T {
  const text = asText(key, value);
  let parsed: T;
  try {
    parsed = JSON.parse(text) as T;
  } catch (error) {
    throw unreadable(key, `JSON: ${(error as Error).message}`);
  }
  const loss = isPrintedAs(parsed, text) ? undefined : lossIn(text);
  if (loss === undefined) return parsed;
  throw unreadable(key, `JSON that JavaScript reads exactly: ${loss}; read its text with get`, 'inexact-value');
}

/** Reports whether a value gives back its text, as those of `putJson` do. For 1 KiB this takes 8 µs, and `lossIn` 23. */
function isPrintedAs(value: unknown, text: string): boolean {
  try {
    return JSON.stringify(value) === text;
  } catch {
    return false; // The value has more levels than the stack.
  }
}

export function asBytes(_key: Buffer, value: Buffer): Buffer {
  return ownCopy(value);
}

export function entryOf(key: Buffer, value: Buffer): KeyValue {
  return { key: key.toString(), keyBytes: ownCopy(key), value: value.toString(), bytes: ownCopy(value) };
}

export function versionedEntryOf({ key, value, version, deadline }: Row): Entry {
  return { ...entryOf(key, value), version, expiresAt: expiresAtOf(deadline) };
}

export function expiresAtOf(deadline: bigint | undefined): Date | undefined {
  return deadline === undefined ? undefined : new Date(Number(deadline >> LOGICAL_BITS));
}

/**
 * Converts the options `ttlMs` and `expiresAt` of a write.
 * @param path text before the name of an option in an error
 */
export function expiryOf({ ttlMs, expiresAt }: Readonly<Record<string, unknown>>, path = ''): Expiry {
  checkTtl(ttlMs as number | undefined, `${path}ttlMs`);
  if (expiresAt === undefined) return { ttlMs: ttlMs as number | undefined };
  if (ttlMs !== undefined) throw invalid(`pass ${path}ttlMs or ${path}expiresAt, not both`);
  if (!isDate(expiresAt) || !(expiresAt.getTime() > 0))
    throw wrong(expiresAt, `${path}expiresAt`, 'a valid Date after 1970');
  if (expiresAt.getTime() > MISTAKEN_MS.after && expiresAt.getTime() < MISTAKEN_MS.before)
    throw invalid(
      `${path}expiresAt is ${expiresAt.toISOString()}, so the write would expire at once: multiply Unix seconds by 1000, or pass a duration as ttlMs`,
    );
  const deadline = BigInt(expiresAt.getTime()) << LOGICAL_BITS;
  // A shard would refuse the whole batch, with the writes of other calls.
  if (deadline >= TIMESTAMP_MAX)
    throw invalid(`${path}expiresAt is after the year ${YEAR_MAX}; leave it out for a permanent key`);
  return { deadline };
}

/** Copies bytes into memory of their own. The original is a part of a network message with other values, or belongs to a transaction. */
function ownCopy(bytes: Buffer): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}

function unreadable(key: Buffer, wanted: string, reason?: 'inexact-value'): SynodError {
  return new SynodError('failed-precondition', `the value of ${JSON.stringify(key.toString())} is not ${wanted}`, {
    ...(reason && { reason }),
  });
}
