import { pathsOf, reportOf, totalsTable, withAdviceIn } from '@synod/records';
import type { Client } from '@synod/sdk';
import { type RequestOf, type ResultOf, SHOWN_GROUPS_MAX } from '../api';
import { cellOf, FORM_FIELDS, shortened } from './collections';
import { requireFields } from './known-fields';
import { QUERY_MS, queryOf, reportIn } from './record-query';

export async function totalRecords(
  synod: Client,
  request: RequestOf<'recordTotals'>,
): Promise<ResultOf<'recordTotals'>> {
  const report = reportIn(request.totals);
  const query = await queryOf(synod, request);
  const totals = await withAdviceIn(FORM_FIELDS, query.aggregate({ ...report, timeoutMs: QUERY_MS }));
  const aggregation = reportOf(report);
  await requireFields(synod, request.collection, pathsOf(aggregation), aggregation.each);
  const { columns, rows } = totalsTable(report, totals.slice(0, SHOWN_GROUPS_MAX));
  return {
    columns: columns.map(shortened),
    rows: rows.map((row) => row.map(cellOf)),
    hasMore: totals.length > rows.length,
  };
}
