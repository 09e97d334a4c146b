import { isPlain } from '@synod/records';
import { partnersOf } from '../../schema/elements';
import { childOf, isSame, type Path, stepsOf } from '../../schema/paths';

/** Value that the schema has changed, added or removed. */
export interface Difference {
  /** Path in the caller's record; undefined for an array element that the schema has added. */
  readonly path: Path | undefined;
  /** Path in the output. */
  readonly outputPath: Path;
  readonly given: unknown;
  readonly output: unknown;
  /** Whether the two values may belong to different elements of an array. */
  readonly isGuess: boolean;
}

/**
 * Compares the caller's record with the schema's output.
 * @param about.isUntouched reports whether the caller has left a value as it was
 * @param about.isMissed reports whether the schema changes a stored value as a whole, even without an update
 */
export function differencesOf(
  record: unknown,
  validated: unknown,
  about: { isUntouched(path: Path): boolean; isMissed(path: Path): boolean },
): Difference[] {
  const differences: Difference[] = [];
  const visit = (given: unknown, output: unknown, path: Path, outputPath: Path, isGuess: boolean): void => {
    if (isSame(given, output)) return;
    if (isPlain(given) && isPlain(output)) {
      for (const name of new Set([...stepsOf(output), ...stepsOf(given)]))
        visit(childOf(given, name), childOf(output, name), [...path, name], [...outputPath, name], isGuess);
      return;
    }
    const areArrays = Array.isArray(given) && Array.isArray(output);
    if (!areArrays || about.isMissed(path)) differences.push({ path, outputPath, given, output, isGuess });
    if (!areArrays || (about.isMissed(path) && about.isUntouched(path))) return;
    const partners = partnersOf(given, output);
    const added = new Set(output.keys());
    // Among untouched elements, a wrong guess changes only the order.
    const mayMix =
      given.length !== output.length ||
      partners.some((partner, at) => partner?.isGuess === true && !about.isUntouched([...path, at]));
    for (const [at, partner] of partners.entries()) {
      if (partner === undefined) continue;
      added.delete(partner.at);
      const isUnsure = isGuess || (mayMix && partner.isGuess);
      visit(given[at], output[partner.at], [...path, at], [...outputPath, partner.at], isUnsure);
    }
    for (const at of added)
      differences.push({
        path: undefined,
        outputPath: [...outputPath, at],
        given: undefined,
        output: output[at],
        isGuess,
      });
    // An element without a partner was removed, or it became one of those that seem added.
    const [first] = added;
    for (const [at, partner] of partners.entries())
      if (partner === undefined && first !== undefined)
        visit(given[at], output[first], [...path, at], [...outputPath, first], true);
  };
  visit(record, validated, [], [], false);
  return differences;
}
