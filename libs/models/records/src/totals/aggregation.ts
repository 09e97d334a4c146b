import { checkFieldName } from '../conditions/operators';
import { describe, QueryError } from '../field-error';
import { fieldsOf } from '../plans/query';
import { nameText } from '../plans/shape';
import { type Fields, isPlain } from '../record-json';

export const MEASURES = ['sum', 'avg', 'min', 'max', 'distinct'] as const;
export type Measure = (typeof MEASURES)[number];

export const UNITS = ['hour', 'day', 'week', 'month', 'year'] as const;

/** Field of `by` whose dates are grouped by the calendar. */
export interface Period {
  readonly field: string;
  readonly unit: (typeof UNITS)[number];
  readonly zone: string;
}

/** Column of the result by which the groups sort, such as `count` or `sum.hours`. */
export interface GroupOrder {
  readonly column: string;
  readonly isDescending: boolean;
}

/** Checked options of `aggregate`, as a step carries them. Only the client applies `sort` and `limit`. */
export interface Aggregation extends Readonly<Record<'by' | Measure, readonly string[]>> {
  /** Array whose elements count in place of their record. */
  readonly each: string | undefined;
  readonly periods: readonly Period[];
  readonly sort: readonly GroupOrder[];
  readonly limit: number | undefined;
  /** Without this field, a node of release 0.5.0 would round its sums. */
  readonly isExact: true;
}

export type Total = { readonly group: Fields; readonly count: number } & Partial<Record<Measure, Fields>>;

export const PERIODS_MAX = 4;
const ZONE_LENGTH_MAX = 64;

/** Checks an aggregation in the form of a step. `reportOf` reads the options of a caller. */
export function aggregationOf(given: Fields): Aggregation {
  const {
    each,
    by = [],
    periods = [],
    sum = [],
    avg = [],
    min = [],
    max = [],
    distinct = [],
    sort = [],
    limit,
  } = given;
  if (each !== undefined) checkFieldName(each, 'each');
  if (!Array.isArray(periods) || periods.length > PERIODS_MAX)
    throw new QueryError(`by takes up to ${PERIODS_MAX} periods`);
  if (limit !== undefined && !(Number.isSafeInteger(limit) && (limit as number) > 0))
    throw new QueryError(`limit is ${describe(limit)}: pass a positive integer`);
  const fields = {
    by: fieldsOf(by, 'by'),
    sum: fieldsOf(sum, 'sum'),
    avg: fieldsOf(avg, 'avg'),
    min: fieldsOf(min, 'min'),
    max: fieldsOf(max, 'max'),
    distinct: fieldsOf(distinct, 'distinct'),
  };
  return {
    ...fields,
    each,
    periods: periods.map(periodOf),
    sort: orderOf(sort, columnsOf(fields)),
    limit: limit as number | undefined,
    isExact: true,
  };
}

/** Reports whether an aggregation has `distinct`, which a node of release 0.5.0 would ignore, or hours or years, which it would refuse. */
export function isNewAggregation({ distinct, periods }: Aggregation): boolean {
  return distinct.length > 0 || periods.some(({ unit }) => unit === 'hour' || unit === 'year');
}

/** Returns the paths of the values in a group's totals, such as `group.owner`, `count` and `sum.hours`. */
export function columnsOf(fields: Pick<Aggregation, 'by' | Measure>): string[] {
  const measured = MEASURES.flatMap((measure) => fields[measure].map((field) => `${measure}.${field}`));
  return [...fields.by.map((field) => `group.${field}`), 'count', ...measured];
}

/** Returns the fields that the totals read in a record. */
export function pathsOf({ each, by, sum, avg, min, max, distinct }: Aggregation): string[] {
  return [...new Set([each ?? [], by, sum, avg, min, max, distinct].flat())];
}

/** Returns a text such as `aggregate by(dayOf(at)) sum(cents)`. The zone and the limit are values (invariant `shapes-have-no-values`). */
export function aggregationShape(aggregation: Aggregation): string {
  const { each, by, periods, sort, limit } = aggregation;
  const part = (name: string, texts: string[]): string => (texts.length > 0 ? ` ${name}(${texts.join(', ')})` : '');
  const groups = by.map((field) => {
    const period = periods.find((other) => other.field === field);
    return period === undefined ? nameText(field) : `${period.unit}Of(${nameText(field)})`;
  });
  const order = sort.map(({ column, isDescending }) => nameText(column) + (isDescending ? ' desc' : ''));
  return [
    'aggregate',
    part('each', each === undefined ? [] : [nameText(each)]),
    part('by', groups),
    ...MEASURES.map((measure) => part(measure, aggregation[measure].map(nameText))),
    part('sort', order),
    part('limit', limit === undefined ? [] : ['?']),
  ].join('');
}

function periodOf(given: unknown): Period {
  const { field, unit: name, zone } = isPlain(given) ? given : ({} as Fields);
  const unit = UNITS.find((known) => known === name);
  checkFieldName(field, 'by');
  if (unit === undefined) throw new QueryError('a period is an hour, a day, a week, a month or a year');
  if (typeof zone !== 'string' || zone.length > ZONE_LENGTH_MAX)
    throw new QueryError(`the time zone of ${unit}Of is ${describe(zone)}: pass a name such as Asia/Shanghai`);
  return { field, unit, zone };
}

function orderOf(given: unknown, columns: readonly string[]): GroupOrder[] {
  const refusal = (): Error => new QueryError(`these totals can sort only by ${columns.map(nameText).join(', ')}`);
  if (!Array.isArray(given) || given.length > columns.length) throw refusal();
  return given.map((order: Partial<GroupOrder> | null) => {
    if (order?.column === undefined || !columns.includes(order.column)) throw refusal();
    return { column: order.column, isDescending: order.isDescending === true };
  });
}
