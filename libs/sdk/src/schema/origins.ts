// Finds the stored value from which each value of a new record comes. A field comes from the stored field of its name. For an element of an
// array, only its mark or an exactly equal value decides. Invariant `elements-are-never-guessed`: any other element counts as new.
import { type Fields, isPlain } from '@synod/records';
import { equalsOf } from './elements';
import { markedPathOf } from './marks';
import { childOf, idOf, isSame, namesOf, type Path, stepsOf, valueAt } from './paths';

/** Record that a write replaces. */
export interface Stored {
  readonly record: Fields;
  /** Object that identifies this version of the record in marks. */
  readonly row: object;
}

/** Place in the stored record from which a value of the caller's record comes. */
export interface Origin {
  readonly path: Path;
  readonly storedPath: Path;
  /** Whether the caller has left the value as it was. */
  readonly isUntouched: boolean;
}

/**
 * Returns the origins of the values in the caller's record, by `idOf` their paths.
 * @param known stored record without the fields that the schema does not know. An array that equals its version there has not changed.
 */
export function originsOf(
  record: unknown,
  { record: storedRecord, row }: Stored,
  known?: unknown,
): Map<string, Origin> {
  const origins = new Map<string, Origin>();

  const elementOrigins = (elements: unknown[], path: Path, from: Path | undefined): (Path | undefined)[] => {
    const stored = from && valueAt(storedRecord, from);
    let positions: (number | undefined)[] = [];
    if (from !== undefined && Array.isArray(stored)) {
      const isUnchanged = isSame(elements, stored) || isSame(elements, valueAt(known, from));
      positions = isUnchanged ? [...elements.keys()] : equalsOf(elements, stored);
    }
    return elements.map((element, at) => {
      const marked = markedPathOf(element, row);
      // In an array of another name, the newer release may not have the element's fields, or may mean something else by them.
      if (marked !== undefined && isSame(namesOf(marked), namesOf(path))) return marked;
      const position = positions[at];
      return from === undefined || position === undefined ? undefined : [...from, position];
    });
  };

  const visit = (given: unknown, path: Path, storedPath: Path | undefined): void => {
    const stored = storedPath && valueAt(storedRecord, storedPath);
    if (storedPath !== undefined && stored !== undefined)
      origins.set(idOf(path), { path, storedPath, isUntouched: isSame(given, stored) });
    if (Array.isArray(given)) {
      for (const [at, from] of elementOrigins(given, path, storedPath).entries()) visit(given[at], [...path, at], from);
    } else if (isPlain(given)) {
      for (const name of stepsOf(given))
        visit(childOf(given, name), [...path, name], storedPath && isPlain(stored) ? [...storedPath, name] : undefined);
    }
  };

  visit(record, [], []);
  return origins;
}
