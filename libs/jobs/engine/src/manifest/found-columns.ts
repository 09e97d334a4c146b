// JSON has no decimals, times or bytes. For a table without declared types, each attempt therefore reports the kinds of its values.
// The manifest records the columns that hold one such kind in all attempts, so that a reader can convert them back.
import { type ColumnType, PRECISION_MAX } from '../cells/column-types';
import type { OutputFormat } from '../settings/settings';
import type { Column, TableSettings } from '../settings/table';

/** Kinds of value, as bits. A `date` is a JavaScript `Date`. Null has no kind. */
export const FOUND = {
  other: 1,
  integer: 2,
  decimal: 4,
  day: 8,
  date: 16,
  instant: 32,
  'local time': 64,
  'time of day': 128,
  bytes: 256,
} as const;

/** Maximum number of columns that an attempt reports. The names of the fields may be data. */
export const FOUND_COLUMNS_MAX = 2_000;

interface FoundColumn {
  readonly name: string;
  readonly kinds: number;
  /** Upper bound of the digits before the point, in the integers and decimals. */
  readonly digits: number;
  /** Most digits after the point. */
  readonly scale: number;
}

/** Report of one attempt. */
export interface Found {
  readonly columns: readonly FoundColumn[];
  /** True if the rows had further columns. */
  readonly isPartial: boolean;
}

const TYPES: ReadonlyMap<number, ColumnType> = new Map<number, ColumnType>([
  [FOUND.day, 'date'],
  [FOUND.date, 'timestamp'],
  [FOUND.instant, 'timestamp-nanos'],
  [FOUND.instant | FOUND.date, 'timestamp-nanos'],
  [FOUND['local time'], 'local-timestamp-nanos'],
  [FOUND['time of day'], 'time-nanos'],
  [FOUND.bytes, 'binary'],
]);

/** Reports whether the values of an output decide the types of its columns. */
export function findsTypes(format: OutputFormat, table: TableSettings | undefined): boolean {
  if (format !== 'jsonl' || table === undefined || table.fromQuery === true) return false;
  return table.columns?.some(({ type }) => type === undefined) ?? true;
}

/** Returns the columns that need a type, from the reports of all attempts. */
export function foundColumns(reports: readonly Found[]): Column[] {
  const partial = reports.filter(({ isPartial }) => isPartial).map(({ columns }) => new Set(columns));
  const byName = Map.groupBy(
    reports.flatMap(({ columns }) => columns),
    ({ name }) => name,
  );
  return [...byName].flatMap(([name, found]) => {
    const type = name === '' || name === '__proto__' ? undefined : typeOf(found);
    // A partial report that lacks the column may hide values of another kind.
    const isKnown = type !== undefined && partial.every((columns) => found.some((column) => columns.has(column)));
    return isKnown ? [{ name, type }] : [];
  });
}

export function isFound(value: unknown): value is Found {
  const { columns, isPartial } = Object(value) as Record<string, unknown>;
  return typeof isPartial === 'boolean' && Array.isArray(columns) && columns.every(isFoundColumn);
}

function isFoundColumn(column: unknown): boolean {
  const { name, kinds, digits, scale } = Object(column) as FoundColumn;
  return typeof name === 'string' && [kinds, digits, scale].every((it) => Number.isSafeInteger(it) && it >= 0);
}

function typeOf(found: readonly FoundColumn[]): ColumnType | undefined {
  const kinds = found.reduce((all, column) => all | column.kinds, 0);
  // Whole numbers may stand among decimals, such as the 0 of an empty sum.
  if ((kinds & ~FOUND.integer) !== FOUND.decimal) return TYPES.get(kinds);
  const most = (field: 'digits' | 'scale'): number => found.reduce((max, column) => Math.max(max, column[field]), 0);
  const precision = most('digits') + most('scale');
  return precision > PRECISION_MAX ? undefined : `decimal(${precision},${most('scale')})`;
}
