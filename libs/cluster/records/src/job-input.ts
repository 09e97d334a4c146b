// A job reads a collection as the rows of the store that have the prefix of its records.
import { collectionOf, definitionKeyOf } from '@synod/messages';
import { jsonOf, Layout, RECORDS } from './layout';
import { stringifyRecord, stringifyValue } from './record-json';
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

/** Returns rows that stand for records in a local run, with their positions as keys; undefined if `prefix` belongs to no collection. */
export function standInRows(prefix: string, records: readonly unknown[]): [string, Buffer][] | undefined {
  const collection = collectionOf(Buffer.from(prefix));
  if (collection === undefined) return undefined;
  const layout = new Layout(collection);
  return records.map((record, at) => [
    prefix + encodeElement(String(at), 'key'),
    layout.recordValue(stringifyRecord(record), []),
  ]);
}
