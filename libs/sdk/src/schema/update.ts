// A schema describes the stored record: it accepts that record, and returns it unchanged. An update therefore passes four steps.
//   1. carry    add the stored fields that the schema does not know, and that the caller has not passed along (carry-over.ts)
//   2. check    run the schema on the changed record. If that comes back as it is, it is the result. Most updates end here.
//   3. keep     put back what the caller has not changed: the fields of a newer release, and texts from before a rule such as `trim`
//   4. confirm  check that the schema returns its own output unchanged, and that this output has all the caller's changes
// The schema sees no values but those of the changed record, of the stored one, and of its own output.
import { isDate } from 'node:util/types';
import { FieldError, type Fields, isPlain } from '@synod/records';
import type { RecordSchema } from '../api/declarations';
import { type Alteration, alterationsOf, isReplacement, isTidying, nullAsDateIn } from './alterations';
import { carryOverOf } from './carry-over';
import type { ConversionCheck } from './conversions';
import { omissionsOf } from './omissions';
import { originsOf, type Stored } from './origins';
import { type Assignment, hasCycle, idOf, isSame, leavesOf, type Path, valueAt, withValues } from './paths';
import type { Schemas } from './unknown-fields';
import { firstPathOf, lenientTrial, type Trial, trial, unknownFieldsOf } from './validation';

/**
 * Result of the check of an update.
 * - `valid`: `value` is the record to store
 * - `invalid`: the schema refuses the record. `unfit` is a field in which it also refuses or replaces the stored record.
 * - `stripped`: the caller has set a field that the schema leaves out
 * - `dated`: the schema turns null into a date
 * - `undone`: the schema turns the caller's new value back into the stored one, as it does if it computes the field
 * - `converted`: the schema does not describe the stored record, because it converts or computes a field
 * - `unplaced`: the caller has replaced an object with a field that the schema does not know, and the new place of that field is unclear
 */
export type Verdict =
  | { readonly kind: 'valid'; readonly value: unknown }
  | { readonly kind: 'invalid'; readonly refusal: Trial; readonly unfit?: Path | undefined }
  | { readonly kind: 'stripped' | 'dated' | 'undone' | 'converted' | 'unplaced'; readonly field: Path };

/**
 * Checks the record of an update.
 * @param given stored record with the caller's changes
 * @throws {FieldError} if the record contains itself
 */
export async function checkUpdate(
  schemas: Schemas,
  conversions: ConversionCheck,
  stored: Stored,
  given: unknown,
): Promise<Verdict> {
  checkNoCycle(given);
  const { restored, unplaced } = await carryOverOf(schemas, stored, given);
  const whole = restored.length === 0 ? given : withValues(given, restored);
  const verdict = await checkWhole(schemas.schema, conversions, stored, whole);
  return unplaced === undefined || isMistake(verdict) ? verdict : { kind: 'unplaced', field: unplaced };
}

/** Reports whether the schema refuses a record for more than its unknown fields. */
function isMistake(verdict: Verdict): boolean {
  if (verdict.kind !== 'invalid') return false;
  return [...(verdict.refusal.issues ?? [])].some((issue) => unknownFieldsOf(issue).length === 0);
}

async function checkWhole(
  schema: RecordSchema,
  conversions: ConversionCheck,
  { record: stored, row }: Stored,
  given: unknown,
): Promise<Verdict> {
  const first = await trial(schema, given);
  if (first.issues === undefined && (!isPlain(given) || isSame(first.value, given)))
    return { kind: 'valid', value: first.value };
  if (!isPlain(given)) return { kind: 'invalid', refusal: first };

  const origins = originsOf(given, { record: stored, row });
  const isUntouched = (path: Path): boolean => origins.get(idOf(path))?.isUntouched === true;
  const checkStored = (): Promise<Trial> => lenientTrial(schema, stored);
  const result = await lenientTrial(schema, given, first, isUntouched);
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

/** @throws {FieldError} if a record contains itself, so that it cannot be copied */
export function checkNoCycle(record: unknown): void {
  if (hasCycle(record)) throw new FieldError('', 'contains itself');
}

/** Reports whether the schema has put the stored value in the place of a new one. A text may be the stored one in another spelling. */
function isUndoing({ path, given, output }: Alteration, stored: Fields): boolean {
  const isOfOneType = isDate(given) ? isDate(output) : typeof given === typeof output && typeof given !== 'object';
  return isOfOneType && typeof given !== 'string' && isSame(output, valueAt(stored, path));
}

/** Reports whether the schema accepts a stored value as it is. If an update then alters the value, the caller's change is the reason. */
function leavesAlone(stored: Fields, { value, issues }: Trial, path: Path): boolean {
  return issues === undefined && alterationsOf(valueAt(stored, path), valueAt(value, path)).length === 0;
}

/** Returns a field in which the schema refuses or replaces the stored record. */
function unfit(stored: Fields, { value, issues }: Trial): Path | undefined {
  return issues === undefined ? alterationsOf(stored, value).find(isReplacement)?.field : firstPathOf(issues);
}
