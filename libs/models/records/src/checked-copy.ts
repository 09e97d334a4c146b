// A value becomes text in two steps. One walk checks and copies it, and reads each part once, so no getter or proxy can show the check one
// value and the text another. `JSON.stringify` then prints the copy, which is several times faster than joining the text by hand.
import { isDeepStrictEqual } from 'node:util';
import { isDate, isUint8Array } from 'node:util/types';
import { SynodError } from '@synod/runtime';
import { describe, FieldError } from './field-error';
import { unfitProblem, valueError } from './unfit-values';

export type Fields = Record<string, unknown>;

/** Object whose text has no place for named fields. */
type Content = readonly unknown[] | Uint8Array | Date;

/** Rules by which a value becomes text. */
export interface Dialect {
  /** Whether Dates, bigints and bytes get tags. Otherwise they are refused. */
  readonly hasTags: boolean;
  readonly depthMax: number;
  /** Length of text at which the walk gives up. */
  readonly lengthMax: number;
  /** Name of the value in an error; undefined for a record. */
  readonly name?: string;
  /** Returns the tagged form of an object that a record cannot hold; undefined to refuse it. */
  readonly taggedOther?: (value: unknown) => object | undefined;
}

/** Progress of one walk. */
interface Walk {
  readonly dialect: Dialect;
  /** Steps to the present value. Those beyond its depth are left over from earlier values. */
  readonly path: (string | number)[];
  /** Lower bound for the length of the text so far. */
  length: number;
  valueCount: number;
  /** Number of values and names that `JSON.stringify` would not print rightly. */
  specialCount: number;
  /** Arrays and objects of the copy that contain such a value or name, at any depth. */
  holders: Set<unknown> | undefined;
}

/** Stand-in, within a copy, for an object that `Dialect.taggedOther` has converted. */
class Other {
  constructor(readonly tagged: object) {}
}

const TAG = /^\$+(date|bigint|bytes|buffer)$/;
const DOLLAR = 0x24;
/** Number of values at which the walk gives up. A copy of shared parts takes far more memory than their text. */
const VALUES_MAX = 8 << 20;
/** Number of bytes up to which listing their keys, at about 20 ns each, is faster than `hasOnlyBytes`. */
const LISTED_BYTES_MAX = 12;

/** Reports whether a value is an object literal, of any realm. */
export function isPlain(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Reports whether a name is a tag, or a name of the application that must be escaped. */
export function isTag(name: string): boolean {
  return name.startsWith('$') && TAG.test(name);
}

/**
 * Returns a value as it would come back from its text.
 * @throws {SynodError} `invalid-argument` for a value that would not come back as it is, or is too large
 */
export function checkedCopyOf(value: unknown, dialect: Dialect): unknown {
  return copyOf(value, 0, { dialect, path: [], length: 0, valueCount: 0, specialCount: 0, holders: undefined });
}

/** Returns the result of `checkedCopyOf`, and its text. */
export function encode(value: unknown, dialect: Dialect): { readonly copy: unknown; readonly text: string } {
  const walk: Walk = { dialect, path: [], length: 0, valueCount: 0, specialCount: 0, holders: undefined };
  const copy = copyOf(value, 0, walk);
  const json = walk.specialCount === 0 ? copy : printable(copy, walk);
  // A library may have added `toJSON` to all arrays or objects.
  return { copy, text: 'toJSON' in Array.prototype ? JSON.stringify(json, ignoreToJson) : JSON.stringify(json) };
}

function ignoreToJson(this: Fields, name: string): unknown {
  return this[name];
}

function copyOf(value: unknown, depth: number, walk: Walk): unknown {
  const { dialect, path } = walk;
  walk.length += typeof value === 'string' ? value.length + 2 : 1;
  if (walk.length > dialect.lengthMax || ++walk.valueCount > VALUES_MAX) throw tooLarge(walk);
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
  if (typeof value === 'number' && Number.isFinite(value)) {
    if (Object.is(value, -0)) walk.specialCount++;
    return value;
  }
  const isArray = Array.isArray(value);
  if (!isArray && !isPlain(value)) return copyOfTagged(value, depth, walk);
  if (depth >= dialect.depthMax)
    throw refusal(dialect, String(path[0]), `contains itself, or has over ${dialect.depthMax} levels`);
  const { specialCount } = walk;
  if (isArray) {
    const items: unknown[] = [];
    for (let at = 0; at < value.length; at++) {
      path[depth] = at;
      items.push(copyOf(value[at], depth + 1, walk));
    }
    checkNoSurplus(value, depth, walk);
    if (walk.specialCount > specialCount) (walk.holders ??= new Set()).add(items);
    return items;
  }
  const fields: Fields = {};
  for (const name of Object.keys(value)) {
    const item = value[name];
    if (item === undefined) continue;
    path[depth] = name;
    walk.length += name.length + 3;
    if (name.charCodeAt(0) === DOLLAR) walk.specialCount++;
    const copy = copyOf(item, depth + 1, walk);
    // An assignment to this name would set the prototype.
    if (name !== '__proto__') fields[name] = copy;
    else Object.defineProperty(fields, name, { value: copy, enumerable: true, writable: true, configurable: true });
  }
  if (walk.specialCount > specialCount) (walk.holders ??= new Set()).add(fields);
  return fields;
}

/** Returns the name of a field that a value has besides its content, as the match of a regular expression has. No text keeps such a field. */
export function surplusFieldOf(value: Content): string | undefined {
  if (isUint8Array(value) && value.length > LISTED_BYTES_MAX && hasOnlyBytes(value)) return undefined;
  const names = Object.keys(value);
  for (let at = isDate(value) ? 0 : value.length; at < names.length; at++) {
    const item: unknown = Reflect.get(value, names[at] as string);
    if (item !== undefined && typeof item !== 'function') return names[at];
  }
  return undefined;
}

/** Listing the keys takes a string for each byte. A comparison with a bare view of the same memory sees named fields without that. */
function hasOnlyBytes(bytes: Uint8Array): boolean {
  const view = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
  return isDeepStrictEqual(bytes, view, { skipPrototype: true });
}

function checkNoSurplus(value: Content, depth: number, walk: Walk): void {
  const name = surplusFieldOf(value);
  if (name === undefined) return;
  const [kind, copy] = isDate(value)
    ? ['a Date', 'new Date(date)']
    : isUint8Array(value)
      ? ['bytes', 'Buffer.from(bytes)']
      : ['an array', '[...list]'];
  const problem = `is ${kind} with the field ${JSON.stringify(name)}, which would be lost`;
  throw refusal(walk.dialect, fieldAt(walk, depth), `${problem}: write ${copy}, and store the field beside it`);
}

/** Copies a value that JSON lacks. */
function copyOfTagged(value: unknown, depth: number, walk: Walk): unknown {
  const { dialect } = walk;
  walk.specialCount++;
  if (dialect.hasTags && isDate(value)) {
    checkNoSurplus(value, depth, walk);
    const time = value.getTime();
    if (Number.isNaN(time)) throw refusal(dialect, fieldAt(walk, depth), 'is an invalid Date');
    walk.length += '{"$date":"2030-01-01T00:00:00.000Z"'.length;
    return new Date(time);
  }
  if (dialect.hasTags && typeof value === 'bigint') {
    // Hexadecimal digits take linear time, and are fewer than decimal ones.
    count(walk, value.toString(16).length);
    return value;
  }
  if (dialect.hasTags && isUint8Array(value)) {
    count(walk, (4 * value.length) / 3);
    const bytes = new Uint8Array(value);
    // As in `hasOnlyBytes`, but with the copy that is needed anyway.
    if (!isDeepStrictEqual(value, bytes, { skipPrototype: true })) checkNoSurplus(value, depth, walk);
    return Buffer.isBuffer(value) ? Buffer.from(bytes.buffer) : bytes;
  }
  const tagged = dialect.taggedOther?.(value);
  if (tagged === undefined) throw unfit(dialect, fieldAt(walk, depth), value);
  return new Other(tagged);
}

/** Returns a copy with tags, escaped names, and the sign of -0. It shares the parts that need none of these. */
function printable(value: unknown, walk: Walk): unknown {
  if (typeof value === 'bigint') return { $bigint: String(value) };
  if (typeof value !== 'object' || value === null) return Object.is(value, -0) ? JSON.rawJSON('-0') : value;
  if (value instanceof Date) return { $date: value.toISOString() };
  if (value instanceof Other) return value.tagged;
  if (ArrayBuffer.isView(value))
    return { [Buffer.isBuffer(value) ? '$buffer' : '$bytes']: Buffer.from(value.buffer).toString('base64') };
  if (walk.holders?.has(value) !== true) return value;
  const isArray = Array.isArray(value);
  let result = value as Fields;
  let hasEscapes = false;
  for (const name of isArray ? value.keys() : Object.keys(value)) {
    if (typeof name === 'string' && name.charCodeAt(0) === DOLLAR) hasEscapes = walk.dialect.hasTags;
    const item = (value as Fields)[name];
    if (typeof item !== 'object' && typeof item !== 'bigint' && item !== 0) continue;
    const replacement = printable(item, walk);
    if (replacement === item) continue;
    if (result === value) result = (isArray ? [...(value as unknown[])] : { ...value }) as Fields;
    result[name] = replacement;
  }
  if (!hasEscapes) return result;
  return Object.fromEntries(Object.entries(result).map(([name, item]) => [isTag(name) ? `$${name}` : name, item]));
}

function count(walk: Walk, length: number): void {
  if ((walk.length += length) > walk.dialect.lengthMax) throw tooLarge(walk);
}

function fieldAt({ path }: Walk, depth: number): string {
  return path.slice(0, depth).join('.');
}

function tooLarge({ dialect: { name, lengthMax }, length }: Walk): SynodError {
  const amount = length > lengthMax ? `${lengthMax} bytes as JSON` : `${VALUES_MAX} values`;
  const problem = `has over ${amount}, which is too large`;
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
