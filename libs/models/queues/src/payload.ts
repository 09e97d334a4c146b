// A payload is the stored text of a message's data, or of its result. The text itself shows its format:
//
//   format   stored text                        holds
//   1        {"$date":"a plain field"}          JSON values; no name is a tag, and none is escaped
//   2        2:{"at":{"$date":"2030-01-01…"}}   also Dates, bigints and bytes, with the tags of records
//
// Only a value with a tag gets format 2. That text is no JSON, so release 0.5.0 cannot take it for another value.
import {
  isPlain,
  isTag,
  parseRecord,
  parseStored,
  parseTagged,
  STORED_LENGTH_MAX,
  stringifyName,
  stringifyTagged,
  stringifyValue,
} from '@synod/records';
import { FORMATS } from '@synod/runtime';

const TAGGED = `${FORMATS.queuePayload}:`;
/** String of valid JSON. If it is a name, also the colon, and the value if that is a string. */
const FIELD = /("[^"\\]*(?:\\.[^"\\]*)*")(?:(\s*:\s*)("[^"\\]*(?:\\.[^"\\]*)*")?)?/g;

/** Reports whether a payload needs the store's feature `tagged-messages`. */
export function isTagged(payload: string): boolean {
  return payload.startsWith(TAGGED);
}

/**
 * @param name name of the value in an error
 * @throws {SynodError} `invalid-argument` for a value that would not come back as it is
 */
export function payloadOfValue(value: unknown, name: string): string {
  return payloadOf(stringifyTagged(value, name, STORED_LENGTH_MAX));
}

/** @throws if the text is no payload */
export function valueOfPayload(payload: string): unknown {
  return isTagged(payload) ? parseStored(payload.slice(TAGGED.length)) : JSON.parse(payload);
}

/**
 * Converts JSON with tags that a person or another program has written. Only the tags change, so `1.0` stays a float in Python.
 * @param name name of the text in an error
 * @throws {SynodError} `invalid-argument` if a record could not hold the text
 */
export function payloadOfJson(json: string, name: string): string {
  parseTagged(json, name);
  return payloadOf(json);
}

/** Returns JSON with tags, for a person or another program. */
export function jsonOfPayload(payload: string): string {
  if (isTagged(payload)) return payload.slice(TAGGED.length);
  return replaceTags(payload, (name, rest) => `"$${name}"${rest}`);
}

/**
 * Returns JSON with tags for the result of `valueOfPayload`, or for a value that contains one. It uses no recursion, because a payload of
 * release 0.5.0 may have any number of levels.
 */
export function jsonOfValue(value: unknown): string {
  let json = '';
  /** Texts and values that are still to be written, the next one last. */
  const rest: (string | { readonly value: unknown })[] = [{ value }];
  for (let next; (next = rest.pop()) !== undefined;) {
    if (typeof next === 'string') json += next;
    else for (const part of partsOf(next.value).reverse()) rest.push(part);
  }
  return json;
}

/** Returns the JSON of one level of a value: its texts, and the values between them. */
function partsOf(value: unknown): (string | { readonly value: unknown })[] {
  const comma = (at: number): string => (at === 0 ? '' : ',');
  if (Array.isArray(value)) return ['[', ...value.flatMap((item: unknown, at) => [comma(at), { value: item }]), ']'];
  // Old data: `JSON.parse` reads 1e999 as Infinity.
  if (!isPlain(value)) return [value === Infinity || value === -Infinity ? 'null' : stringifyValue(value)];
  const fields = Object.entries(value).filter(([, item]) => item !== undefined);
  return ['{', ...fields.flatMap(([name, item], at) => [`${comma(at)}${stringifyName(name)}:`, { value: item }]), '}'];
}

/** @param json valid JSON with valid tags */
function payloadOf(json: string): string {
  const tags: string[] = [];
  const plain = replaceTags(json, (name, rest) => {
    if (!isEscaped(name)) tags.push(name);
    return `"${name.slice(1)}"${rest}`;
  });
  return tags.length === 0 ? plain : TAGGED + replaceTags(json, usualSpelling);
}

/** Spells a field as `parseStored` expects it. Other languages write a time in ways that `new Date` does not read. */
function usualSpelling(name: string, rest: string): string {
  const field = `"${name}"${rest}`;
  return name === '$date' ? stringifyValue(parseRecord(`{"at":{${field}}}`)['at']).slice(1, -1) : field;
}

function isEscaped(name: string): boolean {
  return name.startsWith('$$');
}

/** Replaces each field whose name looks like a tag. `rest` is its colon, and its value if that is a string. */
function replaceTags(json: string, replace: (name: string, rest: string) => string): string {
  if (!json.includes('$') && !json.includes('\\u0024')) return json;
  return json.replace(FIELD, (field, quoted: string, colon: string | undefined) => {
    if (colon === undefined) return field;
    const name = quoted.includes('\\') ? (JSON.parse(quoted) as string) : quoted.slice(1, -1);
    return isTag(name) ? replace(name, field.slice(quoted.length)) : field;
  });
}
