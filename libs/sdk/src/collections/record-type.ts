import type { RecordSchema } from '../api/declarations';

/** Name in the field `vendor` of Standard Schema. Another copy of the package has the same one. */
const VENDOR = 'synod';

/**
 * Returns a schema that gives a collection the type `T`, and checks nothing when the program runs. It stores no shape. If the collection has a stored
 * shape, that shape checks the handle's writes.
 * @example
 * ```ts
 * const cities = await synod.collection('cities', { schema: recordType<{ name: string; people: number }>(), key: ['name'] });
 * console.log((await cities.put({ name: 'Oslo', people: 700_000 })).people); // 700000
 * ```
 */
export function recordType<T>(): RecordSchema<T> {
  const standard = { vendor: VENDOR, validate: (value: unknown) => ({ value }) };
  return { '~standard': standard };
}

/** Reports whether a schema can refuse or change a record. */
export function checksRecords(schema: RecordSchema | undefined): boolean {
  return schema !== undefined && (schema['~standard'] as { readonly vendor?: unknown }).vendor !== VENDOR;
}
