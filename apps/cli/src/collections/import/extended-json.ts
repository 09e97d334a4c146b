// MongoDB's Extended JSON, as mongoexport writes it: version 2, relaxed or canonical, and the strict mode of version 1.
import { type Fields, isPlain } from '@synod/records';
import { fieldError, Literal } from './literal';

/** Reader of a wrapper's content. Returns undefined if the content is malformed. */
type Reader = (content: unknown, wrapper: Fields) => Pick<Literal, 'text' | 'type'> | undefined;

const INTEGER = /^-?\d+$/;
const READERS = new Map<string, Reader>([
  ['$oid', textual('string', /^[\da-f]{24}$/i)],
  ['$uuid', textual('string')],
  ['$symbol', textual('string')],
  ['$numberInt', textual('integer', INTEGER)],
  ['$numberLong', textual('integer', INTEGER)],
  ['$numberDouble', textual('number')],
  ['$numberDecimal', textual('number')],
  ['$date', date],
  ['$binary', binary],
  ['$timestamp', timestamp],
  ['$undefined', () => ({ text: 'null', type: 'json' })],
]);

/** Wrappers of the types that a record has no counterpart for. They stay objects. */
export const KEPT_WRAPPERS = ['$regularExpression', '$regex', '$code', '$dbPointer', '$minKey', '$maxKey'];

/** Start of a wrapper in JSON. A `$date` with text is left out, because exports have it too. */
export const WRAPPER =
  /[{,]\s*"\$(?:(?:oid|uuid|symbol|number(?:Int|Long|Double|Decimal)|binary|timestamp|undefined|regularExpression|dbPointer|m(?:in|ax)Key)"\s*:|date"\s*:\s*[{\d-])/;

/**
 * Returns the value in a wrapper such as `{"$numberInt":"3"}`; undefined for any other object.
 * @throws {SynodError} `invalid-argument` if the wrapper is malformed
 */
export function unwrap(object: Fields, field: string): Literal | undefined {
  const names = Object.keys(object);
  const tag = names.find((name) => READERS.has(name));
  if (tag === undefined) return undefined;
  const isAlone = names.every((name) => name === tag || (tag === '$binary' && name === '$type'));
  const value = isAlone ? READERS.get(tag)?.(object[tag], object) : undefined;
  if (value !== undefined) return new Literal(tag, value.text, value.type);
  throw fieldError(field, `is no valid ${tag} of MongoDB's Extended JSON; --no-extended-json keeps such objects`);
}

function textual(type: Literal['type'], form?: RegExp): Reader {
  return (content) => {
    const text = textOf(content, form);
    return text === undefined ? undefined : { text, type };
  };
}

/** Returns the text of a string or a number, if it has a form. Some drivers write `$numberLong` without quotes. */
function textOf(content: unknown, form = /^/): string | undefined {
  const isScalar = typeof content === 'string' || typeof content === 'number' || content instanceof Literal;
  return isScalar && form.test(String(content)) ? String(content) : undefined;
}

function date(content: unknown): ReturnType<Reader> {
  const ms = textOf(isPlain(content) && Object.keys(content).length === 1 ? content['$numberLong'] : content, INTEGER);
  if (ms === undefined) return undefined;
  const time = new Date(Number(ms));
  return { text: Number.isNaN(time.getTime()) ? ms : time.toISOString(), type: 'date' };
}

function binary(content: unknown, { $type }: Fields): ReturnType<Reader> {
  const { base64, subType } = isPlain(content) ? content : { base64: content, subType: $type };
  if (typeof base64 !== 'string' || typeof subType !== 'string') return undefined;
  // Subtype 3 is a UUID too, but each driver has its own order of the bytes.
  if (!/^0?4$/.test(subType) || !/^[A-Za-z\d+/]{22}==$/.test(base64)) return { text: base64, type: 'bytes' };
  const hex = Buffer.from(base64, 'base64').toString('hex');
  return { text: hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'), type: 'string' };
}

function timestamp(content: unknown): ReturnType<Reader> {
  if (!isPlain(content)) return undefined;
  const [seconds, counter] = [textOf(content['t'], /^\d+$/), textOf(content['i'], /^\d+$/)];
  if (seconds === undefined || counter === undefined) return undefined;
  return { text: String((BigInt(seconds) << 32n) + BigInt(counter)), type: 'bigint' };
}
