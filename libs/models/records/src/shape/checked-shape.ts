import { QueryError } from '../field-error';
import { isPlain } from '../record-json';
import type { JsonSchema } from './record-shape';

/** Checks a JSON Schema from a caller, and returns a copy. */
export function checkedShape(given: unknown): JsonSchema {
  if (!isPlain(given)) throw new QueryError('shape must be a JSON Schema, as an object');
  return JSON.parse(JSON.stringify(given)) as JsonSchema;
}
