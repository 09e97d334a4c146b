// JSON for the rows of pipelines and SQL. `JSON.parse` makes a double of every number, so a number that this may change is read from its text.
import { fitsNumber, isPlain } from '@synod/records';
import { type ColumnType, decimalOf, PRECISION_MAX } from '../cells/column-types';
import { type Decimal, exactNumber, parseDecimal } from '../values/decimal';
import { shown } from '../values/shown';

/** Run of 16 digits. With each one written out, V8 skips through a record of 130 bytes in 90 ns; with `{16}`, it takes 630 ns. */
const MANY_DIGITS = new RegExp('[\\d.]'.repeat(16), 'g');
/** End of a number that may lie beyond the range of a double. As an alternative in `MANY_DIGITS`, it would cost twice as much. */
const LARGE_EXPONENT = /[eE][+-]?\d\d\d+\s*(?:[,}\]]|$)/;
const INTEGER = /^(-?\d+)(?:\.0+)?$/;
/** Whole number that is written in another way than JavaScript prints it, such as `1.0`, `1e3` or `-0`. */
const ODD_INTEGER = /:\s*(?:-?\d+\.0+[\s,}]|-?[\d.]+[eE]|-0[\s,}])/;

/** Number of a file, before its column has given it a type. */
class Digits {
  constructor(readonly text: string) {}
}

/** Columns of the records. */
export interface JsonColumns {
  readonly types: Readonly<Record<string, ColumnType>>;
  /** Use of the fields that have no type. The caller drops them, or keeps them in rows of files or of the store. */
  readonly others: 'dropped' | 'of files' | 'of the store';
}

/**
 * Returns a parser whose result has the numbers of the text. In a column with a type, it gives the text of a number where a double would not
 * do, for the converter. Elsewhere, a long integer is a bigint.
 * The parser throws a `RangeError` for any other number without a type that a double would change.
 */
export function rowJsonParser({ types, others }: JsonColumns): (text: string) => unknown {
  const names = Object.keys(types);
  const texts = names.filter((name) => types[name] === 'string');
  const decimals = names.filter((name) => decimalOf(types[name]!) !== undefined);
  const keepsDigits = decimals.length > 0 || Object.values(types).includes('json');
  const needsDigits = (record: Record<string, unknown>, text: string): boolean =>
    texts.some(
      (name) => typeof record[name] === 'number' && (!Number.isSafeInteger(record[name]) || ODD_INTEGER.test(text)),
    ) || decimals.some((name) => typeof record[name] === 'number' && Math.abs(record[name]) > Number.MAX_SAFE_INTEGER);
  const untyped = (value: unknown, field?: string): unknown =>
    withNumbers(value, (text) => numberOf(text) ?? refuse(text, field, value instanceof Digits, others));
  return (text) => {
    if (!mayChange(text, keepsDigits)) {
      const quick: unknown = JSON.parse(text);
      if (typeof quick !== 'object' || quick === null) return quick;
      if (!needsDigits(quick as Record<string, unknown>, text)) return quick;
    }
    const record = parseDigits(text);
    if (!isPlain(record)) return untyped(record);
    for (const [name, value] of Object.entries(record)) {
      if (Object.hasOwn(types, name)) record[name] = cellOf(value, types[name]!);
      else if (others !== 'dropped') record[name] = untyped(value, name);
    }
    return record;
  };
}

/** Parses the text of a cell of the type `json`. A number that a double would change is a bigint or a `Decimal`. */
export function parseJsonCell(text: string): unknown {
  return mayChange(text, true) ? cellOf(parseDigits(text), 'json') : JSON.parse(text);
}

/**
 * Reports whether JSON may have a number that needs its text. A reviver makes the parser several times slower.
 * @param keepsDigits whether the 17 digits that C prints for a double must stay
 */
function mayChange(json: string, keepsDigits: boolean): boolean {
  if (LARGE_EXPONENT.test(json)) return true;
  MANY_DIGITS.lastIndex = 0;
  while (MANY_DIGITS.test(json)) {
    let start = MANY_DIGITS.lastIndex;
    let end = start;
    while (start > 0 && isInNumber(json.charCodeAt(start - 1))) start--;
    while (end < json.length && isInNumber(json.charCodeAt(end))) end++;
    MANY_DIGITS.lastIndex = end;
    // After any other character, the digits belong to a string, such as an id.
    if (start > 0 && !':,[ \t\r\n'.includes(json[start - 1]!)) continue;
    const token = json.slice(start, end);
    const number = Number(token);
    if (Math.abs(number) > Number.MAX_SAFE_INTEGER && INTEGER.test(token)) return true;
    if (String(number) === token) continue;
    if (keepsDigits || !(number.toPrecision(17) === token || fitsNumber(token))) return true;
  }
  return false;
}

/** Reports whether a character is a digit, a point, a sign or an `e`. */
function isInNumber(code: number): boolean {
  return (code >= 0x30 && code <= 0x39) || code === 0x2e || code === 0x2d || code === 0x2b || (code | 0x20) === 0x65;
}

function parseDigits(json: string): unknown {
  return JSON.parse(json, (_name, value: unknown, { source }: { source?: string } = {}) =>
    typeof value === 'number' ? new Digits(source!) : value,
  );
}

function cellOf(value: unknown, type: ColumnType): unknown {
  if (!(value instanceof Digits) || type === 'json') return withNumbers(value, withAllDigits);
  return type === 'string' || decimalOf(type) !== undefined ? value.text : (numberOf(value.text) ?? value.text);
}

/** Replaces the numbers in a value, in place. */
function withNumbers(value: unknown, read: (text: string) => unknown): unknown {
  if (value instanceof Digits) return read(value.text);
  if (typeof value !== 'object' || value === null) return value;
  const parts = value as Record<string, unknown>;
  for (const name of Object.keys(parts)) parts[name] = withNumbers(parts[name], read);
  return parts;
}

/** Returns a number, or a bigint for a long integer; undefined if neither has the value of the text. */
function numberOf(text: string): number | bigint | undefined {
  const number = Number(text);
  const whole = Number.isSafeInteger(number) ? undefined : INTEGER.exec(text)?.[1];
  if (whole !== undefined) return BigInt(whole);
  return String(number) === text || fitsNumber(text) ? number : undefined;
}

/** Returns a value that prints the digits of the text, even if C might have printed them for a double. */
function withAllDigits(text: string): number | bigint | Decimal {
  const number = numberOf(text);
  if (typeof number === 'bigint' || String(number) === text) return number!;
  const decimal = parseDecimal(text);
  return decimal === undefined ? (number ?? refuseHuge(text)) : (exactNumber(decimal) ?? decimal);
}

function refuse(text: string, field: string | undefined, isColumn: boolean, others: JsonColumns['others']): never {
  const place = field === undefined ? '' : ` in ${shown(field)}`;
  const remedy =
    others === 'of the store' || field === undefined
      ? "read the records with format: 'text', and parse them yourself"
      : `give the column the type '${isColumn ? typeFor(text) : 'json'}' in input.columns`;
  throw new RangeError(`the number ${text.slice(0, 80)}${place} would become ${Number(text)}; ${remedy}`);
}

/** Returns a type that holds a number. It leaves room for the other numbers of the column. */
function typeFor(text: string): string {
  const decimal = parseDecimal(text);
  if (decimal === undefined) return 'string';
  const digits = Math.max(decimal.scale, String(decimal.abs().units).length);
  return digits > PRECISION_MAX ? 'string' : `decimal(${digits > 38 ? PRECISION_MAX : 38},${decimal.scale})`;
}

function refuseHuge(text: string): never {
  throw new RangeError(`the number ${text.slice(0, 80)} has too many digits for a Decimal`);
}
