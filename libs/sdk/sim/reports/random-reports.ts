// Random orders and reports, with a slow and plain way to their totals. It shares no code with the product.
import { type AnyRecord, dayOf, hourOf, monthOf, weekOf, yearOf } from '@synod/sdk';
import type { Draws } from '@synod/simulation';

export type Order = {
  readonly id: number;
  readonly shop: string;
  readonly at: Date | null;
  readonly fee: number | null;
  readonly tags: string[];
  readonly lines: { product: string; price: number | null; parts: { weight: number }[] }[];
};

type Value = string | number | null;
/** Values of each path in a record, or in one of its elements. */
type Row = Record<string, Value[]>;

export interface Report {
  readonly each: 'lines' | 'lines.parts' | 'tags' | undefined;
  readonly by: string[];
  /** Period and zone of the field `at`. */
  readonly unit: keyof typeof PERIODS;
  readonly zone: string;
  readonly measured: Record<'sum' | 'avg' | 'min' | 'max' | 'distinct', string[]>;
  readonly sort: Record<string, 'asc' | 'desc'>;
  readonly limit: number | undefined;
}

export const PERIODS = { hour: hourOf, day: dayOf, week: weekOf, month: monthOf, year: yearOf };
export const ZONES = [
  'UTC',
  'Asia/Kathmandu',
  'Europe/Berlin',
  'America/Sao_Paulo',
  'America/St_Johns',
  'Pacific/Apia',
];
/** Days near a change of the clocks in these zones, or near the turn of a year. */
const DAYS = ['1900-01-01', '1970-01-01', '2006-10-29', '2011-12-30', '2018-02-18', '2021-01-03', '2024-04-01'];
const DAY_MS = 86_400_000;

export function randomTime(draws: Draws): Date {
  return new Date(Date.parse(draws.pick(DAYS)) + (draws.below(200) - 100) * 900_000 - draws.below(2));
}

export function randomOrder(draws: Draws, id: number): Order {
  const some = <T>(make: () => T): T[] => Array.from({ length: draws.below(4) }, make);
  const orNull = <T>(value: T): T | null => (draws.chance(1, 6) ? null : value);
  const amount = (): number => (draws.below(20_000) - 5_000) / 100;
  return {
    id,
    shop: draws.pick(['a', 'b', 'c']),
    at: orNull(randomTime(draws)),
    fee: orNull(amount()),
    tags: some(() => draws.pick(['x', 'y', 'z'])),
    lines: some(() => ({
      product: draws.pick(['ink', 'pad', 'pen']),
      price: orNull(amount()),
      parts: some(() => ({ weight: amount() })),
    })),
  };
}

export function randomReport(draws: Draws): Report {
  const some = (names: string[]): string[] => [
    ...new Set(Array.from({ length: draws.below(4) }, () => draws.pick(names))),
  ];
  const each = draws.chance(1, 4) ? undefined : draws.pick(['lines', 'lines.parts', 'tags'] as const);
  const by = some(['at', 'at', 'shop', 'tags', ...(each?.startsWith('lines') === true ? ['lines.product'] : [])]);
  const amounts = ['fee', 'lines.price', 'lines.parts.weight'];
  const measured = {
    sum: some(amounts),
    avg: some(amounts),
    min: some(amounts),
    max: some(amounts),
    distinct: some(['shop', ...amounts]),
  };
  const columns = Object.entries({ group: by, ...measured }).flatMap(([part, fields]) =>
    fields.map((field) => `${part}.${field}`),
  );
  return {
    each,
    by,
    unit: draws.pick(['hour', 'day', 'week', 'month', 'year'] as const),
    zone: draws.pick(ZONES),
    measured,
    sort: Object.fromEntries(
      some(['count', ...columns]).map((column) => [column, draws.pick(['asc', 'desc'] as const)]),
    ),
    limit: draws.chance(1, 3) ? 1 + draws.below(5) : undefined,
  };
}

/** Returns the argument of `aggregate`. */
export function optionsOf({ each, by, unit, zone, measured, sort, limit }: Report): AnyRecord {
  return {
    each,
    by: by.map((field) => (field === 'at' ? PERIODS[unit](field, zone) : field)),
    ...measured,
    sort,
    limit,
  };
}

/** Returns the groups, each with columns such as `sum.fee`. */
export function expectedGroups(orders: readonly Order[], report: Report): Record<string, Value>[] {
  const { by, measured, sort, limit } = report;
  const groups = new Map<string, Row[]>(by.length === 0 ? [['[]', []]] : []);
  for (const row of rowsOf(orders, report)) {
    let keys: Value[][] = [[]];
    for (const field of by) keys = keys.flatMap((key) => [...new Set(row[field])].map((value) => [...key, value]));
    for (const key of keys.map((values) => JSON.stringify(values))) groups.set(key, [...(groups.get(key) ?? []), row]);
  }
  const totals = [...groups].map(([key, rows]) => {
    const total: Record<string, Value> = { count: rows.length };
    for (const [at, value] of (JSON.parse(key) as Value[]).entries()) total[`group.${by[at]}`] = value;
    for (const [measure, fields] of Object.entries(measured))
      for (const field of fields)
        total[`${measure}.${field}`] = measureOf(
          measure,
          rows.flatMap((row) => row[field] ?? []),
        );
    return total;
  });
  const order = [...Object.entries(sort), ...by.map((field) => [`group.${field}`, 'asc'] as const)];
  const keyOf = (total: Record<string, Value>, column: string): Value => {
    const value = total[column] ?? null;
    const isHour = column === 'group.at' && report.unit === 'hour' && typeof value === 'string';
    return isHour ? Temporal.Instant.from(value).epochMilliseconds : value;
  };
  for (const [column, direction] of order.reverse())
    totals.sort((a, b) => compare(keyOf(a, column), keyOf(b, column)) * (direction === 'asc' ? 1 : -1));
  return totals.slice(0, limit);
}

/** Converts a result of `aggregate` to the form of `expectedGroups`. */
export function flattened({ count, ...parts }: { count: number; group: object }): AnyRecord {
  const columns = Object.entries(parts).flatMap(([part, values]) =>
    Object.entries(values).map(([field, value]): [string, unknown] => [`${part}.${field}`, value]),
  );
  return { count, ...Object.fromEntries(columns) };
}

function rowsOf(orders: readonly Order[], { each, unit, zone }: Report): Row[] {
  // Swedish dates have the form of ISO 8601.
  const days = new Intl.DateTimeFormat('sv', { timeZone: zone });
  return orders
    .flatMap((order) => unwound(order, each))
    .map(({ shop, at, fee, tags, lines }) => ({
      shop: [shop],
      at: [at && (unit === 'hour' ? hourNameOf(at, zone) : periodOf(days.format(at), unit))],
      fee: [fee],
      tags: tags.length === 0 ? [null] : tags,
      'lines.product': lines.map(({ product }) => product),
      'lines.price': lines.map(({ price }) => price),
      'lines.parts.weight': lines.flatMap(({ parts }) => parts.map(({ weight }) => weight)),
    }));
}

function unwound(order: Order, each: Report['each']): Order[] {
  if (each === undefined) return [order];
  if (each === 'tags') return order.tags.map((tag) => ({ ...order, tags: [tag] }));
  if (each === 'lines') return order.lines.map((line) => ({ ...order, lines: [line] }));
  return order.lines.flatMap((line) => line.parts.map((part) => ({ ...order, lines: [{ ...line, parts: [part] }] })));
}

/** Follows PostgreSQL's `date_trunc`: clears the minutes and seconds at the date's own offset, and shows that instant in the zone. */
function hourNameOf(at: Date, zone: string): string {
  const local = Temporal.Instant.fromEpochMilliseconds(at.getTime()).toZonedDateTimeISO(zone);
  const start = local.subtract({ minutes: local.minute, seconds: local.second, milliseconds: local.millisecond });
  return start.toPlainDateTime().toString({ smallestUnit: start.second === 0 ? 'minute' : 'second' }) + start.offset;
}

function periodOf(day: string, unit: Report['unit']): string {
  if (unit === 'year') return day.slice(0, 4);
  if (unit !== 'week') return unit === 'day' ? day : day.slice(0, 7);
  // Week 1 is the week with 4 January.
  for (let year = Number(day.slice(0, 4)) + 1; ; year--) {
    let monday = Date.UTC(year, 0, 4);
    while (new Date(monday).getUTCDay() !== 1) monday -= DAY_MS;
    const week = 1 + Math.floor((Date.parse(day) - monday) / (7 * DAY_MS));
    if (week >= 1) return `${year}-W${String(week).padStart(2, '0')}`;
  }
}

function measureOf(measure: string, values: readonly Value[]): Value {
  if (measure === 'distinct') return new Set(values.filter((value) => value !== null)).size;
  const numbers = values.filter((value) => typeof value === 'number');
  // Whole cents add up exactly, and one division rounds once.
  const cents = numbers.reduce((sum, value) => sum + Math.round(100 * value), 0);
  if (measure === 'sum') return cents / 100;
  if (numbers.length === 0) return null;
  if (measure === 'avg') return cents / (100 * numbers.length);
  return measure === 'min' ? Math.min(...numbers) : Math.max(...numbers);
}

function compare(a: Value, b: Value): number {
  if (a === b) return 0;
  return a === null || (b !== null && a < b) ? -1 : 1;
}
