// A job reads a collection as the rows of the store that have the prefix of its records.
import { collectionOf, definitionKeyOf } from '@synod/messages';
import { matches } from './conditions/condition';
import { parseCondition } from './conditions/condition-json';
import { jsonOf, Layout, RECORDS } from './layout';
import { type Fields, stringifyRecord, stringifyValue } from './record-json';
import { decodeTuple, encodeElement, packed } from './tuple';

export function recordsPrefix(collection: string): string {
  return new Layout(collection).keyAt(RECORDS).toString();
}

/** Returns a record's JSON, and the values of its key as a JSON array; undefined if the row is no record. */
export function readableRecord(
  key: Buffer,
  value: Buffer,
): { readonly key: string; readonly json: string } | undefined {
  const prefix = definitionKeyOf(key);
  const place = prefix && packed(key, prefix.length);
  if (place?.startsWith(RECORDS) !== true) return undefined;
  return { key: stringifyValue(decodeTuple(place.slice(RECORDS.length))), json: jsonOf({ key, value }) };
}

/** Returns rows that stand for the matching records in a local run, with their positions as keys; undefined if `prefix` belongs to no collection. */
export function standInRows(
  prefix: string,
  records: readonly unknown[],
  condition = '{}',
): [string, Buffer][] | undefined {
  const collection = collectionOf(Buffer.from(prefix));
  if (collection === undefined) return undefined;
  const layout = new Layout(collection);
  const wanted = parseCondition(condition);
  const rows = records.map((record, at): [string, Buffer] => [
    prefix + encodeElement(String(at), 'key'),
    layout.recordValue(stringifyRecord(record), []),
  ]);
  return rows.filter((_, at) => matches(wanted, records[at] as Fields));
}
