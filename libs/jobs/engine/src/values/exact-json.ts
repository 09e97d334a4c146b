// JSON whose integers stay exact. Node 20 shows a reviver only the rounded number, so large integers pass the native functions as strings.
import { randomUUID } from 'node:crypto';
import { types } from 'node:util';
import { fitsNumber, lossIn } from '@synod/records';

/** Prefix of a string that stands for an integer. It is random, so that no string of the input has it. */
const MARK = `integer-${randomUUID()}:`;
const MARKED = new RegExp(`"${MARK}(-?\\d+)"`, 'g');
/** Start of a number that may be a large integer. The smallest unsafe integer has 16 digits. */
const LONG_NUMBER = /(?:^|[\s:,[-])\d{16}/;
const INTEGER = /^-?\d+(\.0+)?$/;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Returns an integer as a number if it lies within ±(2^53 - 1), where no two integers share a double. */
export function narrowed(integer: bigint): number | bigint {
  const number = Number(integer);
  return Number.isSafeInteger(number) ? number : integer;
}

/**
 * Parses JSON. An integer beyond ±(2^53 - 1) becomes a bigint.
 * @throws {SyntaxError} as `JSON.parse` does
 */
export function parseJson(text: string): unknown {
  const rounded: unknown = JSON.parse(text);
  if (!LONG_NUMBER.test(text)) return rounded;
  const marked = text.replace(STRING_OR_NUMBER, (token) =>
    token.length >= 16 && INTEGER.test(token) && !Number.isSafeInteger(Number(token))
      ? `"${MARK}${token.split('.')[0]}"`
      : token,
  );
  if (marked.length === text.length) return rounded;
  return JSON.parse(marked, (_name, value: unknown) =>
    typeof value === 'string' && value.startsWith(MARK) ? BigInt(value.slice(MARK.length)) : value,
  );
}

/** Describes the first part of valid JSON that `parseJson` loses; undefined if it loses nothing. */
export function lossInJson(text: string): string | undefined {
  return lossIn(text, (token) => INTEGER.test(token) || fitsNumber(token));
}

/** Whether a value with a bigint has been written. A failed `JSON.stringify` is slow, and the values of a job are alike. */
let expectsBigints = false;

/** Returns JSON as `JSON.stringify` does, but writes a bigint as a number with all its digits, and a `Uint8Array` as base64. */
export function stringifyJson(value: unknown): string | undefined {
  if (!expectsBigints) {
    try {
      const json = JSON.stringify(value) as string | undefined;
      // A `Uint8Array` has become an object of its indexes.
      if (json === undefined || !/\{(?:"0":\d|\})/.test(json)) return json;
    } catch {
      // Any other error occurs again below.
    }
  }
  expectsBigints = false;
  const json = JSON.stringify(value, (_name, part: unknown) => {
    if (typeof part === 'object' && types.isUint8Array(part)) return Buffer.from(part).toString('base64');
    if (typeof part !== 'bigint') return part;
    expectsBigints = true;
    return `${MARK}${part}`;
  }) as string | undefined;
  return expectsBigints ? json?.replace(MARKED, '$1') : json;
}
