import { jsonSizeOf } from '@synod/records';
import { tooLarge } from '@synod/runtime';

/** Number of JSON objects and arrays in one request. The largest record has room for 350,000 empty objects. */
export const CONTAINERS_MAX = 400_000;
/** Memory for one of them, and for any further member. */
const CONTAINER_BYTES = 64;
const MEMBER_BYTES = 16;
/** Largest estimate. With it, every request still fits into one user's share. */
const PARSED_BYTES_MAX = 22 << 20;
/** Fields that hold the value of a key, which is never parsed. */
const OPAQUE_FIELDS: ReadonlySet<string> = new Set(['text', 'equals', 'bytes', 'rawKey']);

/**
 * Estimates the memory for the JSON texts of a request once they are parsed, which can be twenty times their length.
 * @throws {SynodError} `invalid-argument` if they have too many objects and arrays
 */
export function parsedBytesOf(request: object): number {
  let [containers, commas] = [0, 0];
  for (const text of textsIn(request)) {
    const size = jsonSizeOf(text);
    containers += size.containers;
    commas += size.commas;
  }
  if (containers > CONTAINERS_MAX)
    throw tooLarge(`the JSON of the request has ${containers} objects and arrays: at most ${CONTAINERS_MAX}`);
  return Math.min(PARSED_BYTES_MAX, containers * CONTAINER_BYTES + commas * MEMBER_BYTES);
}

function textsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value];
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([field, each]) => (OPAQUE_FIELDS.has(field) ? [] : textsIn(each)));
}
