import { isDeepStrictEqual } from 'node:util';
import { isDate } from 'node:util/types';
import { DEPTH_MAX, FieldError, type Fields, isPlain, STORED_LENGTH_MAX } from '@synod/records';

/** Names and array positions that lead to a value in a record. */
export type Path = readonly (string | number)[];

/** Value for one path; undefined removes the field. */
export type Assignment = readonly [Path, unknown];

export function idOf(path: Path): string {
  return JSON.stringify(path);
}

/** Returns a path without the positions in arrays. */
export function namesOf(path: Path): string[] {
  return path.filter((step) => typeof step === 'string');
}

/** Names a field in a message, without the positions in arrays. */
export function fieldText(path: Path): string {
  const names = namesOf(path);
  return names.length === 0 ? 'the record' : `the field ${JSON.stringify(names.join('.'))}`;
}

function isContainer(value: unknown): value is Fields {
  return Array.isArray(value) || isPlain(value);
}

export function childOf(value: unknown, step: string | number): unknown {
  return isContainer(value) && Object.hasOwn(value, step) ? value[step] : undefined;
}

export function valueAt(root: unknown, path: Path): unknown {
  return path.reduce(childOf, root);
}

/** Returns the positions of an array, or the names of an object's fields. A field that is undefined counts as missing. */
export function stepsOf(value: unknown): (string | number)[] {
  if (Array.isArray(value)) return [...value.keys()];
  return isPlain(value) ? Object.keys(value).filter((name) => value[name] !== undefined) : [];
}

/** Returns the values that are neither arrays nor objects. */
export function leavesOf(value: unknown, path: Path = []): Assignment[] {
  if (!isContainer(value)) return [[path, value]];
  return stepsOf(value).flatMap((step) => leavesOf(value[step], [...path, step]));
}

/** Returns the paths of all objects in a value, including the value itself. */
export function objectsOf(value: unknown, path: Path = []): Path[] {
  const inner = stepsOf(value).flatMap((step) => objectsOf(childOf(value, step), [...path, step]));
  return isPlain(value) ? [path, ...inner] : inner;
}

/**
 * Reports whether a record contains itself. It runs before anything copies the record, or shows it to a schema.
 * @throws {FieldError} if the record has too many levels or values to be stored. An object counts at each place that refers to it.
 */
export function hasCycle(record: unknown): boolean {
  const parents: unknown[] = [];
  let count = 0;
  const leadsBack = (value: unknown): boolean => {
    if (++count > STORED_LENGTH_MAX)
      throw new FieldError('', `has over ${STORED_LENGTH_MAX} values, which is too large`, 'value-too-large');
    if (!isContainer(value)) return false;
    if (parents.includes(value)) return true;
    if (parents.push(value) > DEPTH_MAX) throw new FieldError('', `has over ${DEPTH_MAX} levels`);
    const found = Object.values(value).some(leadsBack);
    parents.pop();
    return found;
  };
  return leadsBack(record);
}

/** Reports whether two values would be stored alike, apart from the order of fields. */
export function isSame(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.findIndex((element, at) => !isSame(element, b[at])) < 0;
  if (isPlain(a) && isPlain(b)) return haveSameFields(a, b);
  return isDate(a) && isDate(b) ? a.getTime() === b.getTime() : isDeepStrictEqual(a, b);
}

/** A field that is undefined counts as missing. Each write with a schema comes here, so this builds no lists. */
function haveSameFields(a: Fields, b: Fields): boolean {
  for (const name in a) if (!isSame(a[name], Object.hasOwn(b, name) ? b[name] : undefined)) return false;
  for (const name in b) if (b[name] !== undefined && !Object.hasOwn(a, name)) return false;
  return true;
}

/** Returns a deep copy with some values replaced. Skips a path whose parent is missing. */
export function withValues(root: unknown, assignments: Iterable<Assignment> = []): unknown {
  const copy = copyOf(root);
  for (const [path, value] of assignments) {
    const [parent, step] = [valueAt(copy, path.slice(0, -1)), path.at(-1)];
    if (!isContainer(parent) || step === undefined) continue;
    // A plain assignment would treat the name `__proto__` specially.
    const field = { value: copyOf(value), enumerable: true, writable: true, configurable: true };
    if (value === undefined) Reflect.deleteProperty(parent, step);
    else Object.defineProperty(parent, step, field);
  }
  return copy;
}

function copyOf(value: unknown): unknown {
  if (typeof value !== 'object') return value;
  if (Array.isArray(value)) return value.map(copyOf);
  if (!isPlain(value)) return isDate(value) ? new Date(value) : value;
  const copy = { ...value };
  for (const name of Object.keys(copy)) copy[name] = copyOf(copy[name]);
  return copy;
}

/** Returns the items by their names, each group in its original order. */
export function groupsOf<T>(items: Iterable<T>, nameOf: (item: T) => string): Map<string, T[]> {
  const groups = new Map<string, T[]>();
  for (const item of items) {
    const name = nameOf(item);
    if (groups.get(name)?.push(item) === undefined) groups.set(name, [item]);
  }
  return groups;
}

/** Returns a text that differs for different leaves. */
export function textOf(leaf: unknown): string {
  return `${typeof leaf} ${isDate(leaf) ? leaf.getTime() : String(leaf)}`;
}
