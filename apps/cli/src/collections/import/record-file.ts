// Checks that a whole file gives valid records for a collection.
import type { FileRecord } from '@synod/engine';
import {
  checkIndexPaths,
  checkInsert,
  type Definition,
  type Draft,
  encodeDraft,
  type Fields,
  type Layout,
  parseStored,
  parseWholeRecord,
  type Place,
  ShapeNode,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { ExistingOptions } from '../../imports/existing';
import { SeenKeys } from '../../imports/seen-keys';
import { formatRecordLine, type RecordLine, recordLineOf } from '../export-lines';
import { type ConversionRules, Converter } from './converter';
import { ExactLines } from './exact-lines';
import { WRAPPER } from './extended-json';
import { IndexedTypes } from './indexed-types';
import { atPlace, type InputFile } from './input-file';
import { type Dialect, parseLine } from './json-fields';
import { fieldError } from './literal';
import { checkTypesNamed, type FileOptions } from './options';

/** Collection that receives the records. */
export interface Destination {
  readonly layout: Layout;
  readonly definition: Definition;
  /** Whether the import creates the collection. */
  readonly isNew: boolean;
  /** Types and keys of some stored records; see `sampleOf`. */
  readonly storedTypes: IndexedTypes;
  readonly storedKeys: readonly Place[];
}

export interface ImportLine extends RecordLine, Omit<FileRecord, 'content'> {
  readonly keyFields: readonly string[];
  readonly draft: Draft;
  /** Size of the record's JSON. */
  readonly bytes: number;
}

export interface CheckedFile {
  readonly count: number;
  /** Decisions of detection, and conversions. */
  readonly notes: readonly string[];
  /** Keys of the records. */
  readonly keys: Pick<SeenKeys, 'has'>;
  /** Reads the file again. */
  lines(): AsyncGenerator<ImportLine>;
}

type DraftLine = Pick<ImportLine, 'record' | 'draft' | 'expiresAt'>;
type OnProgress = (share: number, text: string) => void;

/** Number of records between two reports of progress. */
const PROGRESS_RECORDS = 1_000;

/** @throws {SynodError} `invalid-argument` with the place of a record that is malformed, does not fit the collection or its rules, or repeats a key */
export async function checkRecordFile(
  file: InputFile,
  destination: Destination,
  options: FileOptions & ExistingOptions,
  onProgress: OnProgress,
): Promise<CheckedFile> {
  const { layout, definition, storedTypes, storedKeys } = destination;
  const shape = convertingShape(file, destination, options);
  if (shape === undefined) checkTypesNamed(options, file);
  const dialect = await dialectOf(file, destination, options, onProgress);
  // Spreadsheets write semicolons where the comma is the decimal sign.
  const decimal = options.decimal ?? (file.delimiter === ';' ? 'unknown' : '.');
  const rules: ConversionRules = { ...options, dialect, decimal, shape, hasCells: file.format === 'csv' };
  const [converter, seen, types] = [new Converter(rules), new SeenKeys(), new IndexedTypes(definition)];
  /** Stored keys that the file has not had so far. */
  const foreign = new Set(storedKeys);
  const exact = new ExactLines();
  let count = 0;
  for await (const { record, draft, expiresAt, place, share } of linesOf(
    file,
    destination,
    dialect,
    converter,
    exact,
  )) {
    atPlace(place, () => {
      checkWrite({ draft, expiresAt }, destination, options);
      const key = draft.place;
      if (!seen.add(key)) throw invalid(`an earlier record has the same key ${layout.keyText(definition.key, key)}`);
      foreign.delete(key);
    });
    types.add(record, place);
    count++;
    if (count % PROGRESS_RECORDS === 0) onProgress(share, `${count} records checked`);
  }
  const [unseen] = converter.unseen;
  if (count > 0 && unseen !== undefined) throw fieldError(unseen, 'is in --types, but in no record');

  // A collection may hold several types in a field, and its export must come back.
  const mayBeExport =
    file.format === 'jsonl' && dialect === 'plain' && options.types === undefined && !converter.hasMadeBigint;
  // An interrupted import has stored only some of the file's types. Its repeat is known by the keys, and changes no stored record.
  const mayBeRepeat = mayBeExport && foreign.size === 0 && options.replace !== true;
  const problems = [
    ...(mayBeRepeat ? [] : types.differencesFrom(storedTypes)),
    ...(mayBeExport ? [] : types.mixtures()),
  ];
  if (problems.length > 0 && options.allowMixedTypes !== true)
    throw invalid(`${problems.join('; ')}; to store different types, pass --allow-mixed-types`);

  const notes = [...file.remarks];
  if (dialect === 'extended' && file.format.startsWith('json')) notes.push("read the file as MongoDB's Extended JSON");
  if (file.format === 'csv' && options.types === undefined && shape === undefined && !file.hasTypes)
    notes.push('all fields of the CSV are strings; --types names other types');
  notes.push(...converter.report());
  return { count, notes, keys: seen, lines: () => linesOf(file, destination, dialect, new Converter(rules), exact) };
}

/** Returns the shape by which values are converted. An export has exact types, which stay in a new collection and with `--raw`. */
function convertingShape(
  { heading }: InputFile,
  { definition: { shape }, isNew }: Destination,
  { raw = false }: FileOptions,
): ShapeNode | undefined {
  const isCopy = heading !== undefined && (isNew || raw);
  return typeof shape === 'object' && !isCopy ? ShapeNode.of(shape) : undefined;
}

/** Refuses a line whose write the cluster's client would refuse. */
function checkWrite(
  { draft, expiresAt }: Pick<ImportLine, 'draft' | 'expiresAt'>,
  { layout, definition }: Destination,
  { raw = false }: FileOptions,
): void {
  const writer = { hasSchema: false, hasDerive: false, isRaw: raw };
  const expiry = expiresAt === undefined ? {} : { ttlMs: 1 };
  checkInsert({ layout, writer }, definition, draft, expiry);
}

async function* linesOf(
  file: InputFile,
  { layout, definition }: Destination,
  dialect: Dialect,
  converter: Converter,
  exact: ExactLines,
): AsyncGenerator<ImportLine> {
  const exactLine = (json: string, record: Fields): DraftLine => ({
    draft: { place: layout.recordPlace(definition.key, record), json, record },
    record,
    expiresAt: undefined,
  });
  function lineOf(index: number, content: FileRecord['content']): DraftLine {
    if (typeof content === 'string' && exact.has(index, content)) return exactLine(content, parseStored(content));
    const parsed = typeof content === 'string' ? parseLine(content, dialect) : { record: content, isExact: false };
    const countBefore = converter.conversionCount;
    const { record, expiresAt } = recordLineOf(converter.convert(file.typed(parsed.record)));
    if (file.format === 'csv') checkKeyCells(record, definition);
    // The line of an export is the JSON to store.
    const isUnchanged = parsed.isExact && record === parsed.record && converter.conversionCount === countBefore;
    if (!isUnchanged) return { draft: encodeDraft(layout, definition, record), record, expiresAt };
    exact.add(index, content as string);
    return exactLine(content as string, record);
  }
  let index = 0;
  for await (const { place, content, share } of file.read()) {
    const { draft, record, expiresAt } = atPlace(place, () => lineOf(index, content));
    index++;
    yield { record, keyFields: definition.key, draft, expiresAt, place, share, bytes: Buffer.byteLength(draft.json) };
  }
}

/**
 * Decides whether JSON comes from MongoDB. A record may hold an object such as `{"$oid":"…"}`, and its export must come back unchanged. So
 * only a wrapper in a line that no export can have proves Extended JSON.
 * @throws {SynodError} `invalid-argument` if the file has wrappers, but may be an export
 */
async function dialectOf(
  file: InputFile,
  destination: Destination,
  { extendedJson, types }: FileOptions,
  onProgress: OnProgress,
): Promise<Dialect> {
  if (extendedJson !== undefined) return extendedJson ? 'extended' : 'plain';
  if (file.heading !== undefined || file.hasTypes) return 'plain';
  let unclearPlace: string | undefined;
  let count = 0;
  for await (const { place, content, share } of file.read()) {
    if (typeof content !== 'string') return 'extended';
    count++;
    if (count % PROGRESS_RECORDS === 0) onProgress(share, 'detecting the format');
    if (!WRAPPER.test(content)) continue;
    if (file.format === 'json' || types !== undefined || !isExportLine(content, destination)) return 'extended';
    unclearPlace ??= place;
  }
  if (unclearPlace === undefined) return 'plain';
  throw invalid(
    `${unclearPlace} has wrappers of MongoDB's Extended JSON, but the file may be an export of Synod; pass --extended-json to convert them, or --no-extended-json to store them as objects`,
  );
}

function isExportLine(text: string, destination: Destination): boolean {
  try {
    const line = recordLineOf(parseWholeRecord(text));
    checkedKey(line.record, destination);
    return formatRecordLine(line) === `${text}\n`;
  } catch (error) {
    if (error instanceof SynodError) return false;
    throw error;
  }
}

/** Returns the encoded key of a record. Throws if the key or an index cannot hold the record's values. */
function checkedKey(record: Fields, { layout, definition }: Destination): Place {
  const key = layout.recordPlace(definition.key, record);
  for (const index of definition.indexes) {
    layout.entriesOf(index, key, record, definition.key);
    checkIndexPaths(layout, index, record);
  }
  return key;
}

/** Refuses a row of CSV without a key. An empty cell is CSV's only way to leave out a value. */
function checkKeyCells(row: Fields, { key }: Definition): void {
  for (const field of key) {
    if (Object.hasOwn(row, field)) {
      if ((row[field] ?? '') === '') throw fieldError(field, 'is empty, but belongs to the key');
      continue;
    }
    const columns = JSON.stringify(Object.keys(row).slice(0, 20));
    throw fieldError(field, `belongs to the key, but the columns of the CSV are ${columns}`);
  }
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
