import { SynodError } from '@synod/runtime';

const BOUNDS: Readonly<Record<string, string>> = { '>': 'gt', '>=': 'gte', '<': 'lt', '<=': 'lte' };
const JSON_SCALAR = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?|".*")$/;
const DATE = /^\d{4}-\d\d-\d\d(T\d\d:\d\d(:\d\d(\.\d{1,3})?)?Z)?$/;

/**
 * Returns the condition that a visitor has typed for one field: a value, a bound such as `>= 7`, or the beginning of a text, as in `ab*`.
 * @throws {SynodError} `invalid-argument` for a malformed date or quoted text
 */
export function conditionOf(typed: string): unknown {
  const [, operator = '', text = ''] = /^([<>]=?)?\s*(.*)$/s.exec(typed.trim()) ?? [];
  const bound = BOUNDS[operator];
  if (bound !== undefined) return { [bound]: valueOf(text) };
  return text.endsWith('*') ? { startsWith: text.slice(0, -1) } : valueOf(text);
}

/** Returns a text as a visitor must type it: in quotes only if it would otherwise read as something else. */
export function quotedIfUnclear(text: string): string {
  const isUnclear = JSON_SCALAR.test(text) || DATE.test(text) || /^$|^-?\d+n$|^[\s<>[{]|[\s*]$/.test(text);
  return isUnclear ? JSON.stringify(text) : text;
}

function valueOf(text: string): unknown {
  if (/^-?\d+n$/.test(text)) return BigInt(text.slice(0, -1));
  if (DATE.test(text)) return dateOf(text);
  if (!JSON_SCALAR.test(text)) return text;
  try {
    return JSON.parse(text);
  } catch {
    throw new SynodError('invalid-argument', `${text} is not a JSON string`);
  }
}

function dateOf(text: string): Date {
  const date = new Date(text);
  // `Date` reads February 30 as a day of March.
  if (date.getUTCDate() === Number(text.slice(8, 10))) return date;
  throw new SynodError('invalid-argument', `the date ${text} does not exist; put it in quotes to find the text`);
}
