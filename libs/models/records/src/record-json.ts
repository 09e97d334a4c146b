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
export const DEPTH_MAX = 100;
/** Depth of JSON without tags. No node parses such a value, so the limit only protects the stack. */
const PLAIN_DEPTH_MAX = 1_000;
/**
 * Maximum length of a bigint in a key, a condition or an increment. Converting digits takes more than linear time, in which a node serves
 * nobody else. Every amount that fits into an increment is shorter.
 */
const REQUEST_DIGITS_MAX = AMOUNTS_BYTES_MAX;

/** Name, text, bracket or number in JSON. */
const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")\s*(:)?|[{}[\]]|-?\d[\d.eE+-]*/g;

/** Function that converts an object with a tag to its value. */
type Untag = (tag: string, tagged: Fields, field: string) => unknown;

/** Rules by which a value becomes text. */
interface Dialect {
  /** Whether Dates, bigints and bytes get tags. Otherwise they are refused. */
  readonly hasTags: boolean;
  readonly depthMax: number;
  /** Name of the value in an error; undefined for a record. */
  readonly name?: string;
}

const RECORD: Dialect = { hasTags: true, depthMax: DEPTH_MAX };

/** Reports whether a value is an object literal, of any realm. */
export function isPlain(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * Converts a record to text. A field that is undefined counts as missing.
 * @throws {FieldError} for a value that would not come back as it is
 */
export function stringifyRecord(record: unknown): string {
  if (!isPlain(record)) throw new FieldError('', `is ${describe(record)}: pass a plain object`);
  return stringify(record, [], RECORD);
}

export function stringifyValue(value: unknown): string {
  return stringify(value, [], RECORD);
}

/**
 * Converts a value that is no part of a record, such as a message, by the rules of records.
 * @param name name of the value in an error
 * @throws {SynodError} `invalid-argument` for a value that would not come back as it is
 */
export function stringifyTagged(value: unknown, name: string): string {
  return stringify(value, [], { hasTags: true, depthMax: DEPTH_MAX, name });
}

/** Converts as `stringifyTagged` does, but to text for `JSON.parse`. So it refuses Dates, bigints and bytes, and escapes no name. */
export function stringifyPlain(value: unknown, name: string): string {
  return stringify(value, [], { hasTags: false, depthMax: PLAIN_DEPTH_MAX, name });
}

export function stringifyName(name: string): string {
  return JSON.stringify(isTag(name) ? `$${name}` : name);
}

/**
 * Converts the text of `stringifyRecord` back. For text from outside, use `parseRecord`.
 * @throws {SynodError} `corrupt`
 */
export function parseStored(text: string): Fields {
  try {
    const parsed = JSON.parse(text) as Fields;
    return text.includes('"$') ? (revive(parsed, '', untag) as Fields) : parsed;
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
  return parseChecked(text, name, REQUEST_DIGITS_MAX);
}

/** Parses as `parseRecord` does, but takes every bigint that a stored record can hold. Too slow for the requests of a node. */
export function parseWholeRecord(text: string): Fields {
  return parseChecked(text, 'the record', VALUE_BYTES_MAX);
}

function parseChecked(text: string, name: string, digitsMax: number): Fields {
  if (text.length > VALUE_BYTES_MAX) checkValueCount(text, name);
  const parsed = parseJson(text, name);
  try {
    checkTokens(text);
  } catch (error) {
    // A string with millions of escapes overflows the stack of the regular expression.
    throw error instanceof RangeError ? new FieldError('', 'has a string that is too long') : error;
  }
  const record = revive(parsed, '', (tag, tagged, field) => untagChecked(tag, tagged, field, digitsMax));
  if (!isPlain(record)) throw new SynodError('invalid-argument', `${name} is ${describe(record)}: write a JSON object`);
  return record;
}

/** Refuses a text whose brackets and commas alone exceed a record. Its length proves nothing: spaces and escapes are not stored. */
function checkValueCount(text: string, name: string): void {
  const { containers, commas } = jsonSizeOf(text);
  if (2 * Math.max(containers, commas) > VALUE_BYTES_MAX)
    throw new SynodError('invalid-argument', `${name} has more values than fit into ${VALUE_BYTES_MAX} bytes`, {
      reason: 'value-too-large',
    });
}

function stringify(value: unknown, path: (string | number)[], dialect: Dialect): string {
  const { hasTags, depthMax } = dialect;
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'number' && Number.isFinite(value)) return Object.is(value, -0) ? '-0' : String(value);
  if (typeof value === 'boolean' || value === null) return String(value);
  if (typeof value === 'bigint' && hasTags) return `{"$bigint":"${value}"}`;
  if (path.length >= depthMax)
    throw refusal(dialect, String(path[0]), `contains itself, or has over ${depthMax} levels`);
  if (Array.isArray(value))
    return `[${Array.from(value, (item, at) => stringifyAt(item, path, at, dialect)).join(',')}]`;
  if (isPlain(value)) {
    let text = '';
    for (const name of Object.keys(value)) {
      const item = value[name];
      if (item === undefined) continue;
      const quoted = hasTags ? stringifyName(name) : JSON.stringify(name);
      text += `${text && ','}${quoted}:${stringifyAt(item, path, name, dialect)}`;
    }
    return `{${text}}`;
  }
  if (!hasTags || !(isDate(value) || isUint8Array(value))) throw unfit(dialect, path.join('.'), value);
  if (Buffer.isBuffer(value)) return `{"$buffer":"${value.toString('base64')}"}`;
  if (isUint8Array(value)) return `{"$bytes":"${Buffer.from(value).toString('base64')}"}`;
  if (Number.isNaN(value.getTime())) throw refusal(dialect, path.join('.'), 'is an invalid Date');
  return `{"$date":"${value.toISOString()}"}`;
}

function stringifyAt(value: unknown, path: (string | number)[], step: string | number, dialect: Dialect): string {
  path.push(step);
  const text = stringify(value, path, dialect);
  path.pop();
  return text;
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

function untag(tag: string, tagged: Fields): unknown {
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
function checkTokens(json: string): void {
  const open: { readonly names: Set<string>; readonly field: string }[] = [];
  let field = '';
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
    if (open.length > DEPTH_MAX + 1) throw new FieldError('', `has over ${DEPTH_MAX} levels`);
  }
}
