// Values of a query's result as user code sees them. Numbers follow the rules for Parquet in docs/develop/job-inputs.md.
import { badInput } from '../attempt/failure';
import { timesOfDay, timestamp } from '../input/parquet/times';
import { narrowed, parseJson } from '../values/exact-json';
import type { Chunk, DuckDb, Result, ValueType } from './duckdb';

type Convert = (value: never) => unknown;
type Refuse = (problem: string) => never;

/** Number of decimal digits that survive the way through a double. */
const DOUBLE_DIGITS = 15;
const DATE_MS_MAX = 8.64e15;
const DAY_MS = 86_400_000n;
/** Largest 64-bit integer, which stands for an infinite timestamp. */
const INFINITE = 2n ** 63n - 1n;

const same: Convert = (value) => value;
const SCALARS: Readonly<Record<string, Convert>> = {
  ...each('BOOLEAN TINYINT SMALLINT INTEGER UTINYINT USMALLINT UINTEGER BIGNUM VARCHAR ENUM SQLNULL', same),
  ...each('BIGINT UBIGINT HUGEINT UHUGEINT', narrowed),
  ...each('TIMESTAMP TIMESTAMP_TZ', ({ micros }: { micros: bigint }) => instant(micros, 6)),
  TIMESTAMP_S: ({ seconds }: { seconds: bigint }) => instant(seconds * 1_000n, 3),
  TIMESTAMP_MS: ({ millis }: { millis: bigint }) => instant(millis, 3),
  TIMESTAMP_NS: ({ nanos }: { nanos: bigint }) => instant(nanos, 9),
  DATE: ({ days }: { days: number }) => instant(BigInt(days) * DAY_MS, 3),
  TIME: ({ micros }: { micros: bigint }) => timesOfDay(BigInt64Array.of(micros), 6)[0],
  TIME_NS: ({ nanos }: { nanos: bigint }) => timesOfDay(BigInt64Array.of(nanos), 9)[0],
  DECIMAL: decimal,
  UUID: String,
  BLOB: ({ bytes }: { bytes: Uint8Array }) => new Uint8Array(bytes),
};

/**
 * Returns a function that converts a chunk of a result into rows.
 * @throws {AttemptError} if a name occurs twice, or a type has no form in JavaScript
 */
export function rowReader(library: DuckDb, result: Result): (chunk: Chunk) => Record<string, unknown>[] {
  const names = result.columnNames();
  const converters = names.map((name, at) => {
    const refuse: Refuse = (problem) => {
      throw badInput(`the column ${JSON.stringify(name)} of the query's result ${problem}`);
    };
    if (names.indexOf(name) !== at) refuse('occurs twice; give one of them another name with AS');
    if (name === '__proto__') refuse('needs another name');
    return converterOf(library, typeOf(result, at, refuse), refuse);
  });
  return (chunk) => {
    const rows = Array.from({ length: chunk.rowCount }, (): Record<string, unknown> => ({}));
    for (const [at, values] of columnsOf(library, chunk, names.length).entries()) {
      const [name, convert] = [names[at]!, converters[at]!];
      for (let row = 0; row < rows.length; row++) rows[row]![name] = convert(values[row] as never);
    }
    return rows;
  };
}

function typeOf(result: Result, column: number, refuse: Refuse): ValueType {
  try {
    return result.columnType(column);
  } catch {
    return refuse('has a type that JavaScript lacks; cast it, for example to VARCHAR');
  }
}

/** Reads all columns of a chunk. The library's own decoder of text would drop a U+FEFF at the start of a value. */
function columnsOf(library: DuckDb, chunk: Chunk, count: number): unknown[][] {
  const { prototype: text } = library.DuckDBVarCharVector;
  const { getItem } = text;
  text.getItem = function (row) {
    return library.DuckDBBlobVector.prototype.getItem.call(this, row)?.bytes.toString() ?? null;
  };
  try {
    return Array.from({ length: count }, (_, column) => chunk.getColumnValues(column));
  } finally {
    text.getItem = getItem;
  }
}

function converterOf(library: DuckDb, type: ValueType, refuse: Refuse): Convert {
  const convert = presentConverterOf(library, type, refuse);
  return convert === same ? same : (value) => (value === null ? null : convert(value));
}

/** Returns the converter of the values that are not null. */
function presentConverterOf(library: DuckDb, type: ValueType, refuse: Refuse): Convert {
  const inner = (part: ValueType): Convert => converterOf(library, part, refuse);
  const kind = type.alias === 'JSON' ? 'JSON' : (library.DuckDBTypeId[type.typeId] ?? '');
  switch (kind) {
    case 'FLOAT':
    case 'DOUBLE':
      return (value: number) =>
        Number.isFinite(value) ? value : refuse(`has the value ${value}; replace it, as in if(isfinite(x), x, NULL)`);
    case 'JSON':
      return (text: string) => {
        try {
          return parseJson(text);
        } catch (error) {
          return refuse(`has invalid JSON: ${(error as Error).message}`);
        }
      };
    case 'LIST':
    case 'ARRAY': {
      const item = inner(type.valueType);
      return ({ items }: { items: never[] }) => items.map((value) => item(value));
    }
    case 'STRUCT': {
      const { entryNames: names } = type;
      if (names.includes('')) refuse('needs names for its fields, as in {a: 1, b: 2}');
      if (names.includes('__proto__')) refuse('has a field named __proto__; select its fields, or cast it to JSON');
      const fields = type.entryTypes.map(inner);
      return ({ entries }: { entries: Record<string, never> }) =>
        Object.fromEntries(names.map((name, at) => [name, fields[at]!(entries[name]!)]));
    }
    case 'MAP': {
      const [keyOf, valueOf] = [inner(type.keyType), inner(type.valueType)];
      return ({ entries }: { entries: { key: never; value: never }[] }) =>
        Object.fromEntries(entries.map(({ key, value }) => [keyText(keyOf(key), refuse), valueOf(value)]));
    }
    case 'UNION': {
      const members = new Map(type.memberTags.map((tag, at) => [tag, inner(type.memberTypes[at]!)]));
      return ({ tag, value }: { tag: string; value: never }) => members.get(tag)!(value);
    }
    default:
      return SCALARS[kind] ?? refuse(`has the type ${kind}, which JavaScript lacks; cast it, for example to VARCHAR`);
  }
}

function keyText(key: unknown, refuse: Refuse): string {
  if (key instanceof Date) return key.toISOString();
  return typeof key === 'object' ? refuse('is a map whose keys cannot be text; use map_entries') : `${key as string}`;
}

/** Returns a Date if it holds all digits, and otherwise ISO 8601 text. @param digits decimal digits of the unit below a second */
function instant(units: bigint, digits: number): Date | string {
  if (units >= INFINITE || units <= -INFINITE) return units > 0n ? 'infinity' : '-infinity';
  const perMs = 10n ** BigInt(digits - 3);
  const ms = Number(units / perMs);
  return units % perMs === 0n && Math.abs(ms) <= DATE_MS_MAX ? new Date(ms) : timestamp(units, digits, 'Z');
}

function decimal({ value, scale }: { value: bigint; scale: number }): number | bigint | string {
  if (scale === 0) return narrowed(value);
  const digits = String(value < 0n ? -value : value).padStart(scale + 1, '0');
  const text = `${value < 0n ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`;
  return digits.replaceAll(/^0+|0+$/g, '').length <= DOUBLE_DIGITS ? Number(text) : text;
}

function each(kinds: string, convert: Convert): Record<string, Convert> {
  return Object.fromEntries(kinds.split(' ').map((kind) => [kind, convert]));
}
