// The entries of a stored record never change their meaning, so an index reads every path as `valuesAt` does. A query can refuse an
// unclear record only if it meets that record. The checks here keep out the records that an index would hide from it.
import type { Row } from '@synod/messages';
import { compoundPathsOf, matchesAsIndexed, matchesAtAnyCost, testsOf } from './conditions/condition';
import { WorkLimit } from './conditions/record-work';
import { checkPaths, mayNameElements } from './conditions/unclear-paths';
import { type DeclaredIndex, whereOf } from './definition';
import { FieldError, naming } from './field-error';
import { type Layout, recordOf } from './layout';
import { FieldPicker } from './field-picker';
import type { Fields } from './record-json';

/** Number of comparisons for which the splitting of a field into words counts. */
const SPLIT_COMPARISONS = 8;

const workLimits = new WeakMap<readonly DeclaredIndex[], WorkLimit>();
const pickers = new WeakMap<DeclaredIndex, FieldPicker>();

/**
 * Enforces the invariant `bounded-record-work` for all indexes of a record together.
 * @param bytes size of the record as JSON
 * @throws {SynodError} `invalid-argument`
 */
export function checkIndexWork(layout: Layout, indexes: readonly DeclaredIndex[], record: Fields, bytes: number): void {
  const limit = workLimits.getOrInsertComputed(indexes, workLimitOf);
  if (bytes > limit.smallBytes) naming(layout.name, () => limit.check(record));
}

/**
 * Returns the fields of a stored record that the build of an index reads.
 * @param indexes all indexes of the collection. Their limit on work needs the whole of a large record.
 */
export function fieldsToIndex(indexes: readonly DeclaredIndex[], index: DeclaredIndex, row: Row): Fields {
  const { key, value } = row;
  const isLarge = value.length > workLimits.getOrInsertComputed(indexes, workLimitOf).smallBytes;
  // A copy also keeps the fields whose names begin with a stored path, and no list can name those.
  if (isLarge || index.stores !== undefined) return recordOf(row);
  return pickers.getOrInsertComputed(index, pickerOf).pick({ key, value, bytes: value, start: 0, end: value.length });
}

function pickerOf(index: DeclaredIndex): FieldPicker {
  return new FieldPicker([
    ...index.fields,
    ...(index.words ?? []),
    ...testsOf(whereOf(index)).map(({ field }) => field),
  ]);
}

function workLimitOf(indexes: readonly DeclaredIndex[]): WorkLimit {
  const paths = indexes.flatMap((index) => [
    ...index.fields,
    ...(index.stores ?? []),
    ...testsOf(whereOf(index)).map(({ field }) => field),
    ...(index.words ?? []).flatMap((field) => Array<string>(SPLIT_COMPARISONS).fill(field)),
  ]);
  return new WorkLimit(paths, 'fields and comparisons in indexes');
}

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
  return (listsUnclearRecords(index) && matchesAsIndexed(where, record)) || matchesAtAnyCost(where, record);
}
