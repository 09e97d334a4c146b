// A schema turns input into output, and only the output is stored. The record of an update mixes both: what the caller has changed is input,
// and the rest is output, which must not be transformed again. Standard Schema has no inverse, so an update learns by running the schema:
//   1. check    if the schema returns the record as it is, that is the result
//   2. recover  find the inputs that give the stored values, such as 5 for 500 cents, or a text for a Date (baseline.ts)
//   3. run      validate these inputs with the caller's changes. Rules and derived fields thus see what they saw at the insert.
//   4. restore  put back the untouched values without a known input, such as a hash or the field of a newer release (restoration.ts)
// Where a value depends on an input that is lost, the update is refused.
import { FieldError, type Fields, isPlain } from '@synod/records';
import type { Clock } from '@synod/runtime';
import type { RecordSchema } from '../../api/collections';
import { type Baseline, BaselineSearch } from './baseline';
import { type Difference, differencesOf } from './differences';
import { type Origin, originsOf } from '../../schema/origins';
import { type Assignment, idOf, isContainer, isSame, type Path, textOf, valueAt, withValues } from '../../schema/paths';
import { Restoration } from './restoration';
import { type Trial, trial } from '../../schema/validation';

export interface Update {
  readonly stored: Fields;
  /** Stored record with the caller's changes. */
  readonly given: unknown;
  /** Fields that the caller has set by name; undefined if a function has computed the record. */
  readonly assigned: readonly string[] | undefined;
  readonly clock: Clock;
}

export interface Found extends Trial {
  /** First field whose input differs from its stored value. */
  readonly recovered?: Path | undefined;
}

const UNFIT_ADVICE = 'the stored record is no valid input, so pass such fields with the update';

/**
 * Returns the record to store, or the schema's refusal.
 * @throws {FieldError} if the right value of a field cannot be known
 */
export async function search(schema: RecordSchema, update: Update): Promise<Found> {
  const { stored, given } = update;
  const startMs = update.clock.wallMs();
  const plain = await trial(schema, given);
  if (!isPlain(given) || (plain.issues === undefined && isSame(plain.value, given))) return plain;

  const origins = originsOf(given, stored);
  const isUntouched = (path: Path): boolean => origins.get(idOf(path))?.isUntouched === true;
  const before = await new BaselineSearch(schema, stored, () => true).run();
  // The stored record of a migration may fit the schema only with the caller's changes.
  const baseline =
    'inputs' in before ? moved(before, origins) : await new BaselineSearch(schema, given, isUntouched).run();
  if (!('inputs' in baseline)) return { ...baseline, advice: UNFIT_ADVICE };

  const inputs = [...baseline.inputs.values()].filter(([path]) => isUntouched(path));
  const input = withValues(given, inputs);
  const result = inputs.length === 0 ? plain : await trial(schema, input);
  if (result.issues !== undefined) return result;

  const isMissed = (path: Path): boolean => baseline.misses.has(idOf(path));
  const differences = differencesOf(given, result.value, { isUntouched, isMissed });
  checkNumbers(update, baseline, isUntouched);
  if ('inputs' in before) checkCopies(update, before, differences, isUntouched);
  const hasNewSources =
    !('inputs' in before) ||
    [...baseline.misses.values()].some(([path, output]) => output !== undefined && !isUntouched(path));
  const facts = {
    schema,
    input,
    misses: baseline.misses,
    isUntouched,
    hasNewSources,
    startMs,
    endMs: update.clock.wallMs(),
  };
  const value = withValues(result.value, await new Restoration(facts, differences).values());
  return { value, recovered: inputs.find(([, recovered]) => recovered !== undefined)?.[0] };
}

/** Returns the baseline of the stored record under the paths of the caller's record. */
function moved({ inputs, misses }: Baseline, origins: ReadonlyMap<string, Origin>): Baseline {
  const move = (values: ReadonlyMap<string, Assignment>): Map<string, Assignment> => {
    const found = new Map<string, Assignment>();
    for (const [id, { path, storedPath }] of values.size === 0 ? [] : origins) {
      const value = values.get(idOf(storedPath));
      if (value !== undefined) found.set(id, [path, value[1]]);
    }
    return found;
  };
  return { inputs: move(inputs), misses: move(misses) };
}

/** Refuses to set a converted number to its stored value. No type tells the input of such a number from its output. */
function checkNumbers({ given, assigned }: Update, { inputs }: Baseline, isUntouched: (path: Path) => boolean): void {
  for (const [path, input] of inputs.values()) {
    if (typeof input !== 'number' || typeof valueAt(given, path) !== 'number') continue;
    if (isUntouched(path) && path.length === 1 && assigned?.includes(String(path[0])) === true) throw ambiguous(path);
  }
}

/** Refuses a converted value that the caller seems to have copied, for example with an element from one array to another. */
function checkCopies(
  { stored, assigned }: Update,
  { inputs, misses }: Baseline,
  differences: readonly Difference[],
  isUntouched: (path: Path) => boolean,
): void {
  // Numbers in different fields are often equal by chance, and only a function has the stored record at hand.
  const markOf = (path: Path, value: unknown): string =>
    `${assigned && typeof value === 'number' ? nameOf(path) : ''} ${textOf(value)}`;
  const converted = [...inputs.values(), ...misses.values()].filter(([path, value]) => {
    const before = valueAt(stored, path);
    return typeof value === typeof before && !isContainer(before);
  });
  const marks = new Set(converted.map(([path]) => markOf(path, valueAt(stored, path))));
  for (const { path, given, output } of differences) {
    if (path === undefined || output === undefined || isContainer(given) || isUntouched(path)) continue;
    if (marks.has(markOf(path, given))) throw ambiguous(path);
  }
}

function nameOf(path: Path): string {
  return path.findLast((step) => typeof step === 'string') ?? '';
}

function ambiguous(path: Path): FieldError {
  const problem = 'is given a value that is stored already, and that the schema would convert again';
  return new FieldError(path.join('.'), `${problem}: leave it out, or write the whole input with put`);
}
