import type { ColumnType } from '../../cells/column-types';
import type { NestedType, PartType } from '../../manifest/nested-types';
import { type DuckDb, kindOf, type ValueType } from '../duckdb';
import { identifier } from '../sql-text';

/** Column of a query's result. */
export interface ResultColumn {
  readonly name: string;
  /** Type in which a file holds each value exactly. */
  readonly type: ColumnType;
  /** Types of the parts of a struct, list or map. */
  readonly nested?: NestedType;
  /** Type in which a later query takes the values back. Absent if the values must decide. */
  readonly sqlType: string | undefined;
}

/** Kinds of DuckDB's types by the type of their column. The kinds that are missing hold nested data. */
const KINDS: Readonly<Partial<Record<ColumnType, string>>> = {
  string: 'VARCHAR ENUM UUID SQLNULL',
  boolean: 'BOOLEAN',
  // A sum of integers is a HUGEINT, and must come back from a file as a number. Parquet refuses an integer beyond 64 bits.
  integer: 'TINYINT SMALLINT INTEGER BIGINT HUGEINT UTINYINT USMALLINT UINTEGER UBIGINT UHUGEINT BIGNUM',
  number: 'FLOAT DOUBLE',
  date: 'DATE',
  'timestamp-micros': 'TIMESTAMP_TZ',
  'timestamp-nanos': 'TIMESTAMP_TZ_NS',
  'local-timestamp-micros': 'TIMESTAMP TIMESTAMP_S TIMESTAMP_MS',
  'local-timestamp-nanos': 'TIMESTAMP_NS',
  'time-micros': 'TIME',
  'time-nanos': 'TIME_NS',
  binary: 'BLOB',
};

export function resultColumn(library: DuckDb, name: string, type: ValueType): ResultColumn {
  const own = partTypeOf(library, type);
  const sqlType = sqlTypeOf(library, type);
  return typeof own === 'string' ? { name, type: own, sqlType } : { name, type: 'json', nested: own, sqlType };
}

function partTypeOf(library: DuckDb, type: ValueType): PartType {
  const kind = kindOf(library, type);
  switch (kind) {
    case 'LIST':
    case 'ARRAY':
      return { item: partTypeOf(library, type.valueType) };
    case 'STRUCT':
      return { fields: type.entryTypes.map((field, at) => [type.entryNames[at]!, partTypeOf(library, field)]) };
    case 'MAP': {
      // A row has each key as text, from which only a plain type can be restored.
      const key = columnTypeOf(kindOf(library, type.keyType), type.keyType);
      return { key: key === 'json' ? 'string' : key, value: partTypeOf(library, type.valueType) };
    }
    default:
      return columnTypeOf(kind, type);
  }
}

function columnTypeOf(kind: string, { width, scale }: ValueType): ColumnType {
  if (kind === 'DECIMAL') return `decimal(${width},${scale})`;
  const [type = 'json'] = Object.entries(KINDS).find(([, kinds]) => kinds!.split(' ').includes(kind)) ?? [];
  return type as ColumnType;
}

function sqlTypeOf(library: DuckDb, type: ValueType): string | undefined {
  const nested = (parts: readonly ValueType[], text: (...inner: string[]) => string): string | undefined => {
    const inner = parts.map((part) => sqlTypeOf(library, part));
    return inner.includes(undefined) ? undefined : text(...(inner as string[]));
  };
  switch (kindOf(library, type)) {
    case 'UNION':
    case 'SQLNULL':
      return undefined;
    case 'JSON':
      return 'JSON';
    case 'ENUM':
      return 'VARCHAR';
    case 'TIMESTAMP_TZ':
      return 'TIMESTAMPTZ';
    case 'LIST':
    case 'ARRAY':
      return nested([type.valueType], (item) => `${item}[]`);
    case 'MAP':
      return nested([type.keyType, type.valueType], (key, value) => `MAP(${key}, ${value})`);
    case 'STRUCT': {
      const fieldOf = (field: string, at: number): string => `${identifier(type.entryNames[at]!)} ${field}`;
      return nested(type.entryTypes, (...fields) => `STRUCT(${fields.map(fieldOf).join(', ')})`);
    }
    default:
      return type.toString();
  }
}
