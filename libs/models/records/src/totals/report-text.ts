// Totals as the command line and the console read and show them.
import { QueryError } from '../field-error';
import type { Fields } from '../record-json';
import { columnsOf, UNITS, type Total } from './aggregation';
import { type PeriodCall, periodCall, reportOf } from './report';
import { valueIn } from './top-groups';

/** Text up to the next comma outside a call. */
const GROUP = /(?:^|,)(\s*\w+Of\([^()]*\)[^,]*|[^,]*)/gi;

/** Converts a text such as `dayOf(at,Asia/Shanghai),product` into the option `by`. */
export function parseGroups(text: string): (string | PeriodCall)[] {
  return [...text.matchAll(GROUP)].map(([, part = '']) => {
    const group = part.trim();
    if (group !== '' && !/^\w+Of\s*\(/i.test(group)) return group;
    // No record has a field such as "quarterOf(at)", so a mistake would silently give one group.
    const [, name, field = '', zone = 'UTC'] = /^(\w+)Of\(([^,()'"]+)(?:,([^,()'"]+))?\)$/.exec(group) ?? [];
    const unit = UNITS.find((known) => known === name);
    if (unit !== undefined) return periodCall(unit, field.trim(), zone.trim());
    throw new QueryError(
      `cannot group by ${JSON.stringify(group)}: write a field, or hourOf, dayOf, weekOf, monthOf or yearOf as in dayOf(at,Asia/Shanghai)`,
    );
  });
}

/** Returns the result of `aggregate(options)` as a table. The columns have the names that `sort` takes. */
export function totalsTable(options: Fields, totals: readonly Total[]): { columns: string[]; rows: unknown[][] } {
  const columns = columnsOf(reportOf(options));
  return { columns, rows: totals.map((total) => columns.map((column) => valueIn(total, column))) };
}
