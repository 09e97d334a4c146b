import { partnersOf } from './elements';
import { childOf, idOf, isSame, type Path, stepsOf } from './paths';

/** Place in the stored record from which a value of the caller's record comes. */
interface Origin {
  readonly storedPath: Path;
  /** Whether the caller has left the value as it was. */
  readonly isUntouched: boolean;
}

/** Returns the origins of the values in the caller's record, by `idOf` their paths. */
export function originsOf(record: unknown, storedRecord: unknown): Map<string, Origin> {
  const origins = new Map<string, Origin>();
  const visit = (given: unknown, stored: unknown, path: Path, storedPath: Path): void => {
    if (stored === undefined) return;
    const isUntouched = isSame(given, stored);
    origins.set(idOf(path), { storedPath, isUntouched });
    const partners = !isUntouched && Array.isArray(given) && Array.isArray(stored) && partnersOf(given, stored);
    for (const step of stepsOf(given)) {
      const from = partners ? partners[step as number] : step;
      if (from !== undefined)
        visit(childOf(given, step), childOf(stored, from), [...path, step], [...storedPath, from]);
    }
  };
  visit(record, storedRecord, [], []);
  return origins;
}
