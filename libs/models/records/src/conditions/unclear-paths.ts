// A path is a list of names, joined by dots. `valuesAt` reads each name as a field of an object, or of every element of an array. A person
// may mean something else: a position, or a field whose own name has dots. The path alone cannot tell, because `byYear.2024` is right for
// an object. So the record decides. Invariant `one-reading`: no result depends on a path that can be read in two ways in a record.
import { FieldError } from '../field-error';
import { type Fields, isPlain, stringifyValue } from '../record-json';
import { valuesAt } from './field-values';

/** Reason why a path can be read in two ways, with the way out. The text follows the name of the field. */
export type Doubt = (typeof DOUBTS)[keyof typeof DOUBTS];

export const DOUBTS = {
  element:
    'can mean a position in an array, or its length, which a path cannot name: name the array alone, which is null if it is empty, ' +
    'or store the value in a field of its own',
  nested: 'leads through an array within an array, which a path cannot enter: store one flat array',
  dotted: 'can mean a field with a dot in its name, and also a nested field: rename the field with the dot',
} as const;

const POSITION = /^-?\d+$/;
/** Notations of other tools for the elements of an array. */
const WILDCARD = /^(\*|\$|\$\[\w*\])$/;

/** Reports whether a path can be read in two ways in some record. Most paths are one plain name, and need no check. */
export function isCompound(path: string): boolean {
  return path.includes('.') || path.endsWith(']');
}

/** Reports whether a path would name elements if it met an array. */
export function mayNameElements(path: string): boolean {
  const isElement = (step: string): boolean => POSITION.test(step) || WILDCARD.test(step) || step === 'length';
  return path.includes('[') || path.split('.').slice(1).some(isElement);
}

/** Returns the fields at the top of a record from which any reading of a path starts. */
export function topNamesOf(path: string): string[] {
  const names = [path];
  for (let dot = path.indexOf('.'); dot >= 0; dot = path.indexOf('.', dot + 1)) names.push(path.slice(0, dot));
  const array = arrayNameIn(stepAt(path, 0));
  return array === undefined ? names : [...names, array];
}

/** @throws {FieldError} if one of the paths can be read in two ways in the record */
export function checkPaths(record: Fields, paths: readonly string[]): void {
  for (const path of paths) {
    const doubt = doubtAbout(record, path);
    if (doubt !== undefined) throw new FieldError(path, doubt);
  }
}

/** Returns undefined if no other reading of a path finds anything in a record but the values of `valuesAt`. */
export function doubtAbout(record: Fields, path: string): Doubt | undefined {
  if (!isCompound(path)) return undefined;
  if (!Object.hasOwn(record, path)) return doubtInObject(record, path, 0);
  const names = Object.keys(record).filter((name) => name !== path && path.startsWith(name));
  const others = Object.fromEntries(names.map((name) => [name, record[name]]));
  if (!reaches(others, path, 0)) return undefined;
  const isCopy = stringifyValue(valuesAt(others, path)) === stringifyValue(valuesAt(record, path));
  return isCopy && doubtInObject(others, path, 0) === undefined ? undefined : DOUBTS.dotted;
}

/** Reports whether a record has a value at a path if each dot is read as a step into an object. */
export function hasNested(record: Fields, path: string): boolean {
  const first = stepAt(path, 0);
  return first !== path && Object.hasOwn(record, first) && reaches(record[first], path, first.length + 1);
}

/** @param at offset of the step that is read in `value` */
function doubtIn(value: unknown, path: string, at: number): Doubt | undefined {
  if (isPlain(value)) return doubtInObject(value, path, at);
  if (!Array.isArray(value)) return undefined;
  if (namesElement(value, stepAt(path, at))) return DOUBTS.element;
  for (const element of value) {
    if (Array.isArray(element) && reaches(element, path, at)) return DOUBTS.nested;
    const doubt = isPlain(element) ? doubtInObject(element, path, at) : undefined;
    if (doubt !== undefined) return doubt;
  }
  return undefined;
}

function doubtInObject(object: Fields, path: string, at: number): Doubt | undefined {
  const step = stepAt(path, at);
  const next = at + step.length + 1;
  const isLast = next > path.length;
  if (!isLast && Object.keys(object).some((name) => name.length > step.length && reachesBy(object, name, path, at)))
    return DOUBTS.dotted;
  if (Object.hasOwn(object, step)) return isLast ? undefined : doubtIn(object[step], path, next);
  const name = arrayNameIn(step);
  const array = name === undefined ? undefined : object[name];
  return Array.isArray(array) && array.length > 0 ? DOUBTS.element : undefined;
}

/** Reports whether any reading of the rest of a path finds something in a value. It visits each part of the value at most once. */
function reaches(value: unknown, path: string, at: number): boolean {
  if (at > path.length) return true;
  if (isPlain(value)) return Object.keys(value).some((name) => reachesBy(value, name, path, at));
  if (!Array.isArray(value)) return false;
  return namesElement(value, stepAt(path, at)) || value.some((element) => reaches(element, path, at));
}

function reachesBy(object: Fields, name: string, path: string, at: number): boolean {
  const end = at + name.length;
  return (
    path.startsWith(name, at) && (end === path.length || path[end] === '.') && reaches(object[name], path, end + 1)
  );
}

/** A position beyond the end finds nothing, so `years.2024` can only mean a field of the elements of a short array. */
function namesElement(array: readonly unknown[], step: string): boolean {
  if (array.length === 0) return false;
  if (POSITION.test(step)) return array.at(Number(step)) !== undefined;
  return (
    (step === 'length' || WILDCARD.test(step)) &&
    !array.some((element) => isPlain(element) && Object.hasOwn(element, step))
  );
}

/** Returns `lines` for the step `lines[0]`; undefined for a step without brackets. */
function arrayNameIn(step: string): string | undefined {
  const bracket = step.endsWith(']') ? step.indexOf('[') : -1;
  return bracket > 0 ? step.slice(0, bracket) : undefined;
}

function stepAt(path: string, at: number): string {
  const dot = path.indexOf('.', at);
  return path.slice(at, dot < 0 ? undefined : dot);
}
