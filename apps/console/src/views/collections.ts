import { inspect, isDeepStrictEqual } from 'node:util';
import { LOGICAL_BITS } from '@synod/metadata';
import {
  type Fields,
  type OptionWords,
  parseRecord,
  parseWholeRecord,
  refuseOperators,
  rewordAdvice,
  stringifyRecord,
  withAdviceIn,
} from '@synod/records';
import type { Client, QueryPlan } from '@synod/sdk';
import {
  type Cell,
  COUNTED_RECORDS_MAX,
  PAGE_ROWS,
  type RecordPlan,
  type RecordQuery,
  type RequestOf,
  type ResultOf,
} from '../api';
import { shownValue } from '../byte-text';
import { quotedIfUnclear } from '../condition-text';
import { isKind } from '../failure';
import { editableJson } from '../json-text';
import { requireSortedFields } from './known-fields';
import { refuseHopelessCondition, refuseHopelessRelations } from './hopeless-queries';
import { pagingOf, QUERY_MS, queryOf, relationsOf } from './record-query';

const COLUMNS_MAX = 30;
const CELL_CHARACTERS = 120;
const RECORD_SHOWN_BYTES = 65_536;
/** Size of the editor's text. Quoting at most doubles the text, which then still fits the body of a call. */
export const DRAFT_BYTES_MAX = 48 << 10;
export const FORM_FIELDS: OptionWords = { scan: 'tick "Allow a scan"', index: (name) => `choose the index ${name}` };

export async function listRecords(synod: Client, request: RequestOf<'records'>): Promise<ResultOf<'records'>> {
  const collection = await synod.collection(request.collection);
  const query = await queryOf(synod, request);
  const page = { ...pagingOf(request), limit: PAGE_ROWS, timeoutMs: QUERY_MS };
  const [{ key }, { records, cursor, previous }] = await Promise.all([
    collection.describe(),
    withAdviceIn(FORM_FIELDS, query.page(page)),
  ]);
  await refuseHopelessRelations(synod, request);
  await (records.length > 0 ? requireSortedFields : refuseHopelessCondition)(synod, request);
  const included = Object.keys(relationsOf(request));
  const fields = [...new Set([...key, ...included, ...records.flatMap((record) => Object.keys(record))])];
  const columns = fields.slice(0, COLUMNS_MAX);
  return {
    columns: columns.map(shortened),
    hiddenColumns: fields.length - columns.length,
    rows: records.map((record) => ({
      key: stringifyRecord(Object.fromEntries(key.map((field) => [field, record[field]]))),
      cells: columns.map((field) => cellOf(Object.hasOwn(record, field) ? record[field] : undefined)),
    })),
    next: cursor,
    previous,
  };
}

export async function countRecords(synod: Client, request: RecordQuery): Promise<ResultOf<'recordCount'>> {
  const query = await queryOf(synod, request);
  return { count: await query.count({ limit: COUNTED_RECORDS_MAX, timeoutMs: QUERY_MS }) };
}

export async function explainRecords(synod: Client, request: RecordQuery): Promise<ResultOf<'recordPlan'>> {
  const query = await queryOf(synod, request);
  return shownPlan(await query.explain());
}

function shownPlan({ reads, sortedInMemory, advice, has = [], include = {} }: QueryPlan): RecordPlan {
  return {
    reads: reads.map(({ index, ranges, filter, covers }) => ({
      index,
      ranges: ranges.map(readable),
      filter: filter && readable(filter),
      ...(covers && { covers }),
    })),
    sortedInMemory: sortedInMemory.map(readable),
    advice: advice && readable(rewordAdvice(advice, FORM_FIELDS)),
    has: has.map((plan) => ({ ...shownPlan(plan), collection: plan.collection, lead: plan.lead })),
    include: Object.entries(include).map(([name, plan]) => ({
      ...shownPlan(plan),
      collection: plan.collection,
      name: readable(name),
      kind: plan.kind,
    })),
  };
}

export async function readRecord(synod: Client, request: RequestOf<'record'>): Promise<ResultOf<'record'>> {
  // The key is that of a listed record, which need not fit the shape.
  const collection = await synod.collection(request.collection, undefined, { raw: true });
  const entry = await collection.getEntry(parseRecord(request.key));
  if (entry === undefined) return {};
  const json = stringifyRecord(entry.record);
  const shown = shownValue(Buffer.from(json), RECORD_SHOWN_BYTES);
  const whole = shown.cut ? undefined : editableJson(json);
  return {
    record: {
      value: { ...shown, text: whole ?? shown.text },
      draft: Buffer.byteLength(whole ?? '') <= DRAFT_BYTES_MAX ? whole : undefined,
      version: String(entry.version),
      writtenMs: Number(entry.version >> LOGICAL_BITS),
      expiresAtMs: entry.expiresAt?.getTime(),
    },
  };
}

/** Replaces a record through `update`, which keeps the deadline and refuses another key. */
export async function saveRecord(synod: Client, request: RequestOf<'saveRecord'>): Promise<ResultOf<'saveRecord'>> {
  const [key, record] = [parseRecord(request.key, 'the key'), parseWholeRecord(request.text)];
  const ifVersion = BigInt(request.version);
  const collection = await synod.collection(request.collection, undefined, { raw: request.raw });
  const replace = (stored: Fields): Fields => {
    refuseOperators(request.collection, stored, record, 'write the new value');
    return record;
  };
  try {
    await collection.update(key, replace, { ifVersion });
    return { done: true };
  } catch (error) {
    // Both kinds also have other causes, such as a restore of the collection.
    const mayHaveChanged = isKind(error, 'failed-precondition') || isKind(error, 'not-found');
    if (!mayHaveChanged) throw error;
    const entry = await collection.getEntry(key);
    if (entry?.version === ifVersion) throw error;
    // An earlier save may have lost only its answer.
    return { done: isDeepStrictEqual(entry?.record, record) };
  }
}

export function cellOf(value: unknown): Cell {
  if (value === undefined) return { kind: 'other', text: '' };
  if (typeof value === 'string') return { kind: 'text', text: shortened(quotedIfUnclear(value)) };
  const isNumber = typeof value === 'number' || typeof value === 'bigint';
  return { kind: isNumber ? 'number' : 'other', text: shortened(oneLine(value)) };
}

function oneLine(value: unknown): string {
  return inspect(value, { breakLength: Infinity, compact: true, maxArrayLength: 20, maxStringLength: CELL_CHARACTERS });
}

export function shortened(text: string): string {
  const start = text.length > CELL_CHARACTERS ? `${text.slice(0, CELL_CHARACTERS).replace(/\p{Cs}$/u, '')}…` : text;
  return readable(start);
}

function readable(text: string): string {
  return shownValue(Buffer.from(text), Infinity).text;
}
