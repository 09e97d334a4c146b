// The Parquet type of each type of column. Source: parquet-format, "LogicalTypes.md".
// A row is checked during `emit`, and then waits as a JSON array until its call has succeeded.
import { type ColumnType, type ColumnValues, decimalOf } from '../../cells/column-types';
import { cellText } from '../../cells/converter';
import type { TableColumn } from '../../manifest/nested-types';
import type { Decimal } from '../../values/decimal';
import { shown } from '../../values/shown';
import { daysOf, nanosOf, type Time } from '../../values/times';
import { type Cell, cellConverter, type JsonCell } from './cells';
import { nestedField, orNull, type ParquetField, type SchemaElement } from './parquet-nested';

/** Cell in the JSON array of a row. */
type Stored = string | number | boolean;

interface ParquetColumn {
  readonly element: Omit<SchemaElement, 'name'>;
  /** Converts a cell that is not null. Returns undefined if the type cannot hold it. Absent if the cell is stored as it is. */
  readonly store?: (cell: never) => Stored | undefined;
  /** Returns the value that the library writes. Absent if that is the stored one. */
  readonly load?: (stored: never) => unknown;
  /** Advice for a cell that `store` refuses. */
  readonly remedy?: string;
}

const INTEGER: ParquetColumn = {
  element: { type: 'INT64' },
  store: (cell: number | bigint) => (typeof cell === 'number' ? cell : int64Text(cell)),
  load: BigInt,
  remedy: "give it the type 'decimal(38,0)', or in SQL cast it to DECIMAL(38,0)",
};

const MILLIS: ParquetColumn = {
  element: {
    type: 'INT64',
    converted_type: 'TIMESTAMP_MILLIS',
    logical_type: { type: 'TIMESTAMP', isAdjustedToUTC: true, unit: 'MILLIS' },
  },
  store: (cell: Date) => cell.getTime(),
  load: BigInt,
};

const COLUMNS: Readonly<Record<keyof ColumnValues, ParquetColumn>> = {
  string: { element: { type: 'BYTE_ARRAY', converted_type: 'UTF8', logical_type: { type: 'STRING' } } },
  integer: INTEGER,
  bigint: INTEGER,
  number: { element: { type: 'DOUBLE' } },
  boolean: { element: { type: 'BOOLEAN' } },
  date: { element: { type: 'INT32', converted_type: 'DATE', logical_type: { type: 'DATE' } }, store: daysOf },
  timestamp: MILLIS,
  'utc-timestamp': MILLIS,
  'timestamp-micros': fineTime('TIMESTAMP', 'MICROS', 'utc'),
  'timestamp-nanos': fineTime('TIMESTAMP', 'NANOS', 'utc'),
  'local-timestamp-micros': fineTime('TIMESTAMP', 'MICROS', 'local'),
  'local-timestamp-nanos': fineTime('TIMESTAMP', 'NANOS', 'local'),
  'time-micros': fineTime('TIME', 'MICROS', 'local'),
  'time-nanos': fineTime('TIME', 'NANOS', 'local'),
  binary: {
    element: { type: 'BYTE_ARRAY' },
    store: (cell: Uint8Array) => Buffer.from(cell).toString('base64'),
    load: (base64: string) => Buffer.from(base64, 'base64'),
  },
  json: {
    element: { type: 'BYTE_ARRAY', logical_type: { type: 'JSON' } },
    store: (cell: JsonCell) => cell.json,
    load: (json: string) => Buffer.from(json),
  },
};

/** Returns the field that stores the cells of a column. */
export function parquetField({ name, type = 'string', nested }: TableColumn): ParquetField {
  if (nested === undefined) return flatField(name, type, name);
  const field = nestedField(name, nested, (partName, partType) => {
    const leaf = flatField(partName, partType, name);
    const { expected, convert } = cellConverter(partType);
    const refuse = (value: unknown): never => {
      throw new TypeError(`${shown(partName)} in the column ${shown(name)} needs ${expected}, not ${shown(value)}`);
    };
    return { ...leaf, store: orNull((value: unknown) => leaf.store(convert(value) ?? refuse(value))) };
  });
  return { ...field, store: orNull(({ value }: JsonCell) => field.store(value)) };
}

/** Returns a function that makes a JSON array of the cells of a row. The function throws for a cell that Parquet cannot hold. */
export function parquetRowEncoder(columns: readonly TableColumn[]): (cells: readonly Cell[]) => string {
  const fields = columns.map(parquetField);
  return (cells) => JSON.stringify(cells.map((cell, at) => fields[at]!.store(cell)));
}

/** @param column name of the outermost column, for an error */
function flatField(name: string, type: ColumnType, column: string): ParquetField {
  const digits = decimalOf(type);
  const { element, store, load, remedy } =
    digits === undefined ? COLUMNS[type as keyof ColumnValues] : decimalColumn(digits);
  const refuse = (cell: unknown): never => {
    throw new TypeError(
      `the column ${shown(column)} needs a value that fits into the 64 bits of Parquet, not ${cellText(cell)}; ${remedy}`,
    );
  };
  return {
    schema: [{ ...element, name, repetition_type: 'OPTIONAL' }],
    store: (cell) => (cell === null || store === undefined ? cell : (store(cell as never) ?? refuse(cell))),
    load: (stored) => (stored === null || load === undefined ? stored : load(stored as never)),
  };
}

function fineTime(type: 'TIMESTAMP' | 'TIME', unit: 'MICROS' | 'NANOS', zone: 'utc' | 'local'): ParquetColumn {
  const unitNanos = unit === 'MICROS' ? 1_000n : 1n;
  // Older readers know only the converted type, which always means UTC.
  const older = zone === 'utc' && unit === 'MICROS' && ({ converted_type: 'TIMESTAMP_MICROS' } as const);
  return {
    element: { type: 'INT64', ...older, logical_type: { type, isAdjustedToUTC: zone === 'utc', unit } },
    store: (cell: Time) => int64Text(nanosOf(cell) / unitNanos),
    load: BigInt,
    remedy: 'nanoseconds reach only from 1677 to 2262, so choose a type with microseconds',
  };
}

function decimalColumn({ precision, scale }: { precision: number; scale: number }): ParquetColumn {
  // One more bit holds the sign.
  const length = Math.ceil(((10n ** BigInt(precision)).toString(2).length + 1) / 8);
  const physical: ParquetColumn['element'] =
    precision <= 18
      ? { type: precision <= 9 ? 'INT32' : 'INT64' }
      : { type: 'FIXED_LEN_BYTE_ARRAY', type_length: length };
  return {
    element: {
      ...physical,
      converted_type: 'DECIMAL',
      precision,
      scale,
      logical_type: { type: 'DECIMAL', precision, scale },
    },
    // The converter has given the cell the scale of its column.
    store: ({ units }: Decimal) => (typeof units === 'number' ? units : String(units)),
    load: BigInt,
  };
}

function int64Text(integer: bigint): string | undefined {
  return BigInt.asIntN(64, integer) === integer ? String(integer) : undefined;
}
