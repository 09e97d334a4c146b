// The entries of a stored record never change their meaning, so an index reads every path as `valuesAt` does. A query can refuse an
// unclear record only if it meets that record. The checks here keep out the records that an index would hide from it.
import { compoundPathsOf, matches, matchesAsIndexed } from './conditions/condition';
import { checkPaths, mayNameElements } from './conditions/unclear-paths';
import { type DeclaredIndex, whereOf } from './definition';
import { FieldError } from './field-error';
import type { Layout } from './layout';
import type { Fields } from './record-json';

/** Reports whether a partial index may list records whose match is unclear. Even a count then reads the records. */
export function listsUnclearRecords(index: DeclaredIndex | undefined): boolean {
  return compoundPathsOf(whereOf(index)).some(mayNameElements);
}

/**
 * Refuses a record whose entries in an index depend on the reading of a path.
 * @param before stored state of the record. If it is unclear already, the write passes, so that no stored record is frozen.
 * @throws {SynodError} `invalid-argument`
 */
export function checkIndexPaths(layout: Layout, index: DeclaredIndex, record: Fields, before?: Fields): void {
  const refusal = refusalOf(index, record);
  if (refusal === undefined || (before !== undefined && refusalOf(index, before) !== undefined)) return;
  throw layout.error('invalid-argument', `${refusal.message}; or do without the index ${index.name}`, {
    ...refusal.details,
    index: index.name,
  });
}

function refusalOf(index: DeclaredIndex, record: Fields): FieldError | undefined {
  try {
    if (isListed(index, record)) checkPaths(record, index.words?.concat(index.fields) ?? index.fields);
    return undefined;
  } catch (error) {
    if (error instanceof FieldError) return error;
    throw error;
  }
}

/** @throws {FieldError} if that is unclear, and a query would not notice it */
function isListed(index: DeclaredIndex, record: Fields): boolean {
  if (index.where === undefined) return true;
  const where = whereOf(index);
  return (listsUnclearRecords(index) && matchesAsIndexed(where, record)) || matches(where, record);
}
