import type { InputColumnType } from '../../api/pipeline';
import { folded, identifier } from '../sql-text';
import { NULL_TYPE } from './branch';
import { FIELDS_MAX, KIND, scaleOf, type Shape } from './shape';

/** Type of a column, or the reason why it can have none. */
export type ColumnType = { readonly sql: string } | { readonly problem: string };

/** Maximum number of digits of a decimal in DuckDB. */
export const DIGITS_MAX = 38;
const CELLS = KIND.emptyCell | KIND.integerCell | KIND.int64Cell | KIND.floatCell | KIND.decimalCells;
const SMALL_INTEGERS = KIND.integer | KIND.smallBigint;
/** Types of values that are not nested, each with the kinds that it holds exactly. The first type that fits is chosen. */
const SCALARS: readonly (readonly [sql: string, kinds: number])[] = [
  ['BOOLEAN', KIND.boolean],
  ['BIGINT', SMALL_INTEGERS | KIND.int64],
  ['HUGEINT', SMALL_INTEGERS | KIND.int64 | KIND.int128],
  ['DOUBLE', SMALL_INTEGERS | KIND.float],
  ['VARCHAR', KIND.text | CELLS],
  ['TIMESTAMPTZ', KIND.date],
  ['BLOB', KIND.bytes],
];
const WORDS: readonly (readonly [word: string, kinds: number])[] = [
  ['booleans', KIND.boolean],
  ['numbers', KIND.integer | KIND.float],
  ['bigints', KIND.smallBigint | KIND.int64 | KIND.int128],
  ['text', KIND.text | CELLS],
  ['dates', KIND.date],
  ['bytes', KIND.bytes],
  ['arrays', KIND.array],
  ['objects', KIND.object],
];
const DECLARED = {
  string: 'VARCHAR',
  integer: 'BIGINT',
  bigint: 'BIGINT',
  number: 'DOUBLE',
  boolean: 'BOOLEAN',
  date: 'DATE',
  timestamp: 'TIMESTAMPTZ',
  'utc-timestamp': 'TIMESTAMPTZ',
} as const;

/** Returns the type of a column that `read` has converted. */
export function declaredType(type: InputColumnType): string {
  return DECLARED[type.replace('?', '') as keyof typeof DECLARED];
}

/** Returns the type for a column of CSV whose cells are all numbers or empty. */
export function numberCellsType(kinds: number): string | undefined {
  const filled = kinds & ~KIND.emptyCell;
  if (kinds === 0) return undefined;
  const integers = KIND.integerCell | KIND.int64Cell;
  if (isWithin(filled, integers)) return 'BIGINT';
  if (isWithin(filled, integers | KIND.decimalCells)) return `DECIMAL(38,${scaleOf(filled)})`;
  return isWithin(filled, KIND.integerCell | KIND.decimalCells | KIND.floatCell) ? 'DOUBLE' : undefined;
}

/**
 * Returns the type that holds all values of a shape exactly.
 * @param place name of the column or field, for the problem
 * @param use `stored` for the table into which DuckDB reads the JSON, and `shown` for the view. Only a cast decodes bytes, and only a
 * view can leave the type of a place without values open.
 */
export function columnType({ kinds, fields, items }: Shape, place: string, use: 'stored' | 'shown'): ColumnType {
  if (kinds & KIND.wide) return { problem: `${place} has more than ${FIELDS_MAX} different fields` };
  if (kinds & KIND.hugeInteger) return { problem: `${place} has an integer of more than 128 bits` };
  if (kinds & KIND.brokenText) return { problem: `${place} has a text with half of a surrogate pair` };
  if (use === 'stored' && isWithin(kinds, KIND.bytes)) return { sql: 'VARCHAR' };
  if (kinds === 0) return { sql: NULL_TYPE };
  if (kinds === KIND.array) {
    const item = columnType(items!, `${place}[]`, use);
    return 'sql' in item ? { sql: `${item.sql}[]` } : item;
  }
  if (kinds === KIND.object) return structType(fields, place, use);
  const [sql] = SCALARS.find(([, held]) => isWithin(kinds, held)) ?? [];
  if (sql !== undefined) return { sql };
  const words = WORDS.filter(([, some]) => kinds & some).map(([word]) => word);
  return { problem: `${place} mixes ${words.join(' and ')}` };
}

function structType(fields: ReadonlyMap<string, Shape>, place: string, use: 'stored' | 'shown'): ColumnType {
  // A struct needs a field.
  if (fields.size === 0) return { sql: 'JSON' };
  const entries: string[] = [];
  const seen = new Set<string>();
  for (const [name, field] of fields) {
    if (name === '' || name.includes('\0')) return { problem: `${place} has a field named ${JSON.stringify(name)}` };
    if (seen.has(folded(name))) return { problem: `${place}.${name} is also spelled in another case` };
    seen.add(folded(name));
    const type = columnType(field, `${place}.${name}`, use);
    if ('problem' in type) return type;
    entries.push(`${identifier(name)} ${type.sql}`);
  }
  return { sql: `STRUCT(${entries.join(', ')})` };
}

function isWithin(kinds: number, held: number): boolean {
  return (kinds & ~held) === 0;
}
