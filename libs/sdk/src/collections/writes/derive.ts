import { isPromise } from 'node:util/types';
import type { Row } from '@synod/messages';
import { type Amounts, describe, type Draft, type Fields, isPlain, naming, recordOf } from '@synod/records';
import type { SynodError } from '@synod/runtime';
import { passMarks } from '../../schema/marks';
import { keepsValue } from '../../schema/omissions';
import { type Assignment, childOf, fieldText, isSame, type Path, valueAt, withValues } from '../../schema/paths';
import { checkNoCycle } from '../../schema/update';
import type { Context, Derive } from '../context';
import { noteOriginal, originalOf, passOriginal } from './originals';

/** Record with its derived fields, before the schema has run. */
interface Derivation {
  readonly record: Fields;
  /** Result of `derive`. */
  readonly fields: Fields;
}

export interface DerivedDraft extends Draft {
  /** Names of the fields that `derive` has returned. */
  readonly derived?: readonly string[];
}

/**
 * Runs `derive`, and then the schema. If the schema fills in a default or tidies a value, both run once more on its output. Invariant
 * `derived-fields-follow-the-stored-record`: otherwise a unique field could be derived from a text that is not the stored one.
 * @param row row that the record replaces
 * @param check runs the schema on a record, and encodes the result
 */
export async function derivedDraft(
  context: Context,
  derive: Derive,
  { given, row }: { readonly given: unknown; readonly row: Row | undefined },
  check: (record: Fields) => Promise<Draft>,
): Promise<DerivedDraft> {
  let derivation = firstDerivationOf(context, derive, given, row);
  let draft = await check(derivation.record);
  const tidied = withoutDerived(draft.record, derivation, given as Fields);
  if (context.schema !== undefined && !isSame(tidied, given)) {
    passMarks(given, tidied);
    derivation = derivationOf(context, derive, tidied, row && recordOf(row));
    draft = await check(derivation.record);
  }
  const replaces = (name: string, original: Fields): boolean => {
    const value = childOf(original, name);
    const { record } = derivationOf(context, derive, tidied, withValues(original) as Fields);
    return !isSame(value, childOf(record, name));
  };
  checkKeepsGiven(context, derivation, { given: given as Fields, row }, replaces);
  noteOriginal(context, draft.record, draft.json);
  return { ...draft, derived: Object.keys(derivation.fields) };
}

/** Runs `derive` on the unchecked record, and explains the error that a missing field causes there. */
function firstDerivationOf(context: Context, derive: Derive, given: unknown, row: Row | undefined): Derivation {
  try {
    return derivationOf(context, derive, given, row && recordOf(row));
  } catch (error) {
    if (context.schema === undefined || !(error instanceof TypeError)) throw error;
    throw context.layout.error(
      'invalid-argument',
      `derive has failed: ${error.message}; it runs before the schema checks the record and fills in defaults, so allow for a ` +
        'missing field, as in record.lines ?? []',
      { cause: error },
    );
  }
}

/** Returns a record whose derived fields are again as the caller has given them. */
function withoutDerived(record: Fields, { fields }: Derivation, given: Fields): Fields {
  return withValues(
    record,
    Object.keys(fields).map((name): Assignment => [[name], childOf(given, name)]),
  ) as Fields;
}

/**
 * Runs `derive` on copies, so that it can change neither the caller's record nor the stored one. Passes on the errors of `derive`.
 * @param before copy of the record that the write replaces
 */
function derivationOf(context: Context, derive: Derive, given: unknown, before: Fields | undefined): Derivation {
  const fields = derive(copyOfRecord(context, given), before);
  if (isPromise(fields)) {
    // Nobody awaits this promise, so its rejection would end the process.
    fields.catch(() => undefined);
    throw context.layout.error(
      'invalid-argument',
      'derive has returned a promise: do asynchronous work before the call',
    );
  }
  if (!isPlain(fields))
    throw context.layout.error(
      'invalid-argument',
      `the result of derive is ${describe(fields)}: return an object with the derived fields, or {} for none`,
    );
  const record = { ...(given as Fields), ...fields };
  for (const name of Object.keys(fields)) if (fields[name] === undefined) Reflect.deleteProperty(record, name);
  naming(context.layout.name, () => checkNoCycle(fields));
  return { record, fields };
}

/** Checks that the argument of a write is a record, and returns a deep copy. */
export function copyOfRecord({ layout, derive }: Context, given: unknown): Fields {
  if (!isPlain(given)) throw layout.error('invalid-argument', `the record is ${describe(given)}: pass a plain object`);
  naming(layout.name, () => checkNoCycle(given));
  const copy = withValues(given) as Fields;
  if (derive !== undefined) passOriginal(given, copy);
  return copy;
}

/**
 * Refuses a new value for a derived field, unless `derive` returns it. The stored value is not new, so a record that was read can be written.
 * Neither is the value of a copy's original, if a write of that original would replace it too. So a copy loses `updatedAt`, but never `createdAt`.
 * @param row row that the record replaces
 * @param replaces reports whether `derive` replaces a field when the record is written over its original
 */
function checkKeepsGiven(
  context: Context,
  { fields }: Derivation,
  { given, row }: { readonly given: Fields; readonly row: Row | undefined },
  replaces: (name: string, original: Fields) => boolean,
): void {
  let stored: Fields | undefined;
  for (const name of Object.keys(fields)) {
    const value = childOf(given, name);
    if (value === undefined || keepsValue(value, fields[name])) continue;
    stored ??= row && recordOf(row);
    if (isSame(value, childOf(stored, name))) continue;
    const original = originalOf(context, given, name);
    if (original !== undefined && isSame(value, childOf(original, name)) && replaces(name, original)) continue;
    const advice = 'leave the field out, or let derive return the given value';
    throw droppingError(context, [name], `derive would discard the new value of ${fieldText([name])}: ${advice}`);
  }
}

/** Returns the refusal of a write that would lose the caller's value for a field. */
export function droppingError({ layout }: Context, field: Path, message: string): SynodError {
  return layout.error('invalid-argument', message, { reason: 'value-dropped', field: field.join('.') });
}

/**
 * @param summed record with the amounts added, before `derive` and the schema have run
 * @throws {SynodError} `invalid-argument` if the record lacks a sum, so that an amount would be lost
 */
export function checkKeepsSums({ layout }: Context, amounts: Amounts, summed: Fields, record: Fields): void {
  const sumIn = (fields: Fields, field: string): unknown => childOf(fields, field) ?? valueAt(fields, field.split('.'));
  const lost = Object.keys(amounts).find((field) => sumIn(record, field) !== sumIn(summed, field));
  if (lost !== undefined)
    throw layout.error('invalid-argument', `the schema or derive replaces ${fieldText([lost])} of the increment`);
}
