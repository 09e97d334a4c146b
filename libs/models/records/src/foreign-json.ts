// Values in the JSON that other languages write. Each is read exactly, or refused with the reason.
import { SynodError } from '@synod/runtime';
import { fitsNumber } from './exact-values';
import { parseTime } from './iso-times';
import { FieldError } from './field-error';

/** Length up to which every number without an exponent fits a double. */
const EXACT_LENGTH = 15;
/** Name of a zone after its offset, as Java's ZonedDateTime writes it. The offset alone fixes the time. */
const ZONE_NAME = /\[[\w/+:-]{1,64}\]$/;
/** Escapes, quotes, and the words that Python, Java and Go write for numbers that JSON lacks. */
const NON_FINITE = /\\.|"|\b(NaN|Infinity|Inf)\b/g;

/** @param name name of the text in an error */
export function parseJson(text: string, name: string): unknown {
  try {
    return JSON.parse(text);
  } catch (error) {
    const word = nonFiniteIn(text);
    const problem = word ? `JSON has no ${word}, so write null or a string` : (error as Error).message;
    throw new SynodError('invalid-argument', `${name} is not JSON: ${problem}`, { reason: 'invalid-json' });
  }
}

/** Reports whether a number of JSON comes back with its value, and an integer as an integer. */
export function survivesParsing(token: string): boolean {
  if (token.length <= EXACT_LENGTH && !/e/i.test(token)) return true;
  return String(Number(token)) === token || (!isInteger(token) && fitsNumber(token));
}

/** Returns the error for a number that does not survive parsing. */
export function inexactNumber(field: string, token: string): FieldError {
  const number = Number(token);
  const problem = isInteger(token)
    ? 'has more digits than a number holds: write it as in {"$bigint":"12"}'
    : number === 0 || !Number.isFinite(number)
      ? 'is outside the range of a double: write it as a string'
      : 'has more digits than a double holds: round it, or write it as a string';
  return new FieldError(field, problem, 'inexact-value');
}

/**
 * Reads the text of a `$date`; undefined if it is no time.
 * @throws {FieldError} if the time has no zone, or would be rounded
 */
export function dateOf(text: string, field: string): Date | undefined {
  const time = parseTime(text.replace(ZONE_NAME, ''));
  if (time === undefined) return undefined;
  const refusal = 'is no valid $date: it';
  if (!/^[^[]*:/.test(text)) throw new FieldError(field, `${refusal} is only a day; add a time, such as T00:00:00Z`);
  if (time.lacksZone) throw new FieldError(field, `${refusal} has no time zone; add Z, or an offset such as +08:00`);
  if (!time.isRounded) return time.date;
  const advice = 'cut it to milliseconds, or store it as a string';
  throw new FieldError(field, `${refusal} has digits below a millisecond; ${advice}`, 'inexact-value');
}

export function isInteger(text: string): boolean {
  return /^-?\d+$/.test(text);
}

/** Accepts both alphabets of RFC 4648, with or without padding and line breaks. `Buffer.from` alone would skip any other character. */
export function isBase64(text: string): boolean {
  const joined = text.replaceAll(/\r?\n/g, '');
  const bytes = Buffer.from(joined, 'base64');
  const bare = joined.length % 4 === 0 ? joined.replace(/==?$/, '') : joined;
  return bare === bytes.toString('base64').replace(/==?$/, '') || bare === bytes.toString('base64url');
}

function nonFiniteIn(text: string): string | undefined {
  if (!/NaN|Inf/.test(text)) return undefined;
  let inString = false;
  for (const [token, word] of text.matchAll(NON_FINITE)) {
    if (token === '"') inString = !inString;
    else if (word !== undefined && !inString) return word;
  }
  return undefined;
}
