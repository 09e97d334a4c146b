// An application may write a record that it has read: under another key, after a delete, or twice. The derived values of such a copy are not
// the caller's, although they differ from the stored ones. So a handle with `derive` notes the original of each record that it returns.
// The note hangs on the record and on its dates, which a spread copy shares. It ends with them.
import { isDate } from 'node:util/types';
import type { Row } from '@synod/messages';
import { type Fields, jsonOf, parseStored, recordOf } from '@synod/records';
import type { Context } from '../context';

interface Original {
  readonly collection: string;
  readonly json: string;
}

const originals = new WeakMap<object, Original>();

/** Returns the record of a row for the application. */
export function handedOut(context: Context, row: Row): Fields {
  if (context.derive === undefined) return recordOf(row);
  const json = jsonOf(row);
  const record = parseStored(json);
  noteOriginal(context, record, json);
  return record;
}

export function noteOriginal({ layout }: Context, record: Fields, json: string): void {
  const original = { collection: layout.name, json };
  originals.set(record, original);
  for (const name in record) if (isDate(record[name])) originals.set(record[name], original);
}

/** Gives a deep copy the original of its source. */
export function passOriginal(source: Fields, copy: Fields): void {
  const original = noteOn(source);
  if (original !== undefined) originals.set(copy, original);
}

/** Returns a record as this collection has returned it; undefined if the record comes from elsewhere. */
export function originalOf({ layout }: Context, record: Fields, field: string): Fields | undefined {
  const value = record[field];
  const original = (isDate(value) ? originals.get(value) : undefined) ?? noteOn(record);
  return original?.collection === layout.name ? parseStored(original.json) : undefined;
}

function noteOn(record: Fields): Original | undefined {
  let original = originals.get(record);
  for (const name in record) if (isDate(record[name])) original ??= originals.get(record[name]);
  return original;
}
