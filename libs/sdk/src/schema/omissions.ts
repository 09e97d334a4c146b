import { type Fields, isPlain } from '@synod/records';
import { alterationsOf, isTidying } from './alterations';
import { partnersOf } from './elements';
import { childOf, isSame, type Path } from './paths';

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
  // The schema may have sorted the array, or removed its duplicates.
  const partners = partnersOf(given, output);
  return given.flatMap((element, at) => {
    const partner = partners[at];
    if (partner !== undefined) return omissionsOf(element, output[partner], [...path, at]);
    return output.some((other) => alterationsOf(element, other).every(isTidying)) ? [] : [[...path, at]];
  });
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
