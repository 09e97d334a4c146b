// The function of an upsert or a migration returns the whole new record. These checks refuse the results that erase a stored value
// without saying so. All leave the derived fields to `derive`.
import type { Row } from '@synod/messages';
import { type Fields, isPlain, recordOf } from '@synod/records';
import { carryOverOf } from '../../schema/carry-over';
import { childOf, fieldText, isSame, type Path } from '../../schema/paths';
import type { Context } from '../context';
import { type DerivedDraft, droppingError } from './derive';
import { schemasOf } from './draft';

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
  const found: Path[] = [];
  const descend = (step: string | number, item: unknown): void => {
    if (item !== undefined && typeof item !== 'object') return;
    for (const field of undefinedFieldsIn(item, childOf(stored, step), [...path, step])) found.push(field);
  };
  if (Array.isArray(value) && Array.isArray(stored) && value.length === stored.length)
    value.forEach((element, at) => descend(at, element));
  else if (isPlain(value)) for (const name of Object.keys(value)) descend(name, value[name]);
  return found;
}

/**
 * Refuses a migration that builds an object anew, without a stored field that the schema does not know. Any other write keeps such a field,
 * but a migration may be meant to remove it.
 */
export async function checkLeavesNoDoubt(
  context: Context,
  row: Row,
  result: unknown,
  draft: DerivedDraft,
): Promise<void> {
  const schemas = schemasOf(context);
  if (schemas === undefined) return;
  const { restored } = await carryOverOf(schemas, { record: recordOf(row), row }, result);
  const [field] = restored.find(([[name]]) => !draft.derived?.includes(name as string)) ?? [];
  if (field === undefined) return;
  throw droppingError(
    context,
    field,
    `the function builds an object anew, without ${fieldText(field)}, which is stored, but not in the schema: keep such fields with ` +
      '{ ...record, … }, and remove one with ({ obsolete, ...rest }) => rest',
  );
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
