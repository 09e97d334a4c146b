import { createHash } from 'node:crypto';
import { invalid } from './arguments';

/** Longest time to live that the store accepts: 100 years. */
export const TTL_MS_MAX = 36_525 * 86_400_000;

const PLAIN_BYTES_MAX = 500;
const HASH_MARK = '#';
const HALF_A_PAIR = /\p{Surrogate}/u;

/** Reports whether a name needs a hash: it is too long for a key, is no valid text, or could be mistaken for a hash. */
export function isHashed(name: string): boolean {
  return name.startsWith(HASH_MARK) || Buffer.byteLength(name) > PLAIN_BYTES_MAX || HALF_A_PAIR.test(name);
}

/** Returns the key for a name of any length, such as a URL from a request. Different names get different keys. */
export function keyOf(prefix: string, name: string): string {
  // `String(name)` would give all objects one key, and so let strangers share a value or a limit.
  if (typeof name !== 'string') throw invalid(`a key must be a text, and is of type ${typeof name}`);
  if (!isHashed(name)) return prefix + name;
  return prefix + HASH_MARK + createHash('sha256').update(name, 'utf16le').digest('hex');
}
