import { isDate } from 'node:util/types';
import { isPlain } from '@synod/records';
import { childOf, isSame, type Path, stepsOf } from './paths';

/** Value that a schema has changed or left out. */
export interface Alteration {
  readonly path: Path;
  readonly given: unknown;
  /** Undefined if the schema has left the field out. */
  readonly output: unknown;
  /** Field to name in a message. It lies below `path` if a whole array counts as altered. */
  readonly field: Path;
}

/** Compares a schema's input with its output. A field that the schema has added, such as a default, is no alteration. */
export function alterationsOf(given: unknown, output: unknown, path: Path = []): Alteration[] {
  if (isSame(given, output)) return [];
  const areObjects = isPlain(given) && isPlain(output);
  const areArrays = Array.isArray(given) && Array.isArray(output) && given.length === output.length;
  if (!areObjects && !areArrays) return [{ path, given, output, field: path }];
  const inner = stepsOf(given).flatMap((step) =>
    alterationsOf(childOf(given, step), childOf(output, step), [...path, step]),
  );
  // The schema may have sorted the array. Its elements then cannot be compared by position.
  const replaced = areArrays ? inner.find(isReplacement) : undefined;
  return replaced === undefined ? inner : [{ path, given, output, field: replaced.field }];
}

/** Reports whether the schema has only trimmed a text, put it in lower case, or coerced a date. */
export function isTidying({ given, output }: Pick<Alteration, 'given' | 'output'>): boolean {
  if (isDate(output))
    return (typeof given === 'string' || typeof given === 'number') && isSame(new Date(given), output);
  if (typeof given !== 'string') return false;
  return [given.trim(), given.toLowerCase(), given.trim().toLowerCase()].some((text) => text === output);
}

/** Returns a field in which the schema has made a date of null, as `z.coerce.date()` does. */
export function nullAsDateIn(given: unknown, output: unknown): Path | undefined {
  if (given === null) return isDate(output) && output.getTime() === 0 ? [] : undefined;
  for (const step of stepsOf(given)) {
    const inner = nullAsDateIn(childOf(given, step), childOf(output, step));
    if (inner !== undefined) return [step, ...inner];
  }
  return undefined;
}

/** Reports whether the schema has put another value in the place of the given one. */
export function isReplacement(alteration: Alteration): boolean {
  return alteration.output !== undefined && !isTidying(alteration);
}
