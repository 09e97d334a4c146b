// An export has one record on each line. A record with a deadline has the further field `$expiresAt`; a field of the application with such
// a name gets one more dollar sign.
import { isDate } from 'node:util/types';
import { type Definition, type Fields, type Layout, parseRecord, type Place, stringifyRecord } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { parseLines } from '../keys/key-file';

export interface RecordLine {
  readonly record: Fields;
  readonly expiresAt: Date | undefined;
}

const RESERVED = /^\$+expiresAt$/;
/** Number of keys that the search for repeated keys remembers. */
const KEYS_MAX = 5_000_000;

export function formatRecordLine({ record, expiresAt }: RecordLine): string {
  return `${stringifyRecord({ ...renamed(record, (name) => `$${name}`), $expiresAt: expiresAt })}\n`;
}

/**
 * Yields the records of a JSON Lines file.
 * @throws {SynodError} `invalid-argument` with the number of a line that is no record, does not fit the definition, or repeats a key
 */
export function readRecordFile(
  chunks: AsyncIterable<Buffer>,
  layout: Layout,
  { key, indexes }: Definition,
): AsyncGenerator<RecordLine & { readonly bytes: number }> {
  const seen = new Set<Place>();
  return parseLines(chunks, (text) => {
    if (text.startsWith('[') || text === '{')
      throw invalid("write one JSON object on each line; jq -c '.[]' converts an array");
    const { $expiresAt: expiresAt, ...fields } = parseRecord(text);
    if (expiresAt !== undefined && !isDate(expiresAt))
      throw invalid('write $expiresAt as in {"$date":"2030-01-31T12:00:00Z"}');
    const record = renamed(fields, (name) => name.slice(1));
    const place = layout.recordPlace(key, record);
    if (seen.has(place)) throw invalid(`an earlier line has the same key ${layout.keyText(key, place)}`);
    if (seen.size < KEYS_MAX) seen.add(place);
    for (const index of indexes) layout.entriesOf(index, place, record);
    return { record, expiresAt, bytes: layout.recordValue(stringifyRecord(record), []).length };
  });
}

function renamed(record: Fields, rename: (name: string) => string): Fields {
  return Object.fromEntries(
    Object.entries(record).map(([name, value]) => [RESERVED.test(name) ? rename(name) : name, value]),
  );
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
