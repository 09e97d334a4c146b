import type { RecordSchema } from '../api/collections';

/** Returns a schema that gives a collection the type `T`, and checks nothing when the program runs. */
export function recordType<T>(): RecordSchema<T> {
  return { '~standard': { validate: (value) => ({ value }) } };
}
