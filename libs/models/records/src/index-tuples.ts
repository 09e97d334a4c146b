// The values under which an index lists a record. Fields of one array of objects give every combination of their values, because a
// condition without `some` may find each value in another element.
import { valuesAt } from './conditions/field-values';
import { foldElement } from './conditions/letter-case';
import { checkPaths } from './conditions/unclear-paths';
import type { Index } from './definition';
import { FieldError } from './field-error';
import { flatMapped } from './flat-mapped';
import { type Fields, isPlain } from './record-json';
import { encodeElement, type Packed } from './tuple';

/** Maximum number of entries of one record in an index without words. */
export const ELEMENTS_MAX = 1_000;

/**
 * Returns the encoded fields of each entry, sorted and without duplicates.
 * @throws {FieldError} if the index cannot hold the record
 */
export function tuplesOf(index: Index, record: Fields): Packed[][] {
  const { name, fields, ignoreCase: folded = [] } = index;
  const encode = (value: unknown, field: string): Packed =>
    folded.includes(field) ? foldElement(encodeElement(value, field)) : encodeElement(value, field);
  const values = fields.map((field) => valueOrArrayAt(record, field));
  const first = values.findIndex(Array.isArray);
  if (first < 0) return [fields.map((field, at) => encode(values[at], field))];
  if (index.words !== undefined)
    throw new FieldError(fields[first] as string, `is an array, which the index ${name} allows only among its words`);
  if (values.some((value) => Array.isArray(value) && value !== values[first]))
    throw new FieldError(fields[first] as string, `is one of several arrays in the index ${name}, which allows one`);
  let tuples: Packed[][] = [[]];
  for (const field of fields) {
    const all = valuesAt(record, field);
    if (all.length > ELEMENTS_MAX)
      throw new FieldError(field, `has ${all.length} elements: the index ${name} allows ${ELEMENTS_MAX}`);
    const elements = [...new Set(all.map((value) => encode(value, field)))].sort();
    if (index.unique && tuples.length > 1 && elements.length > 1)
      throw new FieldError(field, `is a second field of one array in the unique index ${name}: join both in one field`);
    if (tuples.length * elements.length > ELEMENTS_MAX)
      throw new FieldError(
        field,
        `gives ${tuples.length * elements.length} combinations of values: the index ${name} allows ${ELEMENTS_MAX}`,
      );
    tuples = flatMapped(tuples, (tuple) => elements.map((element) => [...tuple, element]));
  }
  return tuples;
}

/** Returns the value at a path, or the first array on the way. */
function valueOrArrayAt(record: Fields, path: string): unknown {
  if (Object.hasOwn(record, path)) return record[path];
  let value: unknown = record;
  for (const step of path.split('.')) {
    if (Array.isArray(value)) {
      checkPaths(record, [path]);
      return value;
    }
    value = isPlain(value) && Object.hasOwn(value, step) ? value[step] : undefined;
  }
  return value;
}
