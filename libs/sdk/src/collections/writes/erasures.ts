// The function of an upsert or a migration returns the whole new record. These checks refuse the two results that erase a stored value
// without saying so. Both leave the derived fields to `derive`.
import { type Fields, isPlain } from '@synod/records';
import { childOf, fieldText, isSame, type Path } from '../../schema/paths';
import type { Context } from '../context';
import { type DerivedDraft, droppingError } from './derive';

/** Refuses `undefined` in the place of a stored value. A rename gives that for a record which has the new form already. */
export function checkErasesNothing(context: Context, stored: Fields, result: unknown, draft: DerivedDraft): void {
  const erased = undefinedFieldsIn(result, stored, []).find(([name]) => !draft.derived?.includes(name as string));
  if (erased === undefined) return;
  throw droppingError(
    context,
    erased,
    `the function returns undefined for ${fieldText(erased)}, which has a value: return undefined in place of a record that ` +
      'needs no change, or leave the field out to remove it',
  );
}

function undefinedFieldsIn(value: unknown, stored: unknown, path: Path): Path[] {
  if (stored === undefined || stored === null) return [];
  if (value === undefined) return [path];
  if (Array.isArray(value) && Array.isArray(stored) && value.length === stored.length)
    return value.flatMap((element, at) => undefinedFieldsIn(element, stored[at], [...path, at]));
  if (!isPlain(value)) return [];
  return Object.keys(value).flatMap((name) => undefinedFieldsIn(value[name], childOf(stored, name), [...path, name]));
}

/** Refuses the result of an upsert that has neither the key nor all stored fields, and so is only a part of the record. */
export function checkIsWhole(context: Context, stored: Fields, result: Fields, draft: DerivedDraft): void {
  const [lost] = lostFields(stored, result, draft);
  if (lost === undefined) return;
  throw droppingError(
    context,
    [lost],
    `the result of the upsert lacks ${fieldText([lost])}, which has a value: return { ...record, … } to keep the other fields, ` +
      'or { ...key, … } to replace them',
  );
}

/** Returns the stored fields that a new record leaves out, and whose values its draft does not keep. */
export function lostFields(stored: Fields, given: Fields, draft: DerivedDraft): string[] {
  return Object.keys(stored).filter(
    (name) =>
      !Object.hasOwn(given, name) &&
      !draft.derived?.includes(name) &&
      stored[name] !== null &&
      !isSame(stored[name], childOf(draft.record, name)),
  );
}
