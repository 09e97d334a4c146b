import { decodeDependents } from '@synod/messages';
import { topNamesOf } from './conditions/unclear-paths';
import { flatMapped } from './flat-mapped';
import { recordOf } from './layout';
import { type Fields, parseStored, stringifyName } from './record-json';
import type { StoredRow } from './step-view';

interface Name {
  readonly text: string;
  /** Stored form, with its quotes. */
  readonly json: Buffer;
}

/** Whole fields at the end of a record. */
interface Tail {
  /** Offset of the first of these fields. */
  readonly start: number;
  /** Number of wanted names among them. */
  readonly nameCount: number;
}

const QUOTE = 0x22;
const COMMA = 0x2c;
const POINT = 0x2e;
const ZERO = 0x30;
const COLON = 0x3a;
const OPEN_BRACKET = 0x5b;
const BACKSLASH = 0x5c;
const CLOSE_BRACKET = 0x5d;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;
const DATE_START = Buffer.from('{"$date":"');
/** Number of names above which the whole record is parsed, because each field is compared with each name. */
const NAMES_MAX = 8;
/** Number of digits that a double always holds exactly. */
const DIGITS_MAX = 15;
/** Length up to which a loop finds the end of a string faster than `indexOf`. */
const LOOP_BYTES_MAX = 32;
/** Most of a large record is usually one list or text. The short fields after it are found from the end, within `tailBytes`. */
const LARGE_RECORD = { bytesMin: 2_048, tailBytes: 384 };

/**
 * Parses a few fields of stored records, and skips the others without checking them. It relies on `stringifyRecord`, which writes each
 * name once and in one spelling.
 */
export class FieldPicker {
  private readonly names: readonly Name[] | undefined;

  constructor(paths: readonly string[]) {
    const names = new Set(flatMapped(paths, topNamesOf));
    if (names.size <= NAMES_MAX && !names.has('__proto__'))
      this.names = [...names].map((text) => ({ text, json: Buffer.from(stringifyName(text)) }));
  }

  /**
   * Returns a record that has the same values at the paths as the stored one, in every reading of them.
   * @throws {SynodError} `corrupt`
   */
  pick(row: Pick<StoredRow, 'key' | 'value' | 'bytes' | 'start' | 'end'>): Fields {
    const { bytes, start, end } = row;
    const json = bytes[start] === 0 ? start + 1 : end - decodeDependents(row.key, row.value).rest.length;
    return (this.names && pickFrom(bytes, json, end, this.names)) ?? recordOf(row);
  }
}

/** Parses the text from `start` up to `limit`. Returns undefined if it cannot follow the text. */
function pickFrom(json: Buffer, start: number, limit: number, names: readonly Name[]): Fields | undefined {
  if (json[start] !== OPEN_BRACE) return undefined;
  const fields: Fields = {};
  const tail = limit - start < LARGE_RECORD.bytesMin ? undefined : tailOf(json, limit, names);
  for (let at = start + 1, missing = names.length; json[at] === QUOTE;) {
    if (missing === tail?.nameCount) at = Math.max(at, tail.start);
    const colon = closingQuote(json, at, limit) + 1;
    const end = valueEnd(json, colon + 1, limit);
    if (json[colon] !== COLON || end >= limit) return undefined;
    const name = nameIn(json, at, colon, names);
    if (name !== undefined) {
      fields[name] =
        numberIn(json, colon + 1, end) ??
        dateIn(json, colon + 1, end) ??
        parseStored(json.toString('utf8', colon + 1, end));
      missing--;
    }
    if (missing === 0 || json[end] !== COMMA) return fields;
    at = end + 1;
  }
  return undefined;
}

/** Reads the last fields of a record backwards. Returns undefined if no wanted name is among them. */
function tailOf(json: Buffer, limit: number, names: readonly Name[]): Tail | undefined {
  if (json[limit - 1] !== CLOSE_BRACE) return undefined;
  const floor = limit - LARGE_RECORD.tailBytes;
  let start = limit;
  let nameCount = 0;
  for (let at = limit - 2, depth = 0; at > floor && nameCount < names.length; at--) {
    const byte = json[at];
    if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) depth++;
    else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) depth--;
    else if (byte === QUOTE) {
      const end = at + 1;
      at = openingQuote(json, at, floor);
      const isName = at > floor && depth === 0 && json[end] === COLON;
      if (isName && nameIn(json, at, end, names) !== undefined) {
        start = at;
        nameCount++;
      }
    }
  }
  return nameCount === 0 ? undefined : { start, nameCount };
}

function nameIn(json: Buffer, start: number, end: number, names: readonly Name[]): string | undefined {
  for (const name of names) {
    if (name.json.length !== end - start) continue;
    let at = start;
    while (at < end && json[at] === name.json[at - start]) at++;
    if (at === end) return name.text;
  }
  return undefined;
}

/** Returns the offset of the comma or brace after a value; at least `limit` if there is none. */
function valueEnd(json: Buffer, start: number, limit: number): number {
  let at = start;
  for (let depth = 0; at < limit; at++) {
    const byte = json[at];
    if (byte === QUOTE) at = closingQuote(json, at, limit);
    else if (depth === 0 && (byte === COMMA || byte === CLOSE_BRACE)) break;
    else if (byte === OPEN_BRACE || byte === OPEN_BRACKET) depth++;
    else if (byte === CLOSE_BRACE || byte === CLOSE_BRACKET) depth--;
  }
  return at;
}

/** Returns the offset of the quote that ends a string; `limit` if there is none. */
function closingQuote(json: Buffer, opening: number, limit: number): number {
  for (let at = opening + 1; at < limit;) {
    for (const stop = Math.min(limit, at + LOOP_BYTES_MAX); at < stop; at++) {
      const byte = json[at];
      if (byte === QUOTE) return at;
      if (byte === BACKSLASH) at++;
    }
    const quote = json.indexOf(QUOTE, at);
    if (quote < 0 || quote >= limit) break;
    let backslashes = 0;
    while (json[quote - 1 - backslashes] === BACKSLASH) backslashes++;
    if (backslashes % 2 === 0) return quote;
    at = quote + 1;
  }
  return limit;
}

/** Returns the offset of the quote that begins a string; `floor` if it does not lie above `floor`. */
function openingQuote(json: Buffer, closing: number, floor: number): number {
  let at = closing - 1;
  // Every quote inside a string follows a backslash, and the opening one never does.
  while (at > floor && (json[at] !== QUOTE || json[at - 1] === BACKSLASH)) at--;
  return at;
}

/** Returns the value of a decimal without a sign or an exponent; undefined for any other text. */
function numberIn(json: Buffer, start: number, end: number): number | undefined {
  if (end === start) return undefined;
  let digits = 0;
  /** Power of ten of the places so far; 0 before the point. */
  let scale = 0;
  for (let at = start; at < end; at++) {
    const digit = (json[at] as number) - ZERO;
    if (digit >= 0 && digit <= 9) {
      digits = 10 * digits + digit;
      scale *= 10;
    } else if (json[at] === POINT && scale === 0) scale = 1;
    else return undefined;
  }
  if (end - start > DIGITS_MAX) return Number(json.toString('latin1', start, end));
  // Both numbers are exact, so the division rounds as a parser does.
  return scale === 0 ? digits : digits / scale;
}

/** Returns the value of a stored date; undefined for any other text. */
function dateIn(json: Buffer, start: number, end: number): Date | undefined {
  for (let at = 0; at < DATE_START.length; at++) if (json[start + at] !== DATE_START[at]) return undefined;
  return new Date(json.toString('latin1', start + DATE_START.length, end - '"}'.length));
}
