import { type Fields, isPlain } from '@synod/records';
import { alterationsOf, isReplacement, isTidying } from './alterations';
import { equalsOf } from './elements';
import { childOf, groupsOf, idOf, isSame, namesOf, objectsOf, type Path, stepsOf, valueAt } from './paths';

/** Returns the fields and the array elements of a schema's input that its output lacks. */
export function omissionsOf(given: unknown, output: unknown, path: Path = []): Path[] {
  if (typeof given !== 'object' || given === null) return [];
  if (Array.isArray(given)) return Array.isArray(output) ? omissionsInArray(given, output, path) : [];
  if (!isPlain(output)) return [];
  // A schema also takes an instance of a class.
  return Object.entries(given as Fields).flatMap(([name, value]) => {
    if (value === undefined) return [];
    const kept = childOf(output, name);
    return kept === undefined ? [[...path, name]] : omissionsOf(value, kept, [...path, name]);
  });
}

function omissionsInArray(given: readonly unknown[], output: readonly unknown[], path: Path): Path[] {
  const staysAt = (element: unknown, at: number): boolean =>
    at < output.length && omissionsOf(element, output[at]).length === 0;
  if (given.every(staysAt)) return [];
  const isInOrder = given.length === output.length && !alterationsOf(given, output).some(isReplacement);
  if (isInOrder) return given.flatMap((element, at) => omissionsOf(element, output[at], [...path, at]));

  // The schema may have sorted the array, or removed its duplicates. An element that it has changed too has no known counterpart.
  const equals = equalsOf(given, output);
  const changed = [...given.keys()].filter((at) => equals[at] === undefined);
  if (output.length < given.length) {
    const isKept = (at: number): boolean => output.some((other) => alterationsOf(given[at], other).every(isTidying));
    return changed.filter((at) => !isKept(at)).map((at) => [...path, at]);
  }
  // So a field counts as omitted if the output has fewer fields of its name.
  const nameOf = (field: Path): string => idOf(namesOf(field));
  const [before, after] = [groupsOf(fieldsOf(given), nameOf), groupsOf(fieldsOf(output), nameOf)];
  const isOmitted = (field: Path): boolean =>
    (after.get(nameOf(field))?.length ?? 0) < (before.get(nameOf(field))?.length ?? 0);
  const outermost = (value: unknown, field: Path): Path[] =>
    typeof field.at(-1) === 'string' && isOmitted(field)
      ? [[...path, ...field]]
      : stepsOf(value).flatMap((step) => outermost(childOf(value, step), [...field, step]));
  return changed.flatMap((at) => outermost(given[at], [at]));
}

function fieldsOf(value: unknown): Path[] {
  return objectsOf(value).flatMap((path) => stepsOf(valueAt(value, path)).map((name) => [...path, name]));
}

/** Reports whether a derived value is the given one, at most tidied or sorted. */
export function keepsValue(given: unknown, derived: unknown): boolean {
  if (!Array.isArray(given) || !Array.isArray(derived))
    return isSame(given, derived) || isTidying({ given, output: derived });
  const unmatched: unknown[] = [...(derived as unknown[])];
  for (const element of given) {
    const at = unmatched.findIndex((other) => keepsValue(element, other));
    if (at < 0) return false;
    unmatched.splice(at, 1);
  }
  return unmatched.length === 0;
}
