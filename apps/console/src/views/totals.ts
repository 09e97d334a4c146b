import { type Fields, parseGroups, parseSort, totalsTable, withAdviceIn } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { Client } from '@synod/sdk';
import { type RequestOf, type ResultOf, SHOWN_GROUPS_MAX } from '../api';
import { cellOf, FORM_FIELDS, QUERY_MS, queryOf, shortened } from './collections';

export async function totalRecords(
  synod: Client,
  request: RequestOf<'recordTotals'>,
): Promise<ResultOf<'recordTotals'>> {
  const { each, by, sum, avg, min, max, sort, limit } = request.totals;
  const report: Fields = {
    each: ifTyped(each, String),
    by: ifTyped(by, parseGroups),
    sum: ifTyped(sum, namesIn),
    avg: ifTyped(avg, namesIn),
    min: ifTyped(min, namesIn),
    max: ifTyped(max, namesIn),
    sort: ifTyped(sort, parseSort),
    // One more group tells that the table is incomplete.
    limit: Math.min(ifTyped(limit, limitIn) ?? Infinity, SHOWN_GROUPS_MAX + 1),
  };
  const query = await queryOf(await synod.collection(request.collection), request);
  const totals = await withAdviceIn(FORM_FIELDS, query.aggregate({ ...report, timeoutMs: QUERY_MS }));
  const { columns, rows } = totalsTable(report, totals.slice(0, SHOWN_GROUPS_MAX));
  return {
    columns: columns.map(shortened),
    rows: rows.map((row) => row.map(cellOf)),
    hasMore: totals.length > rows.length,
  };
}

function ifTyped<T>(text: string, parse: (text: string) => T): T | undefined {
  return text.trim() === '' ? undefined : parse(text.trim());
}

function namesIn(text: string): string[] {
  return text.split(',').map((name) => name.trim());
}

function limitIn(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new SynodError('invalid-argument', 'the number of groups must be a positive integer');
}
