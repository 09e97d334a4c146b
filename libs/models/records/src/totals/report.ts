// The options of `aggregate`, as a caller writes them.
import { QueryError } from '../field-error';
import { type Fields, isPlain } from '../record-json';
import { type Aggregation, aggregationOf, type GroupOrder, type Period } from './aggregation';
import { TimeZone } from './time-zone';

export const AGGREGATE_OPTIONS = ['each', 'by', 'sum', 'avg', 'min', 'max', 'distinct', 'sort', 'limit'];

/** Result of `dayOf` or another period. It holds a function, so the body of a request cannot contain one. */
export interface PeriodCall<Field extends string = string> {
  readonly 'synod.period': () => Period & { readonly field: Field };
}

export function periodCall<Field extends string>(unit: Period['unit'], field: Field, zone: string): PeriodCall<Field> {
  return { 'synod.period': () => ({ unit, field, zone }) };
}

/** Checks the options of `aggregate`. */
export function reportOf(options: Fields): Aggregation {
  const { by, sort = {} } = options;
  const groups: unknown[] = Array.isArray(by) ? by : [];
  const fields = groups.map((group) => periodIn(group)?.field ?? group);
  const aggregation = aggregationOf({
    ...options,
    by: Array.isArray(by) ? fields : by,
    periods: groups.flatMap((group) => periodIn(group) ?? []),
    sort: orderIn(sort),
  });
  for (const { field, zone } of aggregation.periods) {
    if (fields.indexOf(field) !== fields.lastIndexOf(field))
      throw new QueryError(`by names the field ${JSON.stringify(field)} twice, but a group has one value for it`);
    if (TimeZone.named(zone) === undefined)
      throw new QueryError(
        `the time zone ${JSON.stringify(zone)} is unknown: write it as Asia/Shanghai, UTC or +08:00`,
      );
  }
  return aggregation;
}

function periodIn(group: unknown): Period | undefined {
  const call = (group as Partial<PeriodCall> | undefined)?.['synod.period'];
  return typeof call === 'function' ? call() : undefined;
}

function orderIn(sort: unknown): GroupOrder[] {
  if (!isPlain(sort) || Object.values(sort).some((direction) => direction !== 'asc' && direction !== 'desc'))
    throw new QueryError(
      "the sort of totals takes only 'asc' or 'desc', without options, as in { 'sum.hours': 'desc', count: 'asc' }",
    );
  return Object.entries(sort).map(([column, direction]) => ({ column, isDescending: direction === 'desc' }));
}
