import { isPromise } from 'node:util/types';
import type { Row } from '@synod/messages';
import { type Amounts, describe, type Fields, isPlain, naming, recordOf } from '@synod/records';
import type { SynodError } from '@synod/runtime';
import { childOf, fieldText, type Path, valueAt, withValues } from '../../schema/paths';
import { checkNoCycle } from '../../schema/update';
import type { Context, Derive } from '../context';

/** Record with its derived fields, before the schema has run. */
export interface Derivation {
  readonly record: Fields;
  /** Names of the fields to which `derive` has given a value. */
  readonly names: readonly string[];
}

/** Remedy for a schema that does not describe the stored record. */
export const CONVERSION_ADVICE =
  'convert input before the call, and compute fields in derive; see "Schemas and derived fields" in docs/develop/collections.md';

/**
 * Runs `derive` on copies, so that it can change neither the caller's record nor the stored one. Passes on the errors of `derive`.
 * @param row row that the record replaces
 */
export function derivationOf(context: Context, derive: Derive, given: unknown, row: Row | undefined): Derivation {
  const fields = derive(copyOfRecord(context, given), row && recordOf(row));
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
  return { record, names: Object.keys(fields).filter((name) => fields[name] !== undefined) };
}

/** Checks that the argument of a write is a record, and returns a deep copy. */
export function copyOfRecord({ layout }: Context, given: unknown): Fields {
  if (!isPlain(given)) throw layout.error('invalid-argument', `the record is ${describe(given)}: pass a plain object`);
  naming(layout.name, () => checkNoCycle(given));
  return withValues(given) as Fields;
}

/** @throws {SynodError} `invalid-argument` if the schema has left a derived field out of the record */
export function checkKeepsDerived({ layout }: Context, { names }: Derivation, record: Fields): void {
  const lost = names.find((name) => childOf(record, name) === undefined);
  if (lost !== undefined)
    throw layout.error('invalid-argument', `derive returns ${fieldText([lost])}: add it to the schema`);
}

/** @throws {SynodError} `invalid-argument` if the record lacks a field of an increment, so that the amount would be lost */
export function checkKeepsSums({ layout }: Context, amounts: Amounts, record: Fields): void {
  const isLost = (field: string): boolean =>
    (childOf(record, field) ?? valueAt(record, field.split('.'))) === undefined;
  const lost = Object.keys(amounts).find(isLost);
  if (lost !== undefined)
    throw layout.error('invalid-argument', `the schema or derive removes ${fieldText([lost])} of the increment`);
}

/** Returns the error for a schema that converts a field. Only a handle without `derive` may search for the input of such a schema. */
export function conversionError({ layout }: Context, field: Path): SynodError {
  const problem = `the schema changes or refuses ${fieldText(field)} as it is stored, which a collection with derive does not allow`;
  return layout.error('invalid-argument', `${problem}: ${CONVERSION_ADVICE}`);
}
