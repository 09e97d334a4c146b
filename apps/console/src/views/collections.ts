import { inspect } from 'node:util';
import type { Client } from '@synod/client';
import { LOGICAL_BITS } from '@synod/metadata';
import { type Fields, parseRecord, stringifyRecord } from '@synod/records';
import { type Cell, COUNTED_RECORDS_MAX, PAGE_ROWS, type RecordQuery, type RequestOf, type ResultOf } from '../api';
import { shownValue } from '../byte-text';
import { conditionOf, quotedIfUnclear } from '../condition-text';
import { indentedJson } from '../json-text';

const COLUMNS_MAX = 30;
const CELL_CHARACTERS = 120;
const RECORD_SHOWN_BYTES = 65_536;

export async function listRecords(synod: Client, request: RequestOf<'records'>): Promise<ResultOf<'records'>> {
  const collection = await synod.collection(request.collection);
  const where = whereOf(request);
  const [{ key }, { records, cursor }] = await Promise.all([
    collection.describe(),
    collection.find(request.index, where).page({ limit: PAGE_ROWS, reverse: request.reverse, after: request.from }),
  ]);
  const fields = [...new Set([...key, ...records.flatMap((record) => Object.keys(record))])];
  const columns = fields.slice(0, COLUMNS_MAX);
  return {
    call: `find(${oneLine(request.index)}, ${oneLine(where)})`,
    columns: columns.map(shortened),
    hiddenColumns: fields.length - columns.length,
    rows: records.map((record) => ({
      key: stringifyRecord(Object.fromEntries(key.map((field) => [field, record[field]]))),
      cells: columns.map((field) => cellOf(Object.hasOwn(record, field) ? record[field] : undefined)),
    })),
    next: cursor,
  };
}

export async function countRecords(synod: Client, request: RecordQuery): Promise<ResultOf<'recordCount'>> {
  const collection = await synod.collection(request.collection);
  return { count: await collection.find(request.index, whereOf(request)).count({ limit: COUNTED_RECORDS_MAX }) };
}

export async function readRecord(synod: Client, request: RequestOf<'record'>): Promise<ResultOf<'record'>> {
  const collection = await synod.collection(request.collection);
  const entry = await collection.getEntry(parseRecord(request.key));
  if (entry === undefined) return {};
  const json = Buffer.from(stringifyRecord(entry.record));
  const shown = shownValue(json, RECORD_SHOWN_BYTES);
  const value = { ...shown, text: (shown.cut ? undefined : indentedJson(json)) ?? shown.text };
  return {
    record: { value, writtenMs: Number(entry.version >> LOGICAL_BITS), expiresAtMs: entry.expiresAt?.getTime() },
  };
}

function whereOf({ where }: RecordQuery): Fields {
  return Object.fromEntries(where.map(([field, typed]) => [field, conditionOf(typed)]));
}

function cellOf(value: unknown): Cell {
  if (value === undefined) return { kind: 'other', text: '' };
  if (typeof value === 'string') return { kind: 'text', text: shortened(quotedIfUnclear(value)) };
  const isNumber = typeof value === 'number' || typeof value === 'bigint';
  return { kind: isNumber ? 'number' : 'other', text: shortened(oneLine(value)) };
}

function oneLine(value: unknown): string {
  return inspect(value, { breakLength: Infinity, compact: true, maxArrayLength: 20, maxStringLength: CELL_CHARACTERS });
}

function shortened(text: string): string {
  const start = text.length > CELL_CHARACTERS ? `${text.slice(0, CELL_CHARACTERS).replace(/\p{Cs}$/u, '')}…` : text;
  return shownValue(Buffer.from(start), Infinity).text;
}
