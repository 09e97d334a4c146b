// The type of a column whose files differ. DuckDB's own choice would round decimals, and take a local time for an instant.
import { folded } from '../sql-text';
import { decimalDigits, type Field, NULL_TYPE, SQL_DIGITS_MAX, type SqlType } from './sql-type';

/** Integer types from the narrowest on, each with the bits of its largest value, and the digits that it may need. */
const INTEGERS = [
  { name: 'TINYINT', bits: 7, digits: 3 },
  { name: 'UTINYINT', bits: 8, digits: 3 },
  { name: 'SMALLINT', bits: 15, digits: 5 },
  { name: 'USMALLINT', bits: 16, digits: 5 },
  { name: 'INTEGER', bits: 31, digits: 10 },
  { name: 'UINTEGER', bits: 32, digits: 10 },
  { name: 'BIGINT', bits: 63, digits: 19 },
  { name: 'UBIGINT', bits: 64, digits: 20 },
  { name: 'HUGEINT', bits: 127, digits: 39 },
] as const;
/** Lists of types in which each holds the values of those before it. */
const WIDENINGS: readonly (readonly string[])[] = [
  ['FLOAT', 'DOUBLE'],
  ['TIMESTAMP', 'TIMESTAMP_NS'],
  ['TIMESTAMPTZ', 'TIMESTAMPTZ_NS'],
  ['TIME', 'TIME_NS'],
  ['UUID', 'VARCHAR'],
];

/**
 * Returns the type that holds the values of two types; undefined if there is none. A struct gets the fields of both.
 * A few values may not fit, such as a 64-bit integer in a double. `converted` fails the query for those.
 */
export function unitedType(a: SqlType, b: SqlType): SqlType | undefined {
  if (a === b || b === NULL_TYPE) return a;
  if (a === NULL_TYPE) return b;
  if (typeof a === 'string') return typeof b === 'string' ? unitedScalar(a, b) : undefined;
  if (typeof b === 'string') return undefined;
  if ('fields' in a) return 'fields' in b ? unitedStruct(a.fields, b.fields) : undefined;
  if ('item' in a) {
    const item = 'item' in b ? unitedType(a.item, b.item) : undefined;
    return item === undefined ? undefined : { item };
  }
  if (!('key' in b)) return undefined;
  const key = unitedType(a.key, b.key);
  const value = unitedType(a.value, b.value);
  return key === undefined || value === undefined ? undefined : { key, value };
}

/** Returns the bits of the largest value of an integer type; undefined for any other type. */
export function integerBits(type: SqlType): number | undefined {
  return INTEGERS.find(({ name }) => name === type)?.bits;
}

/** Returns the digits before and after the point that a decimal or an integer may have; undefined for any other type. */
export function exactDigits(type: SqlType): { readonly whole: number; readonly scale: number } | undefined {
  const decimal = decimalDigits(type);
  if (decimal !== undefined) return { whole: decimal.precision - decimal.scale, scale: decimal.scale };
  const integer = INTEGERS.find(({ name }) => name === type);
  return integer && { whole: integer.digits, scale: 0 };
}

function unitedStruct(a: readonly Field[], b: readonly Field[]): SqlType | undefined {
  const fields = new Map(a);
  for (const [name, type] of b) {
    const united = unitedType(fields.get(name) ?? NULL_TYPE, type);
    if (united === undefined) return undefined;
    fields.set(name, united);
  }
  // DuckDB cannot tell `zip` from `ZIP`.
  return new Set(fields.keys().map(folded)).size === fields.size ? { fields: [...fields] } : undefined;
}

function unitedScalar(a: string, b: string): string | undefined {
  const widening = WIDENINGS.find((types) => types.includes(a) && types.includes(b));
  if (widening !== undefined) return widening.findLast((type) => type === a || type === b);
  const integers = [a, b].flatMap((type) => integerBits(type) ?? []);
  if (integers.length === 2) {
    const isSigned = !a.startsWith('U') || !b.startsWith('U');
    const holds = ({ name, bits }: (typeof INTEGERS)[number]): boolean =>
      bits >= Math.max(...integers) && !(isSigned && name.startsWith('U'));
    return INTEGERS.find(holds)!.name;
  }
  if (integers.length === 1 && [a, b].some((type) => type === 'FLOAT' || type === 'DOUBLE')) return 'DOUBLE';
  const first = exactDigits(a);
  const second = exactDigits(b);
  if (first === undefined || second === undefined) return undefined;
  const scale = Math.max(first.scale, second.scale);
  return `DECIMAL(${Math.min(SQL_DIGITS_MAX, Math.max(first.whole, second.whole) + scale)},${scale})`;
}
