// Records as JSON. A value that JSON lacks becomes an object with one tag, such as {"$date":"2030-01-01T00:00:00.000Z"}. A field of the
// application whose name looks like a tag gets one more dollar sign. The store, exports and gRPC all use this text.
import { isDate, isUint8Array } from 'node:util/types';
import { AMOUNTS_BYTES_MAX, VALUE_BYTES_MAX } from '@synod/messages';
import { SynodError } from '@synod/runtime';
import { describe, FieldError } from './field-error';
import { dateOf, inexactNumber, isBase64, isInteger, parseJson, survivesParsing } from './foreign-json';
import { jsonSizeOf } from './json-size';
import { unfitProblem, valueError } from './unfit-values';

export type Fields = Record<string, unknown>;

const TAG = /^\$+(date|bigint|bytes|buffer)$/;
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
const REQUEST_DIGITS_MAX = AMOUNTS_BYTES_MAX;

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

/** Rules by which a value becomes text. */
interface Dialect {
  /** Whether Dates, bigints and bytes get tags. Otherwise they are refused. */
  readonly hasTags: boolean;
  readonly depthMax: number;
  /** Name of the value in an error; undefined for a record. */
  readonly name?: string;
  /** Returns the text of an object that a record cannot hold; undefined to refuse it. */
  readonly textOfOther?: ((value: unknown) => string | undefined) | undefined;
}

/** Progress of one conversion to text. */
interface Writing {
  readonly dialect: Dialect;
  readonly path: (string | number)[];
  readonly lengthMax: number;
  /** Lower bound for the length of the text so far. */
  length: number;
}

const RECORD: Dialect = { hasTags: true, depthMax: DEPTH_MAX };

/** Reports whether a value is an object literal, of any realm. */
export function isPlain(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Symbol with which the SDK marks the objects of a stored record for an update's function. It is no field, and is never stored. */
export const STORED_MARK: unique symbol = Symbol.for('synod.stored');

/**
 * Converts a record to text. A field that is undefined counts as missing.
 * @throws {FieldError} for a value that would not come back as it is
 */
export function stringifyRecord(record: unknown): string {
  return stringify(plainRecord(record), RECORD, LENGTH_MAX);
}

/** Converts as `stringifyRecord` does, but gives up as soon as the store could not hold the record. */
export function stringifyNewRecord(record: unknown): string {
  return stringify(plainRecord(record), RECORD, STORED_LENGTH_MAX);
}

function plainRecord(record: unknown): Fields {
  if (isPlain(record)) return record;
  throw new FieldError('', `is ${describe(record)}: pass a plain object`);
}

export function stringifyValue(value: unknown): string {
  return stringify(value, RECORD, LENGTH_MAX);
}

/** Converts as `stringifyValue` does, but asks a function for the text of each object that a record cannot hold. */
export function stringifyWithTags(value: unknown, textOfOther: Dialect['textOfOther']): string {
  return stringify(value, { ...RECORD, textOfOther }, LENGTH_MAX);
}

/**
 * Converts a value that is no part of a record, such as a message, by the rules of records.
 * @param name name of the value in an error
 * @param lengthMax length at which it gives up
 * @throws {SynodError} `invalid-argument` for a value that would not come back as it is
 */
export function stringifyTagged(value: unknown, name: string, lengthMax = LENGTH_MAX): string {
  return stringify(value, { hasTags: true, depthMax: DEPTH_MAX, name }, lengthMax);
}

/** Converts as `stringifyTagged` does, but to text for `JSON.parse`. So it refuses Dates, bigints and bytes, and escapes no name. */
export function stringifyPlain(value: unknown, name: string): string {
  return stringify(value, { hasTags: false, depthMax: PLAIN_DEPTH_MAX, name }, STORED_LENGTH_MAX);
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

function stringify(value: unknown, dialect: Dialect, lengthMax: number): string {
  return textOf(value, { dialect, path: [], lengthMax, length: 0 });
}

function textOf(value: unknown, writing: Writing): string {
  const { dialect, path } = writing;
  const { hasTags, depthMax } = dialect;
  if (typeof value === 'string') {
    count(writing, value.length + 2);
    return JSON.stringify(value);
  }
  if (typeof value === 'number' && Number.isFinite(value))
    return counted(writing, Object.is(value, -0) ? '-0' : String(value));
  if (typeof value === 'boolean' || value === null) return counted(writing, String(value));
  if (typeof value === 'bigint' && hasTags) return counted(writing, `{"$bigint":"${value}"}`);
  const isArray = Array.isArray(value);
  if (!isArray && !isPlain(value)) return counted(writing, taggedTextOf(value, writing));
  if (path.length >= depthMax)
    throw refusal(dialect, String(path[0]), `contains itself, or has over ${depthMax} levels`);
  count(writing, 2);
  if (isArray) return `[${Array.from(value, (item, at) => textAt(item, at, writing)).join(',')}]`;
  let text = '';
  for (const name of Object.keys(value)) {
    const item = value[name];
    if (item === undefined) continue;
    count(writing, name.length + 3);
    const quoted = hasTags ? stringifyName(name) : JSON.stringify(name);
    text += `${text && ','}${quoted}:${textAt(item, name, writing)}`;
  }
  return `{${text}}`;
}

function taggedTextOf(value: unknown, writing: Writing): string {
  const { dialect, path } = writing;
  const other = dialect.textOfOther?.(value);
  if (other !== undefined) return other;
  if (!dialect.hasTags || !(isDate(value) || isUint8Array(value))) throw unfit(dialect, path.join('.'), value);
  if (isUint8Array(value) && value.length > writing.lengthMax) throw tooLong(writing);
  if (Buffer.isBuffer(value)) return `{"$buffer":"${value.toString('base64')}"}`;
  if (isUint8Array(value)) return `{"$bytes":"${Buffer.from(value).toString('base64')}"}`;
  if (Number.isNaN(value.getTime())) throw refusal(dialect, path.join('.'), 'is an invalid Date');
  return `{"$date":"${value.toISOString()}"}`;
}

function textAt(value: unknown, step: string | number, writing: Writing): string {
  writing.path.push(step);
  const text = textOf(value, writing);
  writing.path.pop();
  return text;
}

function count(writing: Writing, length: number): void {
  if ((writing.length += length) > writing.lengthMax) throw tooLong(writing);
}

function counted(writing: Writing, text: string): string {
  count(writing, text.length);
  return text;
}

function tooLong({ dialect: { name }, lengthMax }: Writing): SynodError {
  const problem = `has over ${lengthMax} bytes as JSON, which is too large`;
  if (name === undefined) return new FieldError('', problem, 'value-too-large');
  return new SynodError('invalid-argument', `${name} ${problem}`, { reason: 'value-too-large' });
}

function unfit({ name }: Dialect, field: string, value: unknown): SynodError {
  if (name !== undefined) return valueError(name, field, unfitProblem(value));
  return new FieldError(field, `is ${describe(value)}: a record holds JSON values, Dates, bigints and bytes`);
}

function refusal({ name }: Dialect, field: string, problem: string): SynodError {
  return name === undefined ? new FieldError(field, problem) : valueError(name, field, problem);
}

/** Reports whether a name is a tag, or a name of the application that must be escaped. */
export function isTag(name: string): boolean {
  return name.startsWith('$') && TAG.test(name);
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
