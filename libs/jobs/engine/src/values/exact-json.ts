// JSON whose integers stay exact.
import { types } from 'node:util';
import { fitsNumber, lossIn } from '@synod/records';
import { type Time, timeKindOf, timeText } from './times';

/** Start of a number that may be a large integer. The smallest unsafe integer has 16 digits. */
const LONG_NUMBER = /(?:^|[\s:,[-])\d{16}/;
const INTEGER = /^-?\d+(\.0+)?$/;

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
  // A reviver makes the parser several times slower.
  return LONG_NUMBER.test(text) ? JSON.parse(text, withExactInteger) : JSON.parse(text);
}

function withExactInteger(_name: string, value: unknown, { source = '' }: { source?: string }): unknown {
  const isLong = typeof value === 'number' && !Number.isSafeInteger(value) && INTEGER.test(source);
  return isLong ? BigInt(source.split('.')[0]!) : value;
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
  return JSON.stringify(value, (_name, part: unknown) => exactPart(part));
}

/** Returns JSON as `stringifyJson` does, and writes the times of `Temporal` with the digits that they have in a table. */
export function stringifyWithTimes(value: unknown): string | undefined {
  return JSON.stringify(value, function (this: Record<string, unknown>, name, part: unknown) {
    // `part` is the result of `toJSON`.
    const isTime = typeof part === 'string' && timeKindOf(this[name]) !== undefined;
    return isTime ? timeText(this[name] as Time) : exactPart(part);
  });
}

function exactPart(part: unknown): unknown {
  if (typeof part === 'object' && types.isUint8Array(part)) return Buffer.from(part).toString('base64');
  if (typeof part !== 'bigint') return part;
  expectsBigints = true;
  return JSON.rawJSON(String(part));
}
