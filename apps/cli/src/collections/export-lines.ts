// An export has one record on each line. A record with a deadline has the further field `$expiresAt`; a field of the application with such
// a name gets one more dollar sign.
//
// The first line is a heading (`FORMATS.collectionExport`), which older exports may lack. It has the name, the declaration, or both. Its only
// field is an object, so it has no key and cannot be a record:
//
//   {"$collection":{"format":4,"name":"users","key":["id"],"indexes":[{"name":"byMail","fields":["mail"],"unique":true}]}}
import { isDate } from 'node:util/types';
import {
  asDeclared,
  type Declaration,
  type DeclaredIndex,
  type Fields,
  INDEX_LISTS,
  isPlain,
  parseRecord,
  stringifyRecord,
  withIndexOptions,
} from '@synod/records';
import { FORMATS, OLDEST_FORMATS, SynodError } from '@synod/runtime';

export interface RecordLine {
  readonly record: Fields;
  readonly expiresAt: Date | undefined;
}

export interface Heading {
  /** Name of the exported collection, without its namespace. */
  readonly name?: string | undefined;
  readonly declaration?: Declaration | undefined;
}

const RESERVED = /^\$+expiresAt$/;
const INDEX_PARTS: readonly string[] = ['name', 'fields', 'unique', 'where', ...INDEX_LISTS];

export function formatRecordLine({ record, expiresAt }: RecordLine): string {
  return `${stringifyRecord({ ...renamed(record, (name) => `$${name}`), $expiresAt: expiresAt })}\n`;
}

/** Separates the fields of a line into the record and its deadline. */
export function recordLineOf({ $expiresAt: expiresAt, ...fields }: Fields): RecordLine {
  if (expiresAt != null && !isDate(expiresAt)) throw invalid('write $expiresAt as in {"$date":"2030-01-31T12:00:00Z"}');
  return { record: renamed(fields, (name) => name.slice(1)), expiresAt: expiresAt ?? undefined };
}

export function formatHeading({ name, declaration }: Heading): string {
  const [key, indexes] = [declaration?.key, declaration?.indexes.map(asDeclared)];
  return `${JSON.stringify({ $collection: { format: FORMATS.collectionExport, name, key, indexes } })}\n`;
}

/** Returns the heading in a line; undefined if the line is a record. */
export function headingIn(line: string): Heading | undefined {
  if (!/^\{\s*"\$collection"/.test(line)) return undefined;
  const { $collection: declared, ...others } = parseRecord(line);
  if (!isPlain(declared) || Object.keys(others).length > 0) return undefined;
  const { format, name, key, indexes, ...unknown } = declared;
  const known = FORMATS.collectionExport;
  if (typeof format === 'number' && format > known)
    throw invalid(`the export has format ${format}, and this release reads ${known}; upgrade the package synod`);
  // Each format has only added optional parts.
  const isKnown =
    Number.isInteger(format) &&
    (format as number) >= OLDEST_FORMATS.collectionExport &&
    Object.keys(unknown).length === 0 &&
    (name === undefined || typeof name === 'string');
  if (isKnown && name !== undefined && key === undefined && indexes === undefined) return { name };
  if (isKnown && isNames(key) && Array.isArray(indexes) && indexes.every(isIndex))
    return { name, declaration: { key, indexes: indexes.map((index) => withIndexOptions(index, index)) } };
  const example = { key: ['id'], indexes: [{ name: 'byMail', fields: ['mail'], unique: true }] };
  throw invalid(`write the declaration as in ${formatHeading({ declaration: example })}`);
}

function isIndex(given: unknown): given is DeclaredIndex {
  if (!isPlain(given) || !Object.keys(given).every((part) => INDEX_PARTS.includes(part))) return false;
  const { name, fields, unique, words } = given;
  const hasOnlyWords = Array.isArray(fields) && fields.length === 0 && words !== undefined;
  return typeof name === 'string' && (hasOnlyWords || isNames(fields)) && typeof unique === 'boolean';
}

function isNames(given: unknown): given is string[] {
  return Array.isArray(given) && given.length > 0 && given.every((name) => typeof name === 'string');
}

function renamed(record: Fields, rename: (name: string) => string): Fields {
  if (!Object.keys(record).some((name) => RESERVED.test(name))) return record;
  return Object.fromEntries(
    Object.entries(record).map(([name, value]) => [RESERVED.test(name) ? rename(name) : name, value]),
  );
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
