// The function of an update may sort elements, and change them in copies such as `{ ...line, quantity: 2 }`. Their values then no longer say
// which is which. So the objects of its argument get a mark: a symbol, which a spread copies, and which is never stored.
// An object with a mark has begun with all fields of the stored one. If it lacks one of them, the function has removed that field on purpose.
import { type Fields, isPlain, STORED_MARK } from '@synod/records';
import { childOf, type Path, stepsOf } from './paths';

type Marked = Fields & { [STORED_MARK]?: object };

/** Meaning of each mark. The mark itself is empty, so that a printed record stays short. */
const places = new WeakMap<object, { readonly row: object; readonly path: Path }>();

/** Marks some objects of a row's record. */
export function mark(record: Fields, row: object, needsMark: (path: Path) => boolean): void {
  const visit = (value: unknown, path: Path): void => {
    if (isPlain(value) && needsMark(path)) {
      const token = {};
      places.set(token, { row, path });
      (value as Marked)[STORED_MARK] = token;
    }
    for (const step of stepsOf(value)) visit(childOf(value, step), [...path, step]);
  };
  visit(record, []);
}

/** Returns the path of the object in a row that a value is, or is a copy of. */
export function markedPathOf(value: unknown, row: object): Path | undefined {
  const token = isPlain(value) ? (value as Marked)[STORED_MARK] : undefined;
  const place = token && places.get(token);
  return place?.row === row ? place.path : undefined;
}

/** Gives the objects of a record the marks that another has at the same paths. */
export function passMarks(source: unknown, target: unknown): void {
  const token = isPlain(source) ? (source as Marked)[STORED_MARK] : undefined;
  if (token !== undefined && isPlain(target)) (target as Marked)[STORED_MARK] = token;
  for (const step of stepsOf(target)) passMarks(childOf(source, step), childOf(target, step));
}

/** Removes all marks from a record, because a strict schema would refuse them. Reports whether it had any. */
export function unmark(value: unknown): boolean {
  if (!isPlain(value) && !Array.isArray(value)) return false;
  let hadMark = STORED_MARK in value;
  if (hadMark) Reflect.deleteProperty(value, STORED_MARK);
  for (const child of Object.values(value)) if (unmark(child)) hadMark = true;
  return hadMark;
}
