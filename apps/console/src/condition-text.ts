import { fitsNumber, Readings } from '@synod/records';
import { SynodError } from '@synod/runtime';

const BOUNDS: Readonly<Record<string, string>> = { '>': 'gt', '>=': 'gte', '<': 'lt', '<=': 'lte' };
const JSON_SCALAR = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?|".*")$/;
const DATE = /^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d{1,3})?)?Z)?$/;

/**
 * Returns the condition that a visitor has typed for one field: a value, a bound such as `>= 7`, or the beginning of a text, as in `ab*`.
 * A value that looks like another type also finds that text, if the field may hold texts.
 * @param types types that the collection's shape allows in the field; undefined if it allows any
 * @throws {SynodError} `invalid-argument` for a malformed date or quoted text, and for a number that would be rounded
 */
export function conditionOf(typed: string, types?: ReadonlySet<string>): unknown {
  const [, operator = '', text = ''] = /^([<>]=?)?\s*(.*)$/s.exec(typed.trim()) ?? [];
  const bound = BOUNDS[operator];
  if (bound !== undefined) return { [bound]: valueOf(text, types) };
  if (text.endsWith('*')) return { startsWith: text.slice(0, -1) };
  const value = valueOf(text, types);
  const mayBeText = typeof value !== 'string' && value !== null && types?.has('string') !== false;
  return mayBeText ? new Readings([value, text]) : value;
}

/** Returns a text as a visitor must type it: in quotes only if it would otherwise read as something else. */
export function quotedIfUnclear(text: string): string {
  const isUnclear = JSON_SCALAR.test(text) || DATE.test(text) || /^$|^-?\d+n$|^[\s<>[{]|[\s*]$/.test(text);
  return isUnclear ? JSON.stringify(text) : text;
}

/** Reads a text as the type that it looks like, unless the shape excludes that type. */
function valueOf(text: string, types: ReadonlySet<string> | undefined): unknown {
  const type = typeOf(text);
  if (type !== undefined && types?.has(type) === false) {
    if (types.has('bigint') && /^-?\d+$/.test(text)) return BigInt(text);
    if (types.has('string')) return text;
  }
  if (type === 'bigint') return BigInt(text.slice(0, -1));
  if (type === 'date') return dateOf(text);
  if (type === 'number' && !fitsNumber(text))
    throw new SynodError('invalid-argument', `the number ${text} would be rounded; write ${text}n or "${text}"`);
  if (!JSON_SCALAR.test(text)) return text;
  try {
    return JSON.parse(text);
  } catch {
    throw new SynodError('invalid-argument', `${text} is not a JSON string`);
  }
}

/** Returns undefined for a text, and for null, which fits every field. */
function typeOf(text: string): 'bigint' | 'date' | 'boolean' | 'number' | undefined {
  if (/^-?\d+n$/.test(text)) return 'bigint';
  if (DATE.test(text)) return 'date';
  if (text === 'true' || text === 'false') return 'boolean';
  return JSON_SCALAR.test(text) && /^[-\d]/.test(text) ? 'number' : undefined;
}

function dateOf(text: string): Date {
  const date = new Date(text);
  // `Date` reads February 30 as a day of March.
  if (date.getUTCDate() === Number(text.slice(8, 10))) return date;
  throw new SynodError('invalid-argument', `the date ${text} does not exist; put it in quotes to find the text`);
}
