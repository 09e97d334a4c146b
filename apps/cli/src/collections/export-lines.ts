// An export has one record on each line. A record with a deadline has the further field `$expiresAt`; a field of the application with such
// a name gets one more dollar sign.
//
// The first line is a heading (`FORMATS.collectionExport`), which older exports may lack. It has the name, the declaration, or both. Its only
// field is an object, so it has no key and cannot be a record:
//
//   {"$collection":{"format":4,"name":"users","key":["id"],"indexes":[{"name":"byMail","fields":["mail"],"unique":true}]}}
//
// A declaration may also have `version`, `shape`, `derives`, `checks` and `references`, as `describe` returns them.
import { isDate } from 'node:util/types';
import type { Row } from '@synod/messages';
import {
  asDeclared,
  asDeclaredReference,
  type Declaration,
  type DeclaredCheck,
  type DeclaredIndex,
  type DeclaredReference,
  DELETE_ACTIONS,
  type Fields,
  hasDependents,
  INDEX_LISTS,
  isPlain,
  jsonOf,
  parseRecord,
  parseStored,
  storesFields,
  stringifyRecord,
  stringifyValue,
  withIndexOptions,
} from '@synod/records';
import { FORMATS, OLDEST_FORMATS, SynodError } from '@synod/runtime';
import { expiresAtOf } from '@synod/sdk';

export interface RecordLine {
  readonly record: Fields;
  readonly expiresAt: Date | undefined;
}

export interface Heading {
  /** Name of the exported collection, without its namespace. */
  readonly name?: string | undefined;
  readonly declaration?: Declaration | undefined;
}

const FORMAT_WITHOUT_STORES = 4;
const LINE_FEED = 0x0a;
const RESERVED = /^\$+expiresAt$/;
const INDEX_PARTS: readonly string[] = ['name', 'fields', 'unique', 'where', ...INDEX_LISTS];

export function formatRecordLine({ record, expiresAt }: RecordLine): string {
  return `${stringifyRecord({ ...renamed(record, (name) => `$${name}`), $expiresAt: expiresAt })}\n`;
}

/** Returns the lines of some rows. Most rows are a zero byte and their line, so one conversion serves them all. */
export function formatRows(rows: readonly Row[]): string {
  if (rows.length > 0 && rows.every((row) => row.deadline === undefined && !hasDependents(row))) {
    const bytes = Buffer.allocUnsafe(rows.reduce((sum, { value }) => sum + value.length, 1));
    let end = 0;
    for (const { value } of rows) {
      bytes.set(value, end);
      bytes[end] = LINE_FEED;
      end += value.length;
    }
    bytes[end] = LINE_FEED;
    const text = bytes.toString('utf8', 1);
    if (!text.includes('$expiresAt')) return text;
  }
  return rows.map((row) => formatStoredLine(jsonOf(row), expiresAtOf(row.deadline))).join('');
}

/** Returns the line of a record from its stored JSON, which most lines repeat unchanged. */
function formatStoredLine(json: string, expiresAt: Date | undefined): string {
  if (json.includes('$expiresAt')) return formatRecordLine({ record: parseStored(json), expiresAt });
  return expiresAt === undefined ? `${json}\n` : `${json.slice(0, -1)},"$expiresAt":${stringifyValue(expiresAt)}}\n`;
}

/** Separates the fields of a line into the record and its deadline. */
export function recordLineOf(line: Fields): RecordLine {
  if (!hasReserved(line)) return { record: line, expiresAt: undefined };
  const { $expiresAt: expiresAt, ...fields } = line;
  if (expiresAt != null && !isDate(expiresAt)) throw invalid('write $expiresAt as in {"$date":"2030-01-31T12:00:00Z"}');
  return { record: renamed(fields, (name) => name.slice(1)), expiresAt: expiresAt ?? undefined };
}

export function formatHeading({ name, declaration }: Heading): string {
  const { key, indexes, version, shape, derives, checks, references } = declaration ?? {};
  const parts = {
    ...{ key, indexes: indexes?.map(asDeclared), version, shape, derives },
    checks: checks?.map((check) => ({ name: check.name, condition: check.condition })),
    references: references?.map(asDeclaredReference),
  };
  const format = declaration && storesFields(declaration) ? FORMATS.collectionExport : FORMAT_WITHOUT_STORES;
  return `${JSON.stringify({ $collection: { format, name, ...parts } })}\n`;
}

/** Returns the heading in a line; undefined if the line is a record. */
export function headingIn(line: string): Heading | undefined {
  if (!/^\{\s*"\$collection"/.test(line)) return undefined;
  // This call explains malformed JSON.
  parseRecord(line);
  // A heading is plain JSON. The keywords of a shape are no tags.
  const { $collection: declared, ...others } = JSON.parse(line) as Fields;
  if (!isPlain(declared) || Object.keys(others).length > 0) return undefined;
  const { format, name, ...parts } = declared;
  const known = FORMATS.collectionExport;
  if (typeof format === 'number' && format > known)
    throw invalid(`the export has format ${format}, and this release reads ${known}; upgrade the package synod`);
  // Each format has only added optional parts.
  const isKnown =
    Number.isInteger(format) &&
    (format as number) >= OLDEST_FORMATS.collectionExport &&
    (name === undefined || typeof name === 'string');
  if (isKnown && name !== undefined && Object.keys(parts).length === 0) return { name };
  if (isKnown && isDeclaration(parts))
    return { name, declaration: { ...parts, indexes: parts.indexes.map((index) => withIndexOptions(index, index)) } };
  const example = { key: ['id'], indexes: [{ name: 'byMail', fields: ['mail'], unique: true }] };
  throw invalid(`write the declaration as in ${formatHeading({ declaration: example })}`);
}

function isDeclaration(given: Fields): given is Fields & Declaration {
  const { key, indexes, version = 0, shape = {}, derives = true, checks = [], references = [], ...unknown } = given;
  const isList = (list: unknown, isItem: (item: unknown) => boolean): boolean =>
    Array.isArray(list) && list.every(isItem);
  return (
    Object.keys(unknown).length === 0 &&
    isNames(key) &&
    isList(indexes, isIndex) &&
    Number.isSafeInteger(version) &&
    (isPlain(shape) || shape === 'unknown') &&
    derives === true &&
    isList(checks, isCheck) &&
    isList(references, isReference)
  );
}

function isCheck(given: unknown): given is DeclaredCheck {
  if (!isPlain(given)) return false;
  const { name, condition, ...unknown } = given;
  return typeof name === 'string' && typeof condition === 'string' && Object.keys(unknown).length === 0;
}

function isReference(given: unknown): given is DeclaredReference {
  if (!isPlain(given)) return false;
  const { name, collection, on, onDelete, clear, ...unknown } = given;
  return (
    isNames([name, collection]) &&
    isPlain(on) &&
    isNames(Object.values(on)) &&
    DELETE_ACTIONS.some((action) => action === onDelete) &&
    (clear === undefined || isNames(clear)) &&
    Object.keys(unknown).length === 0
  );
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

function hasReserved(record: Fields): boolean {
  return Object.keys(record).some((name) => name.startsWith('$') && RESERVED.test(name));
}

function renamed(record: Fields, rename: (name: string) => string): Fields {
  if (!hasReserved(record)) return record;
  return Object.fromEntries(
    Object.entries(record).map(([name, value]) => [RESERVED.test(name) ? rename(name) : name, value]),
  );
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
