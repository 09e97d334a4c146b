// A schema describes the stored record: it accepts that record, and returns it unchanged. An update therefore passes three steps.
//   1. check    run the schema on the changed record. If that comes back as it is, it is the result. Most updates end here.
//   2. keep     put back what the caller has not changed: the fields of a newer release, and texts from before a rule such as `trim`
//   3. confirm  check that the schema returns its own output unchanged, and that this output has all the caller's changes
// The schema sees only the changed record, the stored one, and its own output.
import { isDate } from 'node:util/types';
import { FieldError, type Fields, isPlain } from '@synod/records';
import type { RecordSchema } from '../api/collections';
import { type Alteration, alterationsOf, isReplacement, isTidying, nullAsDateIn } from './alterations';
import type { ConversionCheck } from './conversions';
import { omissionsOf } from './omissions';
import { originsOf } from './origins';
import { type Assignment, hasCycle, idOf, isSame, leavesOf, type Path, valueAt, withValues } from './paths';
import { firstPathOf, type Trial, trial, unknownFieldsOf } from './validation';

/**
 * Result of the check of an update.
 * - `valid`: `value` is the record to store
 * - `invalid`: the schema refuses the record. `unfit` is a field in which it also refuses or replaces the stored record.
 * - `stripped`: the caller has set a field that the schema leaves out
 * - `dated`: the schema turns null into a date
 * - `undone`: the schema turns the caller's new value back into the stored one, as it does if it computes the field
 * - `converted`: the schema does not describe the stored record, because it converts or computes a field
 */
export type Verdict =
  | { readonly kind: 'valid'; readonly value: unknown }
  | { readonly kind: 'invalid'; readonly refusal: Trial; readonly unfit?: Path | undefined }
  | { readonly kind: 'stripped' | 'dated' | 'undone' | 'converted'; readonly field: Path };

/** Result of a schema for a record without the fields that a strict object has refused. */
interface LenientTrial extends Trial {
  readonly input: unknown;
}

/**
 * Checks the record of an update.
 * @param readStored returns the stored record, which most updates do not need
 * @param given stored record with the caller's changes
 * @throws {FieldError} if the record contains itself
 */
export async function checkUpdate(
  schema: RecordSchema,
  conversions: ConversionCheck,
  readStored: () => Fields,
  given: unknown,
): Promise<Verdict> {
  checkNoCycle(given);
  const first = await trial(schema, given);
  if (first.issues === undefined && (!isPlain(given) || isSame(first.value, given)))
    return { kind: 'valid', value: first.value };
  if (!isPlain(given)) return { kind: 'invalid', refusal: first };

  const stored = readStored();
  const origins = originsOf(given, stored);
  const isUntouched = (path: Path): boolean => origins.get(idOf(path))?.isUntouched === true;
  const checkStored = async (): Promise<Trial> => lenient(schema, stored, await trial(schema, stored), () => true);
  const result = await lenient(schema, given, first, isUntouched);
  if (result.issues !== undefined)
    return { kind: 'invalid', refusal: result, unfit: unfit(stored, await checkStored()) };

  let before: Trial | undefined;
  const kept: Alteration[] = [];
  const alterations = alterationsOf(given, result.value);
  for (const alteration of alterations) {
    const { path, output } = alteration;
    const origin = origins.get(idOf(path));
    const hasStoredValue = isUntouched(path) || leavesOf(alteration.given, path).some(([leaf]) => isUntouched(leaf));
    if (origin === undefined || (output !== undefined && !hasStoredValue)) continue;
    before ??= await checkStored();
    if (!leavesAlone(stored, before, origin.storedPath)) {
      if (output !== undefined && !isTidying(alteration)) return { kind: 'converted', field: alteration.field };
      kept.push(alteration);
    } else if (valueAt(result.input, path) === undefined) {
      // The schema knows this field, and a strict object refuses it only after the change, as in another variant of a union.
      return { kind: 'invalid', refusal: first };
    }
  }

  const converted = await conversions.convertedField(schema, result.value);
  if (converted !== undefined) return { kind: 'converted', field: converted };
  const dated = nullAsDateIn(given, result.value);
  if (dated !== undefined) return { kind: 'dated', field: dated };
  const stripped = omissionsOf(given, result.value).find((path) => !isUntouched(path));
  if (stripped !== undefined) return { kind: 'stripped', field: stripped };
  const undone = alterations.find((alteration) => isUndoing(alteration, stored));
  if (undone !== undefined) return { kind: 'undone', field: undone.path };
  const values = kept.map((alteration): Assignment => [alteration.path, alteration.given]);
  return { kind: 'valid', value: withValues(result.value, values) };
}

/** Returns the fields of a stored record that a schema does not know; none if it refuses the record. */
export async function unknownFieldsIn(schema: RecordSchema, stored: Fields): Promise<Path[]> {
  const { value } = await lenient(schema, stored, await trial(schema, stored), () => true);
  return omissionsOf(stored, value);
}

/** @throws {FieldError} if a record contains itself, so that it cannot be copied */
export function checkNoCycle(record: unknown): void {
  if (hasCycle(record)) throw new FieldError('', 'contains itself');
}

/** Reports whether the schema has put the stored value in the place of a new one. A text may be the stored one in another spelling. */
function isUndoing({ path, given, output }: Alteration, stored: Fields): boolean {
  const isOfOneType = isDate(given) ? isDate(output) : typeof given === typeof output && typeof given !== 'object';
  return isOfOneType && typeof given !== 'string' && isSame(output, valueAt(stored, path));
}

/**
 * Repeats a run without the stored fields that a strict object does not know. Some libraries report only one such field at a time.
 * @param first result of the schema for the whole record
 */
async function lenient(
  schema: RecordSchema,
  record: unknown,
  first: Trial,
  isStored: (path: Path) => boolean,
): Promise<LenientTrial> {
  let [input, result] = [record, first];
  for (;;) {
    const unknown = [...(result.issues ?? [])].flatMap(unknownFieldsOf).filter(isStored);
    const removals = unknown.map((path): Assignment => [path, undefined]);
    const rest = removals.length === 0 ? input : withValues(input, removals);
    if (isSame(rest, input)) return { ...result, input };
    input = rest;
    result = await trial(schema, input);
  }
}

/** Reports whether the schema accepts a stored value as it is. If an update then alters the value, the caller's change is the reason. */
function leavesAlone(stored: Fields, { value, issues }: Trial, path: Path): boolean {
  return issues === undefined && alterationsOf(valueAt(stored, path), valueAt(value, path)).length === 0;
}

/** Returns a field in which the schema refuses or replaces the stored record. */
function unfit(stored: Fields, { value, issues }: Trial): Path | undefined {
  return issues === undefined ? alterationsOf(stored, value).find(isReplacement)?.field : firstPathOf(issues);
}
