import type { InputColumnType } from '../../api/pipeline';
import { type ColumnType, type ColumnValues, decimalOf } from '../../cells/column-types';
import { folded, identifier } from '../sql-text';
import { NULL_TYPE, SQL_DIGITS_MAX } from '../types/sql-type';
import { INTEGERS, isWithin, KIND, NUMBERS, TIME_MARKS, TIMES } from './kinds';
import { FIELDS_MAX, type Shape } from './shape';

/** Type of a column, or the reason why it can have none. */
export type Typing = { readonly type: string } | { readonly problem: string };

/** Meaning of the texts in a column, as sets of the kinds that they may spell. Texts that spell other kinds are text. */
export interface Spelling {
  /** Kinds that become the column's type, if all texts spell them. */
  readonly detected: number;
  /** Kinds that may be meant as values or as text, so that the user must choose. */
  readonly doubted: number;
}

/** Spelling in CSV and in the names of folders, where every value is text. */
export const OF_CELLS: Spelling = { detected: NUMBERS | TIMES | KIND.boolean | KIND.empty, doubted: 0 };
export const AS_TEXT: Spelling = { detected: 0, doubted: 0 };

/** Most digits after the point with which a column is a decimal, although one of its cells looks like a printed double. */
const SHORT_SCALE_MAX = 9;
/** Most digits after the point of a narrow decimal. DuckDB multiplies those within 18 digits, and fails if a product needs more. */
const NARROW_SCALE_MAX = 4;
const NARROW_DIGITS = 15;
/** Widths of the other decimals. Each is as small as possible, because a query is refused where the branches of a CASE need over 38 digits. */
const WIDE_DIGITS = [19, 28, SQL_DIGITS_MAX];
/** Digits of the largest integer of each kind. A wider integer fails to load if it lacks room. */
const INTEGER_DIGITS: readonly (readonly [digits: number, kinds: number])[] = [
  [SQL_DIGITS_MAX, KIND.int128],
  [19, KIND.int64],
  [16, KIND.integer | KIND.smallBigint],
];

const SMALL_INTEGERS = KIND.integer | KIND.smallBigint;
/** Types without parts or digits, each with the kinds that it holds exactly. The first type that fits is chosen. */
const SCALARS: readonly (readonly [type: string, kinds: number])[] = [
  ['BOOLEAN', KIND.boolean],
  ['BIGINT', SMALL_INTEGERS | KIND.int64],
  ['HUGEINT', INTEGERS],
  ['DOUBLE', SMALL_INTEGERS | KIND.float],
  ['VARCHAR', KIND.text],
  ['BLOB', KIND.bytes],
  ['DATE', KIND.day],
  ['TIMESTAMPTZ', KIND.instant | KIND.farTime],
  ['TIMESTAMPTZ_NS', KIND.instant | KIND.nanos],
  ['TIMESTAMP', KIND.localTime | KIND.farTime],
  ['TIMESTAMP_NS', KIND.localTime | KIND.nanos],
  ['TIME', KIND.timeOfDay],
  ['TIME_NS', KIND.timeOfDay | KIND.nanos],
];
const WORDS: readonly (readonly [word: string, kinds: number])[] = [
  ['booleans', KIND.boolean],
  ['numbers', KIND.integer | KIND.float],
  ['bigints', KIND.smallBigint | KIND.int64 | KIND.int128],
  ['decimals', KIND.decimal],
  ['text', KIND.text],
  ['days', KIND.day],
  ['instants', KIND.instant],
  ['local times', KIND.localTime],
  ['times of day', KIND.timeOfDay],
  ['bytes', KIND.bytes],
  ['arrays', KIND.array],
  ['objects', KIND.object],
];
const DECLARED: Readonly<Record<keyof ColumnValues, string | undefined>> = {
  string: 'VARCHAR',
  integer: 'BIGINT',
  bigint: 'BIGINT',
  number: 'DOUBLE',
  boolean: 'BOOLEAN',
  date: 'DATE',
  timestamp: 'TIMESTAMPTZ',
  'utc-timestamp': 'TIMESTAMPTZ',
  'timestamp-micros': 'TIMESTAMPTZ',
  'timestamp-nanos': 'TIMESTAMPTZ_NS',
  'local-timestamp-micros': 'TIMESTAMP',
  'local-timestamp-nanos': 'TIMESTAMP_NS',
  'time-micros': 'TIME',
  'time-nanos': 'TIME_NS',
  binary: 'BLOB',
  json: undefined,
};

/** Returns the type of a declared column; undefined if its values must decide, as for nested data and for a decimal that is too wide. */
export function declaredType(declared: InputColumnType): string | undefined {
  const type = declared.replace('?', '') as ColumnType;
  const digits = decimalOf(type);
  if (digits === undefined) return DECLARED[type as keyof ColumnValues];
  return digits.precision > SQL_DIGITS_MAX ? undefined : `DECIMAL(${digits.precision},${digits.scale})`;
}

/**
 * Returns the type that holds all values of a shape exactly.
 * @param place name of the column or field, for the problem
 */
export function typeOf(shape: Shape, place: string, spelling: Spelling): Typing {
  const { kinds, fields, items } = shape;
  if (kinds & KIND.wide) return { problem: `${place} has more than ${FIELDS_MAX} different fields` };
  if (kinds & KIND.hugeInteger) return { problem: `${place} has an integer of more than 128 bits` };
  if (kinds & KIND.brokenText) return { problem: `${place} has a text with half of a surrogate pair` };
  if (kinds === 0) return { type: NULL_TYPE };
  if (kinds === KIND.array) {
    const item = typeOf(items!, `${place}[]`, spelling);
    return 'type' in item ? { type: `${item.type}[]` } : item;
  }
  if (kinds === KIND.object) return structType(fields, place, spelling);
  return spelledType(shape, place, spelling) ?? scalarType(kinds, shape, place);
}

/** Returns the type of a place whose texts all spell numbers, times or booleans; undefined if they are text. */
function spelledType(shape: Shape, place: string, { detected, doubted }: Spelling): Typing | undefined {
  const spelled = shape.spelled & ~KIND.empty;
  const family = [NUMBERS, TIMES, KIND.boolean].find((kinds) => isWithin(spelled, kinds));
  if (spelled === 0 || family === undefined || (family & (detected | doubted)) === 0) return undefined;
  const ask = (reason: string): Typing => ({
    problem: `${place} ${reason}; give it a type with the option types of read, or with the step typed ('string?' keeps it text)`,
  });
  const word = family === NUMBERS ? 'numbers' : 'days or times';
  if (family & doubted) return ask(`is text from a file without types, and holds only ${word}`);
  if (!isWithin(shape.spelled, detected)) return ask(`mixes ${word} and empty text`);
  if (spelled & KIND.oddTime) return ask('has a time in an unusual form');
  const own = shape.kinds & ~KIND.text;
  const typing = scalarType(own | plainKinds(spelled, shape), { ...shape, kinds: own }, place);
  return 'type' in typing ? typing : ask(typing.problem.slice(place.length + 1));
}

/** Decides whether the spelled fractions are decimals or doubles, and returns the kinds without the marks for that. */
function plainKinds(spelled: number, { scale }: Shape): number {
  const kinds = spelled & ~(KIND.printedDouble | KIND.beyondDouble);
  const needsDigits = (spelled & (KIND.beyondDouble | KIND.int64 | KIND.int128)) !== 0;
  if (needsDigits) return kinds & KIND.float ? kinds | KIND.decimal : kinds;
  const isFloat = spelled & KIND.float || (spelled & KIND.printedDouble && scale > SHORT_SCALE_MAX);
  return isFloat ? (kinds & ~KIND.decimal) | KIND.float : kinds;
}

/** Digits of the decimals at one place, and the kinds of the values whose digits are not counted. */
type Digits = Pick<Shape, 'kinds' | 'digits' | 'scale'>;

function scalarType(kinds: number, digits: Digits, place: string): Typing {
  const [type] = SCALARS.find(([, held]) => isWithin(kinds, held)) ?? [];
  if (type !== undefined) return { type };
  if (isWithin(kinds, INTEGERS | KIND.decimal)) return decimalType(digits, place);
  const words = WORDS.filter(([, some]) => kinds & some).map(([word]) => word);
  if (words.length === 1 && kinds & TIME_MARKS)
    return { problem: `${place} has nanoseconds, which SQL holds only from 1678 to 2261; round it to microseconds` };
  return { problem: `${place} mixes ${words.join(' and ')}` };
}

function decimalType({ kinds, digits, scale }: Digits, place: string): Typing {
  if (digits + scale > SQL_DIGITS_MAX)
    return { problem: `${place} has decimals that need ${digits + scale} digits, and SQL holds ${SQL_DIGITS_MAX}` };
  const [integerDigits = 0] = INTEGER_DIGITS.find(([, some]) => kinds & some) ?? [];
  const needed = Math.max(digits, integerDigits) + scale;
  const isNarrow = needed <= NARROW_DIGITS && scale <= NARROW_SCALE_MAX;
  const precision = isNarrow ? NARROW_DIGITS : (WIDE_DIGITS.find((width) => needed <= width) ?? SQL_DIGITS_MAX);
  return { type: `DECIMAL(${precision},${scale})` };
}

function structType(fields: ReadonlyMap<string, Shape>, place: string, spelling: Spelling): Typing {
  // A struct needs a field.
  if (fields.size === 0) return { type: 'JSON' };
  const entries: string[] = [];
  const seen = new Set<string>();
  for (const [name, field] of fields) {
    if (name === '' || name.includes('\0')) return { problem: `${place} has a field named ${JSON.stringify(name)}` };
    if (seen.has(folded(name))) return { problem: `${place}.${name} is also spelled in another case` };
    seen.add(folded(name));
    const typing = typeOf(field, `${place}.${name}`, spelling);
    if ('problem' in typing) return typing;
    entries.push(`${identifier(name)} ${typing.type}`);
  }
  return { type: `STRUCT(${entries.join(', ')})` };
}
