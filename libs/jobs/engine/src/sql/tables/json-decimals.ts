// A line has text for each decimal, and DuckDB would round a long number while it parses the line. So a value of the type JSON that has
// decimals reaches DuckDB as one text, in which they are numbers again. Only the query's task knows which values have that type.
import { createReadStream, createWriteStream, renameSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream/promises';
import { isPlain } from '@synod/records';
import { PRIVATE_FILE } from '@synod/runtime';
import type { Field, SqlType } from '../types/sql-type';
import { KIND } from './kinds';
import type { Shape } from './shape';

/** Type of the parts of a JSON value. */
const INSIDE_JSON = 'inside JSON';
const RAW = JSON as JSON & { rawJSON(text: string): unknown; isRawJSON(value: unknown): boolean };

/** Returns the shapes of the places in JSON values that have decimals. */
function placesInJson(type: SqlType | undefined, shape: Shape | undefined): Shape[] {
  if (type === undefined || shape === undefined) return [];
  const fields = [...shape.fields].flatMap(([name, field]) => placesInJson(partType(type, name), field));
  const own = isJson(type) && shape.kinds & KIND.decimal ? [shape] : [];
  return [...own, ...fields, ...placesInJson(partType(type), shape.items)];
}

/** Returns the state of the decimals in the JSON values of a column. Those that are `mixed` with texts cannot be told from them. */
export function jsonDecimals(type: SqlType, shape: Shape | undefined): 'none' | 'apart' | 'mixed' {
  const places = placesInJson(type, shape);
  if (places.length === 0) return 'none';
  return places.some(({ kinds }) => kinds & KIND.text) ? 'mixed' : 'apart';
}

/**
 * Replaces the JSON values of some columns with their texts, in a file of lines.
 * @returns size of the longest line in bytes
 */
export async function quoteJson(file: string, columns: readonly Field[], rows: Shape): Promise<number> {
  const keepDigits = (_: string, value: unknown, context?: { source: string }): unknown =>
    typeof value === 'number' ? RAW.rawJSON(context!.source) : value;
  let longestBytes = 0;
  async function* lines(): AsyncGenerator<string> {
    for await (const line of createInterface(createReadStream(file))) {
      const text = `${JSON.stringify(quoted(JSON.parse(line, keepDigits), { fields: columns }, rows))}\n`;
      longestBytes = Math.max(longestBytes, Buffer.byteLength(text));
      yield text;
    }
  }
  await pipeline(lines, createWriteStream(`${file}.quoted`, PRIVATE_FILE));
  renameSync(`${file}.quoted`, file);
  return longestBytes;
}

function quoted(value: unknown, type: SqlType | undefined, shape: Shape | undefined): unknown {
  if (value === null || type === undefined) return value;
  if (type === 'JSON') return JSON.stringify(quoted(value, INSIDE_JSON, shape));
  if (typeof value === 'string') return isJson(type) && (shape?.kinds ?? 0) & KIND.decimal ? RAW.rawJSON(value) : value;
  if (Array.isArray(value)) return value.map((item) => quoted(item, partType(type), shape?.items));
  if (!isPlain(value) || RAW.isRawJSON(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, part]) => [name, quoted(part, partType(type, name), shape?.fields.get(name))]),
  );
}

/** Returns the type of a field, or without a name that of the items. */
function partType(type: SqlType, name?: string): SqlType | undefined {
  if (typeof type === 'string') return isJson(type) ? INSIDE_JSON : undefined;
  if ('fields' in type) return type.fields.find(([own]) => own === name)?.[1];
  return 'item' in type ? type.item : type.value;
}

function isJson(type: SqlType): boolean {
  return type === 'JSON' || type === INSIDE_JSON;
}
