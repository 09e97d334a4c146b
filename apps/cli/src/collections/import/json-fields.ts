// Parses the JSON of a file without rounding. A long number passes the parser of records as a string.
import { randomUUID } from 'node:crypto';
import { type Fields, fitsNumber, isPlain, JSON_TOKENS, parseRecordLine, parseWholeRecord } from '@synod/records';
import { SynodError } from '@synod/runtime';
import { Literal } from './literal';

/** Kind of JSON. `plain` has the tags of an export, and `extended` has MongoDB's wrappers too. */
export type Dialect = 'plain' | 'extended';

/** Prefix of a string that stands for a number. It is random, so that no string of a file has it. */
const MARK = `${randomUUID()}:`;
/** Sign of a number that may not fit, or of a `$date` in milliseconds. */
const UNUSUAL = /[:,[]\s*-?(?:[\d.]{16}|[\d.]+[eE])|"\$date"\s*:\s*[{\d-]/;

/** Returns the fields of a JSON object. A number that needs a decision is a `Literal`. */
export function parseFields(json: string, dialect: Dialect): Fields {
  return parseLine(json, dialect).record;
}

/** Parses as `parseFields` does, and reports whether the text is the stored form of the fields. */
export function parseLine(json: string, dialect: Dialect): ReturnType<typeof parseRecordLine> {
  if (json.startsWith('[') || json === '{')
    throw new SynodError('invalid-argument', 'write one JSON object on each line, or one array of objects');
  if (!UNUSUAL.test(json) || !isJson(json)) return parseRecordLine(json);
  const marked = json.replace(JSON_TOKENS, (token: string, text?: string, colon?: string, at: number = 0) => {
    if (/^[\d-]/.test(token)) return isLongInteger(token) || !fitsNumber(token) ? `"${MARK}${token}"` : token;
    // With a second dollar sign, `parseWholeRecord` leaves the object to the reader of Extended JSON.
    const isWrapper = text === '"$date"' && colon !== undefined && json[at + token.length] !== '"';
    return isWrapper && dialect === 'extended' ? '"$$date":' : token;
  });
  return { record: unmarked(parseWholeRecord(marked), dialect) as Fields, isExact: false };
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function isLongInteger(token: string): boolean {
  return /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));
}

function unmarked(value: unknown, dialect: Dialect): unknown {
  if (Array.isArray(value)) return value.map((item) => unmarked(item, dialect));
  if (isPlain(value)) for (const name of Object.keys(value)) value[name] = unmarked(value[name], dialect);
  if (typeof value !== 'string' || !value.startsWith(MARK)) return value;
  const token = value.slice(MARK.length);
  if (!isLongInteger(token)) return new Literal('decimal', token, 'number');
  // An export writes the number 2^60 as 1152921504606847000, which must come back as that number.
  const isNumber = dialect === 'plain' && String(Number(token)) === token;
  return new Literal('integer beyond 2^53', token, isNumber ? 'number' : 'bigint');
}
