// Invariant `one-result-for-each-key`: a job with two results for one key of the store fails.
//
//   new output     each batch reads its keys, and fails if one exists
//   other output   a key may exist, and the application may change it at any time, so the key itself proves nothing. Each batch
//                  lists its keys in rows of the job, and the master looks for a repeat in these lists before the job succeeds.
//
// A batch commits exactly once, together with its list, so a repeated attempt adds no repeat.
import { isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { crc32, FORMATS, SynodError } from '@synod/runtime';

/** Values of a job's main row. The workers of 0.5.0 only check that the row exists, and the masters of 0.5.0 write `open`. */
export const OUTPUT_MODES = { new: 'new', merged: 'open' } as const;

/** Number of parts into which the lists are divided by key. The master checks one part at a time. */
export const KEY_LIST_PARTS = 16;
/** Longest name that a list holds in full. A longer one is shortened to about this size, so that the lists fit into the batch's transaction. */
const NAME_BYTES_MAX = 64;
const KEPT_BYTES = 40;
/** Length of the digest of a shortened name, in base64. It has 132 bits. */
const DIGEST_LENGTH = 22;
const NEWLINE = 0x0a;

/** Returns the name of a key for messages and lists. Different keys have different names. */
export function keyName(key: Buffer): string {
  return isUtf8(key) ? JSON.stringify(key.toString()) : `hex:${key.toString('hex')}`;
}

/** Returns the error for two results with one key. @param name result of `keyName`, or the key fields of a record as JSON */
function repeatedKey(name: string): SynodError {
  return new SynodError(
    'invalid-argument',
    `two results have the key ${name}, so one of them would be lost; give each result its own key, or combine them in a reducer`,
  );
}

/** Adds a name to a set. @throws {SynodError} `invalid-argument` if the set has it already */
export function addKeyOnce(names: Set<string>, name: string): void {
  if (names.has(name)) throw repeatedKey(name);
  names.add(name);
}

/** Returns the start of the names of all rows of a job that hold its lists, or one part of them. */
export function keyListPrefix(part?: number): string {
  return `keys${FORMATS.resultKeys}/${part?.toString(16) ?? ''}`;
}

/** Returns the lists of a batch by their part. A list has one name on each line. */
export function encodeKeyLists(names: Iterable<string>): Map<number, string> {
  const lists = new Map<number, string>();
  for (const name of names) {
    const line = listedName(name);
    const part = crc32(Buffer.from(line)) % KEY_LIST_PARTS;
    lists.set(part, `${lists.get(part) ?? ''}${line}\n`);
  }
  return lists;
}

/** Returns the names of a list. Decodes each by itself, because a slice of a string would keep the whole list in memory. */
export function decodeKeyList(list: Buffer): string[] {
  const names: string[] = [];
  for (let start = 0, end; (end = list.indexOf(NEWLINE, start)) >= 0; start = end + 1)
    names.push(list.toString('utf8', start, end));
  return names;
}

/** Returns a name as a list holds it. */
export function listedName(name: string): string {
  if (Buffer.byteLength(name) <= NAME_BYTES_MAX) return name;
  return `${Buffer.from(name).toString('utf8', 0, KEPT_BYTES)}…${hash('sha256', name, 'base64url').slice(0, DIGEST_LENGTH)}`;
}
