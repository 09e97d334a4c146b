// Values of a query's result as user code sees them. The type of a column alone decides the type of its values.
import { badInput } from '../../attempt/failure';
import { cellText } from '../../cells/converter';
import { parseJsonCell } from '../../input/json-numbers';
import { Decimal } from '../../values/decimal';
import { narrowed } from '../../values/exact-json';
import { dayAt, instantAt, localTimeAt, timeOfDayAt } from '../../values/times';
import { type Chunk, type DuckDb, kindOf, type Result, type ValueType } from '../duckdb';

type Convert = (value: never) => unknown;
type Refuse = (problem: string) => never;
/** Use of a result: as rows of later steps and of files, or as records of a collection. */
type Use = 'rows' | 'records';

/** Column whose values are converted. */
interface Place {
  readonly library: DuckDb;
  readonly use: Use;
  readonly refuse: Refuse;
}

/** Largest 64-bit integer, which stands for an infinite timestamp. */
const INFINITE = 2n ** 63n - 1n;

const same: Convert = (value) => value;
const SCALARS: Readonly<Record<string, Convert>> = {
  ...each('BOOLEAN TINYINT SMALLINT INTEGER UTINYINT USMALLINT UINTEGER BIGNUM VARCHAR ENUM SQLNULL', same),
  DECIMAL: ({ value, scale }: { value: bigint; scale: number }) => Decimal.ofUnits(value, scale),
  UUID: String,
  BLOB: ({ bytes }: { bytes: Uint8Array }) => new Uint8Array(bytes),
};
/** Converters of times. Each throws a `RangeError` for a time that `Temporal` cannot hold. */
const TIMES: Readonly<Record<string, Convert>> = {
  DATE: ({ days }: { days: number }) => dayAt(days),
  TIMESTAMP_TZ: ({ micros }: { micros: bigint }) => instantAt(micros * 1_000n),
  TIMESTAMP_TZ_NS: ({ nanos }: { nanos: bigint }) => instantAt(finite(nanos)),
  TIMESTAMP_S: ({ seconds }: { seconds: bigint }) => localTimeAt(seconds * 1_000_000_000n),
  TIMESTAMP_MS: ({ millis }: { millis: bigint }) => localTimeAt(millis * 1_000_000n),
  TIMESTAMP: ({ micros }: { micros: bigint }) => localTimeAt(micros * 1_000n),
  TIMESTAMP_NS: ({ nanos }: { nanos: bigint }) => localTimeAt(finite(nanos)),
  TIME: ({ micros }: { micros: bigint }) => timeOfDayAt(micros * 1_000n),
  TIME_NS: ({ nanos }: { nanos: bigint }) => timeOfDayAt(nanos),
};

/**
 * Returns a function that converts a chunk of a result into rows.
 * @throws {AttemptError} if a name occurs twice, or a type has no form in JavaScript
 */
export function rowReader(library: DuckDb, result: Result, use: Use): (chunk: Chunk) => Record<string, unknown>[] {
  const names = result.columnNames();
  const converters = names.map((name, at) => {
    const refuse: Refuse = (problem) => {
      throw badInput(`the column ${JSON.stringify(name)} of the query's result ${problem}`);
    };
    if (names.indexOf(name) !== at) refuse('occurs twice; give one of them another name with AS');
    if (name === '__proto__') refuse('needs another name');
    return converterOf(typeOf(result, at, refuse), { library, use, refuse });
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

function converterOf(type: ValueType, place: Place): Convert {
  const convert = presentConverterOf(type, place);
  return convert === same ? same : (value) => (value === null ? null : convert(value));
}

/** Returns the converter of the values that are not null. */
function presentConverterOf(type: ValueType, place: Place): Convert {
  const { library, use, refuse } = place;
  const inner = (part: ValueType): Convert => converterOf(part, place);
  const kind = kindOf(library, type);
  if (Object.hasOwn(TIMES, kind)) return timeConverter(TIMES[kind]!, refuse);
  switch (kind) {
    case 'BIGINT':
    case 'UBIGINT':
    case 'HUGEINT':
    case 'UHUGEINT':
      return use === 'rows' ? narrowed : recordIntegers(refuse);
    case 'FLOAT':
    case 'DOUBLE':
      return (value: number) =>
        Number.isFinite(value) ? value : refuse(`has the value ${value}; replace it, as in if(isfinite(x), x, NULL)`);
    case 'JSON':
      return (text: string) => {
        try {
          return parseJsonCell(text);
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
      // A key becomes text, which a record always holds.
      const keyOf = converterOf(type.keyType, { ...place, use: 'rows' });
      const valueOf = inner(type.valueType);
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
  return cellText(key) ?? refuse('is a map whose keys cannot be text; use map_entries');
}

/** In a collection, numbers and bigints never compare equal, and do not sort together. So a column may not have both. */
function recordIntegers(refuse: Refuse): Convert {
  let first: number | bigint | undefined;
  return (value: bigint) => {
    const integer = narrowed(value);
    first ??= integer;
    if (typeof integer === typeof first) return integer;
    return refuse(
      `has the integers ${first} and ${integer}, and a collection would hold one as a number and one as a bigint; cast it to BIGNUM for bigints, or to VARCHAR`,
    );
  };
}

function timeConverter(convert: Convert, refuse: Refuse): Convert {
  return (value) => {
    try {
      return convert(value);
    } catch (error) {
      const remedy = 'cast it to VARCHAR, or replace it, as in if(isfinite(x), x, NULL)';
      return refuse(`has a value that JavaScript lacks: ${(error as Error).message}; ${remedy}`);
    }
  };
}

function finite(nanos: bigint): bigint {
  if (nanos >= INFINITE || nanos <= -INFINITE) throw new RangeError('a time is infinite');
  return nanos;
}

function each(kinds: string, convert: Convert): Record<string, Convert> {
  return Object.fromEntries(kinds.split(' ').map((kind) => [kind, convert]));
}
