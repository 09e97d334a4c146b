// Values between `map`, `combine` and `reduce`. A value is text, because the shuffle sorts by bytes, and a reducer may ask for text.
//
// Format 1 is the bare text: a string itself, or JSON with exact integers. It is all that release 0.5.0 reads and writes.
// Format 2 is the same, but ends with a mark if `values.json()` would otherwise give something else than was emitted:
//
//   text NUL 's'   a string that must not pass for a number, a boolean, null or a quoted string
//   text NUL 'n'   a bigint
//   text NUL 'u'   a Uint8Array of UTF-8; 'b' for a Buffer
//   text NUL 'r'   the JSON of records, with tags for Dates, bigints and bytes
//
// A NUL within the text becomes NUL DEL. A mark sorts before that and any other character, so the order is that of the bare texts.
import { isUtf8 } from 'node:buffer';
import { types } from 'node:util';
import { parseStored, stringifyTagged } from '@synod/records';
import { FORMATS } from '@synod/runtime';
import { badInput } from '../attempt/failure';
import type { JobSettings } from '../settings/settings';
import { bareBytes, describePart, type Encoder, refusePart, strictText } from '../values/encoding';
import { shown } from '../values/shown';
import { parseJson, stringifyJson } from '../values/exact-json';
import { PART, partsIn } from '../values/unfit-parts';

const NUL = '\0';
const ESCAPED_NUL = '\0\x7f';
const TAG = /"\$+(?:date|bigint|bytes|buffer)":/;
const SCALAR = /^\s*[-\d"tfn]/;
const WORD = /^(?:true|false|null)\s*$/;
const ZERO = 0x30;
const NINE = 0x39;
/** First letters of true, false and null. */
const WORD_STARTS = [0x74, 0x66, 0x6e];
const UNFIT = PART.instance | PART.lost;
const NEEDS = 'JSON data, Dates, bigints or bytes';

/** Conversions of the values of one job. */
export interface ValueCodec {
  readonly encode: Encoder;
  /** @throws {TypeError} if the text would lack the type of a part */
  readonly text: (encoded: string) => string;
  /** @throws {SyntaxError} for a string that is not the JSON of an object or an array */
  readonly value: (encoded: string) => unknown;
}

const BARE: ValueCodec = {
  encode: (value) =>
    bareText(value, (part) => {
      // The record is not to blame, so the job must not skip it.
      throw badInput(
        `a value for reduce has ${part}, whose type needs a finished upgrade; run "synod upgrade finalize", and submit the job again`,
      );
    }),
  text: (encoded) => encoded,
  value: parsed,
};

const MARKED: ValueCodec = { encode: markedText, text: textOf, value: valueOf };

export function valueCodec({ valueFormat }: JobSettings): ValueCodec {
  return valueFormat === FORMATS.shuffledValues ? MARKED : BARE;
}

/** Encodes a value for the reducer `distinct`, whose results are strings. */
export const distinctText: Encoder = (value) =>
  bareText(value, (part) => {
    throw new TypeError(`'distinct' gives strings, but the value has ${part}; emit text, or write a reduce function`);
  });

function bareText(value: unknown, refuseTyped: (part: string) => never): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'bigint') return String(value);
  if (types.isUint8Array(value)) return strictText(bareBytes(value));
  const parts = partsIn(value);
  if (parts === 0) return JSON.stringify(value);
  if ((parts & UNFIT) !== 0) refusePart(value, UNFIT, NEEDS);
  return (parts & PART.typed) === 0 ? stringifyJson(value)! : refuseTyped(describePart(value));
}

function markedText(value: unknown): string {
  if (typeof value === 'string') {
    if (value.includes(NUL)) return marked(value, 's');
    return looksLikeScalar(value) ? `${value}\0s` : value;
  }
  if (typeof value === 'bigint') return `${value}\0n`;
  if (typeof value === 'number')
    return Math.abs(value) > Number.MAX_SAFE_INTEGER && Number.isFinite(value) ? `${value}\0r` : String(value);
  const parts = partsIn(value);
  if (parts === 0) return JSON.stringify(value);
  if ((parts & UNFIT) !== 0) refusePart(value, UNFIT, NEEDS);
  if (parts === PART.largeBigint) return stringifyJson(value)!;
  if (types.isUint8Array(value) && isUtf8(value)) return marked(strictText(value), Buffer.isBuffer(value) ? 'b' : 'u');
  return `${stringifyTagged(value, 'the emitted value')}\0r`;
}

function looksLikeScalar(text: string): boolean {
  const first = text.charCodeAt(0);
  if (first >= ZERO) return first <= NINE || (WORD_STARTS.includes(first) && WORD.test(text));
  return SCALAR.test(text);
}

function marked(text: string, mark: string): string {
  return text.replaceAll(NUL, ESCAPED_NUL) + NUL + mark;
}

function markOf(encoded: string): string | undefined {
  const { length } = encoded;
  return length >= 2 && encoded.charCodeAt(length - 2) === 0 ? encoded[length - 1] : undefined;
}

function unmarked(encoded: string): string {
  const text = encoded.slice(0, -2);
  return text.includes(NUL) ? text.replaceAll(ESCAPED_NUL, NUL) : text;
}

function textOf(encoded: string): string {
  const mark = markOf(encoded);
  if (mark === undefined) return encoded;
  const text = unmarked(encoded);
  if (mark !== 'r' || !TAG.test(text)) return text;
  throw new TypeError(
    `a value has ${describePart(parseStored(text))}, which text would change; loop over values.json(), in a job with defineJob`,
  );
}

function valueOf(encoded: string): unknown {
  const mark = markOf(encoded);
  if (mark === undefined) return parsed(encoded);
  const text = unmarked(encoded);
  if (mark === 'r') return parseStored(text);
  if (mark === 'n') return BigInt(text);
  if (mark === 's') throw notJson(text);
  return mark === 'b' ? Buffer.from(text) : new Uint8Array(Buffer.from(text));
}

function parsed(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    throw notJson(text);
  }
}

function notJson(text: string): SyntaxError {
  return new SyntaxError(
    `values.json() got ${shown(text)}, which was emitted as a string; loop over values itself, or emit a number or an object`,
  );
}
