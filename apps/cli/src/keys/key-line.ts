import { isUtf8 } from 'node:buffer';
import { checkHashedKey, checkKey, checkValue, TTL_MS_MAX } from '@synod/messages';
import { SynodError } from '@synod/runtime';

// One line of the JSON Lines format of `synod kv export` and `synod kv import`.

export const ENCODINGS = ['utf8', 'base64'] as const;
export type Encoding = (typeof ENCODINGS)[number];

export interface KeyLine {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly expiresAt: Date | undefined;
}

const FIELDS = ['key', 'value', 'encoding', 'expiresAt'];
/** RFC 3339. A time without a zone would mean another moment on each machine. */
const TIME = /^(\d{4}-\d\d-\d\d)[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:?\d\d)$/i;
const JSON_STRING = /"[^"\\]*(?:\\.[^"\\]*)*"/g;

/** Formats a key as text if both the key and the value are UTF-8, and in base64 otherwise. */
export function formatKeyLine({ key, value, expiresAt }: KeyLine): string {
  const encoding = isUtf8(key) && isUtf8(value) ? 'utf8' : 'base64';
  const fields = { key: key.toString(encoding), value: value.toString(encoding) };
  const isPlain = encoding === 'utf8' && !resemblesBase64(fields.key, fields.value);
  return `${JSON.stringify({ ...fields, encoding: isPlain ? undefined : encoding, expiresAt })}\n`;
}

/**
 * Parses a line.
 * @param assumed encoding of a line that names none; by default text
 * @returns the key, and whether the line may as well be base64, as `synod kv scan --json` prints it
 * @throws {SynodError} `invalid-argument`
 */
export function parseKeyLine(line: string, assumed?: Encoding): KeyLine & { readonly isAmbiguous: boolean } {
  const fields = objectOf(line);
  const unknown = Object.keys(fields).find((name) => !FIELDS.includes(name));
  if (unknown !== undefined) throw invalid(`there is no field ${quoted(unknown)}; the fields are ${FIELDS.join(', ')}`);
  const [keyText, valueText] = [textOf(fields, 'key'), textOf(fields, 'value')];
  const named = fields['encoding'] ?? assumed;
  const encoding = ENCODINGS.find((each) => each === (named ?? 'utf8'));
  if (encoding === undefined) throw invalid(`encoding is ${quoted(named)}: write "utf8" or "base64"`);
  const [key, value] = [bytesOf(keyText, encoding, 'key'), bytesOf(valueText, encoding, 'value')];
  checkKey(key, 'key');
  checkHashedKey(key, 'key');
  checkValue(value, 'value');
  const expiresAt = fields['expiresAt'] == null ? undefined : timeOf(fields['expiresAt']);
  // `JSON.parse` keeps only the last of two fields with one name. All values are plain by now, so each colon belongs to a field.
  if (line.replace(JSON_STRING, '').split(':').length - 1 > Object.keys(fields).length)
    throw invalid('a field occurs twice');
  return { key, value, expiresAt, isAmbiguous: named === undefined && resemblesBase64(keyText, valueText) };
}

function objectOf(line: string): Record<string, unknown> {
  const form = 'each line is one object such as {"key":"a","value":"1"}';
  let parsed: unknown;
  try {
    parsed = JSON.parse(line);
  } catch {
    throw invalid(`${faultOf(line)}; ${form}`);
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed))
    throw invalid(`${faultOf(line)}; ${form}`);
  return parsed as Record<string, unknown>;
}

/** Says why a line is no JSON object. */
function faultOf(line: string): string {
  if (line.startsWith('[')) return `this is a JSON array, which "jq -c '.[]'" turns into lines`;
  if (!line.startsWith('{')) return `${quoted(line)} is no object`;
  return /,\s*\}?$/.test(line) ? 'the line ends with a comma' : 'this is not complete JSON';
}

function textOf(fields: Record<string, unknown>, name: string): string {
  const text = fields[name];
  if (text === undefined) throw invalid(`the field ${name} is missing`);
  // Converting other JSON to text would change its bytes, and round its large numbers.
  if (typeof text !== 'string') throw invalid(`${name} is not a string; write its text in quotes`);
  return text;
}

function bytesOf(text: string, encoding: Encoding, name: string): Buffer {
  if (encoding === 'base64' && !isBase64(text)) throw invalid(`${name} is not base64`);
  const bytes = Buffer.from(text, encoding);
  if (encoding === 'utf8' && bytes.toString() !== text) throw invalid(`${name} contains half of a surrogate pair`);
  return bytes;
}

function isBase64(text: string): boolean {
  return Buffer.from(text, 'base64').toString('base64').replace(/=+$/, '') === text.replace(/={1,2}$/, '');
}

/** Reports whether text is probably base64. Many words are valid base64 too, but have no padding and decode to no text. */
function resemblesBase64(key: string, value: string): boolean {
  if (![key, value].every((text) => text.length % 4 === 0 && isBase64(text))) return false;
  return key.endsWith('=') || value.endsWith('=') || isUtf8(Buffer.from(key, 'base64'));
}

function timeOf(given: unknown): Date {
  const day = typeof given === 'string' ? TIME.exec(given)?.[1] : undefined;
  const time = new Date(day === undefined ? NaN : (given as string));
  // `Date` takes 30 February for a day in March.
  if (Number.isNaN(time.getTime()) || new Date(day as string).toJSON().slice(0, 10) !== day)
    throw invalid(`expiresAt is ${quoted(given)}: write a time with its zone, such as "2030-01-31T12:00:00Z"`);
  if (time.getTime() > Date.now() + TTL_MS_MAX)
    throw invalid('expiresAt lies more than 100 years ahead; leave it out for a permanent key');
  return time;
}

function quoted(value: unknown): string {
  return JSON.stringify(value).slice(0, 60);
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
