// Records as JSON. A value that JSON lacks becomes an object with one tag, such as {"$date":"2030-01-01T00:00:00.000Z"}. A field of the
// application whose name looks like a tag gets one more dollar sign. The store, exports and gRPC all use this text.
import { AMOUNTS_BYTES_MAX, VALUE_BYTES_MAX } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { checkedCopyOf, type Dialect, encode, type Fields, isPlain, isTag } from './checked-copy';
import { describe, FieldError } from './field-error';
import { dateOf, inexactNumber, isBase64, isInteger, parseJson, survivesParsing } from './foreign-json';
import { jsonSizeOf } from './json-size';

export { type Fields, isPlain, isTag };

const TAG_START = /\{\s*"\$(?:date|bigint|bytes|buffer)"/y;
/** Valid time as `toISOString` prints it. Matching is much faster than printing. */
const PRINTED_DATE = /^\d{4}-\d\d-\d\dT(?!24)\d\d:\d\d:\d\d\.\d{3}Z$/;
/** Number of nested arrays and objects in a record, a message or a result, at every door. */
export const DEPTH_MAX = 100;
/** Depth of JSON without tags. No node parses such a value, so the limit only protects the stack. */
const PLAIN_DEPTH_MAX = 1_000;
/**
 * Maximum length of a bigint in a key, a condition or an increment. Converting digits takes more than linear time, in which a node serves
 * nobody else. Every amount that fits into an increment is shorter.
 */
export const REQUEST_DIGITS_MAX = AMOUNTS_BYTES_MAX;

/**
 * Length at which the conversion of a value for the store gives up. Forty arrays that each hold the next one twice would give a terabyte.
 * Up to this length, the caller can name the exact size.
 */
export const STORED_LENGTH_MAX = 2 * VALUE_BYTES_MAX;
/** The same for any other value, such as a page of results. */
const LENGTH_MAX = 128 << 20;

/** Name, text, bracket or number in JSON. */
const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")\s*(:)?|[{}[\]]|-?\d[\d.eE+-]*/g;

/** Function that converts an object with a tag to its value. */
export type Untag = (tag: string, tagged: Fields, field: string) => unknown;

const RECORD: Dialect = { hasTags: true, depthMax: DEPTH_MAX, lengthMax: LENGTH_MAX };
/** Rules for a record that has been accepted already. */
const STORED: Dialect = { ...RECORD, depthMax: Infinity };
const NEW_RECORD: Dialect = { ...RECORD, lengthMax: STORED_LENGTH_MAX };

/** Symbol with which the SDK marks the objects of a stored record for an update's function. It is no field, and is never stored. */
export const STORED_MARK: unique symbol = Symbol.for('synod.stored');

/**
 * Converts a record to text. A field that is undefined counts as missing.
 * @throws {FieldError} for a value that would not come back as it is
 */
export function stringifyRecord(record: unknown): string {
  return encode(plainRecord(record), RECORD).text;
}

/**
 * Converts as `stringifyRecord` does, but gives up as soon as the store could not hold the record.
 * @returns the text, and the record as it would come back from it
 */
export function encodeNewRecord(given: unknown): { readonly record: Fields; readonly json: string } {
  const { copy, text } = encode(plainRecord(given), NEW_RECORD);
  return { record: copy as Fields, json: text };
}

/** Returns a deep copy of a result of `parseStored`, which costs less than a second parse. */
export function copyOfStored(record: Fields): Fields {
  return checkedCopyOf(record, STORED) as Fields;
}

function plainRecord(record: unknown): Fields {
  if (isPlain(record)) return record;
  throw new FieldError('', `is ${describe(record)}: pass a plain object`);
}

export function stringifyValue(value: unknown): string {
  return encode(value, RECORD).text;
}

/** Converts as `stringifyValue` does, but asks a function for the tagged form of each object that a record cannot hold. */
export function stringifyWithTags(value: unknown, taggedOther: (value: unknown) => object | undefined): string {
  return encode(value, { ...RECORD, taggedOther }).text;
}

/**
 * Converts a value that is no part of a record, such as a message, by the rules of records.
 * @param name name of the value in an error
 * @param lengthMax length at which it gives up
 * @throws {SynodError} `invalid-argument` for a value that would not come back as it is
 */
export function stringifyTagged(value: unknown, name: string, lengthMax = LENGTH_MAX): string {
  return encode(value, { hasTags: true, depthMax: DEPTH_MAX, lengthMax, name }).text;
}

/** Converts as `stringifyTagged` does, but to text for `JSON.parse`. So it refuses Dates, bigints and bytes, and escapes no name. */
export function stringifyPlain(value: unknown, name: string): string {
  return encode(value, { hasTags: false, depthMax: PLAIN_DEPTH_MAX, lengthMax: STORED_LENGTH_MAX, name }).text;
}

export function stringifyName(name: string): string {
  return JSON.stringify(isTag(name) ? `$${name}` : name);
}

/**
 * Converts the text of `stringifyRecord` back. For text from outside, use `parseRecord`.
 * @throws {SynodError} `corrupt`
 */
export function parseStored(text: string): Fields {
  return parseWithTags(text, untag);
}

/** Converts as `parseStored` does, but with another function for the tags. */
export function parseWithTags(text: string, convert: Untag): Fields {
  try {
    const parsed = JSON.parse(text) as Fields;
    return text.includes('"$') ? (revive(parsed, '', convert) as Fields) : parsed;
  } catch (cause) {
    throw new SynodError('corrupt', 'a stored record of a collection is malformed', { cause });
  }
}

/**
 * Parses fields that a person or another program has written, such as a key or a condition.
 * @param name name of the text in an error
 * @throws {SynodError} `invalid-argument` if the text is no JSON object, or if a value would change
 */
export function parseRecord(text: string, name = 'the record'): Fields {
  return recordIn(parseChecked(text, name, REQUEST_DIGITS_MAX).value, name);
}

/** Parses as `parseRecord` does, but takes every bigint that a stored record can hold. Too slow for the requests of a node. */
export function parseWholeRecord(text: string): Fields {
  return parseRecordLine(text).record;
}

/** Parses as `parseWholeRecord` does. `isExact` says that `stringifyRecord` gives this very text, as it does for the lines of an export. */
export function parseRecordLine(text: string): { readonly record: Fields; readonly isExact: boolean } {
  const { value, isExact } = parseChecked(text, 'the record', VALUE_BYTES_MAX);
  return { record: recordIn(value, 'the record'), isExact };
}

/**
 * Parses any value as `parseRecord` does, such as the data of a message. It takes the same number of levels as `stringifyTagged`.
 * @param field name of the value in an error
 */
export function parseTagged(text: string, field: string): unknown {
  return parseChecked(text, field, REQUEST_DIGITS_MAX, field).value;
}

function recordIn(value: unknown, name: string): Fields {
  if (isPlain(value)) return value;
  throw new SynodError('invalid-argument', `${name} is ${describe(value)}: write a JSON object`);
}

/** @param field field that an error names for the value itself */
function parseChecked(text: string, name: string, digitsMax: number, field = ''): { value: unknown; isExact: boolean } {
  if (text.length > VALUE_BYTES_MAX) checkValueCount(text, name);
  const parsed = parseJson(text, name);
  let isExact = isPrintedAs(parsed, text);
  try {
    if (!isExact) checkTokens(text, field);
  } catch (error) {
    // A string with millions of escapes overflows the stack of the regular expression.
    throw error instanceof RangeError ? new FieldError('', 'has a string that is too long') : error;
  }
  const value = revive(parsed, field, (tag, tagged, at) => {
    const untagged = untagChecked(tag, tagged, at, digitsMax);
    isExact &&=
      tag === '$date' ? PRINTED_DATE.test(tagged[tag] as string) : stringifyValue(untagged) === JSON.stringify(tagged);
    return untagged;
  });
  return { value, isExact };
}

/** Reports whether a value with few levels gives back its text, as most lines of programs do. Parsing has then dropped nothing. */
function isPrintedAs(parsed: unknown, text: string): boolean {
  const isSmall = text.length <= VALUE_BYTES_MAX && text.split(/[[{]/, DEPTH_MAX + 1).length <= DEPTH_MAX;
  return isSmall && JSON.stringify(parsed) === text;
}

/** Refuses a text whose brackets and commas alone exceed a record. Its length proves nothing: spaces and escapes are not stored. */
function checkValueCount(text: string, name: string): void {
  const { containers, commas } = jsonSizeOf(text);
  if (2 * Math.max(containers, commas) > VALUE_BYTES_MAX)
    throw new SynodError('invalid-argument', `${name} has more values than fit into ${VALUE_BYTES_MAX} bytes`, {
      reason: 'value-too-large',
    });
}

/** Replaces the tags in a parsed value, in place where it can. */
function revive(value: unknown, field: string, convert: Untag): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item) => revive(item, field, convert));
  const fields = value as Fields;
  let hasEscapes = false;
  for (const name of Object.keys(fields)) {
    if (isTag(name)) {
      if (name[1] !== '$') return convert(name, fields, field);
      hasEscapes = true;
    }
    if (typeof fields[name] === 'object') fields[name] = revive(fields[name], fieldAt(name, field), convert);
  }
  if (!hasEscapes) return fields;
  return Object.fromEntries(Object.entries(fields).map(([name, item]) => [isTag(name) ? name.slice(1) : name, item]));
}

/** Returns the field that an error names. A tag or an operator stands for the field around it. */
function fieldAt(name: string, outer: string): string {
  return name.startsWith('$') && outer !== '' ? outer : name;
}

/** Returns the value of an object with a tag that `stringifyRecord` has written. */
export function untag(tag: string, tagged: Fields): unknown {
  const text = tagged[tag] as string;
  if (tag === '$date') return new Date(text);
  if (tag === '$bigint') return BigInt(text);
  const bytes = new Uint8Array(Buffer.from(text, 'base64'));
  return tag === '$bytes' ? bytes : Buffer.from(bytes.buffer);
}

function untagChecked(tag: string, tagged: Fields, field: string, digitsMax: number): unknown {
  const given = tagged[tag];
  if (tag === '$bigint' && typeof given === 'string' && given.length > digitsMax + Number(given.startsWith('-')))
    throw new FieldError(field, `is a bigint of over ${digitsMax} digits`);
  if (typeof given === 'string' && Object.keys(tagged).length === 1) {
    if (tag === '$date') {
      const date = dateOf(given, field);
      if (date !== undefined) return date;
    } else if (tag === '$bigint' ? isInteger(given) : isBase64(given)) return untag(tag, tagged);
  }
  const example = tag === '$date' ? '2030-01-31T12:00:00Z' : tag === '$bigint' ? '12' : 'AQI=';
  throw new FieldError(field, `is no valid ${tag}: write it as in {"${tag}":"${example}"}`);
}

/** Refuses valid JSON of which `JSON.parse` drops a part: a field that occurs twice, or the last digits of a long number. */
function checkTokens(json: string, outermost: string): void {
  const open: { readonly names: Set<string>; readonly field: string }[] = [];
  let field = outermost;
  TOKEN.lastIndex = 0;
  for (let match; (match = TOKEN.exec(json)) !== null;) {
    const [token, text, colon] = match;
    if (token === '{' || token === '[') open.push({ names: new Set(), field });
    else if (token === '}' || token === ']') field = open.pop()?.field ?? '';
    else if (text !== undefined && colon !== undefined) {
      const [name, outer] = [text.includes('\\') ? (JSON.parse(text) as string) : text.slice(1, -1), open.at(-1)];
      if (outer?.names.has(name) === true) throw new FieldError(name, 'occurs twice');
      outer?.names.add(name);
      field = fieldAt(name, outer?.field ?? '');
    } else if (text === undefined && !survivesParsing(token)) throw inexactNumber(field, token);
    const isTooDeep = open.length > DEPTH_MAX && (token === '[' || (token === '{' && !isTagAt(json, match.index)));
    if (isTooDeep || open.length > DEPTH_MAX + 1) throw new FieldError(outermost, `has over ${DEPTH_MAX} levels`);
  }
}

/** A Date, a bigint or bytes is an object in the text, but no level of the value. */
function isTagAt(json: string, offset: number): boolean {
  TAG_START.lastIndex = offset;
  return TAG_START.test(json);
}
