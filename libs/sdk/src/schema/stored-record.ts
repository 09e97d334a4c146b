import { isDate } from 'node:util/types';
import type { Fields } from '@synod/records';
import type { RecordSchema } from '../api/declarations';
import { alterationsOf } from './alterations';
import { type Path, valueAt } from './paths';
import { type Issue, issuesText, trial } from './validation';

/** Size at which a reason is cut. A schema's message may quote a whole value. */
const REASON_BYTES_MAX = 1_000;

/**
 * Returns the reason why a schema does not describe a stored record; undefined if it does. Acceptance is not enough: reads and queries see
 * the stored values, not those that the schema would coerce or fill in. A field that the schema only leaves out may be a newer release's.
 */
export async function mismatchOf(schema: RecordSchema, stored: Fields): Promise<string | undefined> {
  const result = await trial(schema, stored);
  const issues = result.issues ?? differencesOf(stored, result.value);
  if (result.issues === undefined && issues.length === 0) return undefined;
  // A slice of the text would keep all of it in memory.
  const reason = Buffer.from(issuesText(issues));
  return reason.toString('utf8', 0, REASON_BYTES_MAX) + (reason.length > REASON_BYTES_MAX ? '…' : '');
}

function differencesOf(stored: Fields, output: unknown): Issue[] {
  // With the sides swapped, the comparison finds the fields that the schema has added, and ignores those that it has left out.
  return alterationsOf(output, stored).map(({ field }) => ({
    path: field,
    message: differenceAt(field, stored, output),
  }));
}

function differenceAt(field: Path, stored: Fields, output: unknown): string {
  const value = valueAt(stored, field);
  if (value === undefined) return 'is not stored, but the schema fills it in';
  const [found, wanted] = [typeOf(value), typeOf(valueAt(output, field))];
  return found === wanted
    ? 'is stored with a value that the schema changes'
    : `is stored as ${found}, but the schema makes it ${wanted}`;
}

function typeOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value !== 'object') return typeof value === 'string' ? 'text' : `a ${typeof value}`;
  if (isDate(value)) return 'a date';
  if (ArrayBuffer.isView(value)) return 'bytes';
  return Array.isArray(value) ? 'an array' : 'an object';
}
