// Checks that a whole file gives valid records for a collection.
import type { FileRecord } from '@synod/engine';
import {
  checkIndexPaths,
  type Definition,
  type Fields,
  type Layout,
  parseWholeRecord,
  type Place,
  stringifyRecord,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import { formatRecordLine, type RecordLine, recordLineOf } from '../export-lines';
import { type ConversionRules, Converter } from './converter';
import { WRAPPER } from './extended-json';
import { IndexedTypes } from './indexed-types';
import { atPlace, type InputFile } from './input-file';
import { type Dialect, parseFields } from './json-fields';
import { fieldError } from './literal';
import type { FileOptions } from './options';
import { KEYS_MAX, SeenKeys } from './seen-keys';

/** Collection that receives the records. */
export interface Destination {
  readonly layout: Layout;
  readonly definition: Definition;
  readonly storedTypes: IndexedTypes;
}

export interface ImportLine extends RecordLine, Omit<FileRecord, 'content'> {
  /** Size of the stored record. */
  readonly bytes: number;
}

export interface CheckedFile {
  readonly count: number;
  /** Decisions of detection, and conversions. */
  readonly notes: readonly string[];
  readonly warnings: readonly string[];
  /** Reads the file again. */
  lines(): AsyncGenerator<ImportLine>;
}

type OnProgress = (share: number, text: string) => void;

/** Number of records between two reports of progress. */
const PROGRESS_RECORDS = 1_000;

/** @throws {SynodError} `invalid-argument` with the place of a record that is malformed, does not fit the collection, or repeats a key */
export async function checkRecordFile(
  file: InputFile,
  destination: Destination,
  options: FileOptions,
  onProgress: OnProgress,
): Promise<CheckedFile> {
  const { layout, definition, storedTypes } = destination;
  const { dialect, doubt } = await dialectOf(file, destination, options, onProgress);
  // Spreadsheets write semicolons where the comma is the decimal sign.
  const decimal = options.decimal ?? (file.delimiter === ';' ? 'unknown' : '.');
  const rules: ConversionRules = { ...options, dialect, decimal };
  const [converter, seen, types] = [new Converter(rules), new SeenKeys(), new IndexedTypes(definition)];
  let count = 0;
  for await (const { record, place, share } of linesOf(file, layout, dialect, converter)) {
    atPlace(place, () => {
      if (file.format === 'csv') checkKeyCells(record, definition);
      const key = checkedKey(record, destination);
      if (!seen.add(key)) throw invalid(`an earlier record has the same key ${layout.keyText(definition.key, key)}`);
    });
    types.add(record, place);
    count++;
    if (count % PROGRESS_RECORDS === 0) onProgress(share, `${count} records checked`);
  }
  const [unseen] = converter.unseen;
  if (count > 0 && unseen !== undefined) throw fieldError(unseen, 'is in --types, but in no record');

  // An export must always import, so plain JSON lines get a warning instead.
  const mayBeExport = file.format === 'jsonl' && dialect === 'plain' && options.types === undefined;
  const differences = types.differencesFrom(storedTypes);
  if (differences.length > 0 && !mayBeExport && options.allowMixedTypes !== true)
    throw invalid(`${differences.join('; ')}; to store different types, pass --allow-mixed-types`);

  const warnings = [...differences, ...types.mixtures()];
  if (doubt !== undefined) warnings.push(doubt);
  if (count > KEYS_MAX) warnings.push(`only repeats of the first ${KEYS_MAX} keys were looked for`);
  const notes = [...file.remarks];
  if (dialect === 'extended' && file.format.startsWith('json')) notes.push("read the file as MongoDB's Extended JSON");
  if (file.format === 'csv' && options.types === undefined)
    notes.push('all fields of the CSV are strings; --types names other types');
  notes.push(...converter.report());
  return { count, notes, warnings, lines: () => linesOf(file, layout, dialect, new Converter(rules)) };
}

async function* linesOf(
  file: InputFile,
  layout: Layout,
  dialect: Dialect,
  converter: Converter,
): AsyncGenerator<ImportLine> {
  for await (const { place, content, share } of file.read()) {
    yield atPlace(place, () => {
      const fields = typeof content === 'string' ? parseFields(content, dialect) : content;
      const { record, expiresAt } = recordLineOf(converter.convert(fields));
      return { record, expiresAt, place, share, bytes: layout.recordValue(stringifyRecord(record), []).length };
    });
  }
}

/**
 * Decides whether JSON comes from MongoDB. A record may hold an object such as `{"$oid":"…"}`, and its export must come back unchanged. So
 * only a wrapper in a line that no export can have proves Extended JSON.
 */
async function dialectOf(
  file: InputFile,
  destination: Destination,
  { extendedJson, types }: FileOptions,
  onProgress: OnProgress,
): Promise<{ dialect: Dialect; doubt?: string | undefined }> {
  if (extendedJson !== undefined) return { dialect: extendedJson ? 'extended' : 'plain' };
  if (file.declaration !== undefined) return { dialect: 'plain' };
  let doubt: string | undefined;
  let count = 0;
  for await (const { place, content, share } of file.read()) {
    if (typeof content !== 'string') return { dialect: 'extended' };
    count++;
    if (count % PROGRESS_RECORDS === 0) onProgress(share, 'detecting the format');
    if (!WRAPPER.test(content)) continue;
    if (file.format === 'json' || types !== undefined || !isExportLine(content, destination))
      return { dialect: 'extended' };
    doubt ??= `${place} has wrappers of MongoDB's Extended JSON. They stay objects, because the file may be an export of Synod; if mongoexport wrote it, import it again with --extended-json`;
  }
  return { dialect: 'plain', doubt };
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
    layout.entriesOf(index, key, record);
    checkIndexPaths(layout, index, record);
  }
  return key;
}

/** Refuses a row of CSV without a key. An empty cell is CSV's only way to leave out a value. */
function checkKeyCells(row: Fields, { key }: Definition): void {
  for (const field of key) {
    if (row[field] === '') throw fieldError(field, 'is empty, but belongs to the key');
    if (Object.hasOwn(row, field)) continue;
    const columns = JSON.stringify(Object.keys(row).slice(0, 20));
    throw fieldError(field, `belongs to the key, but the columns of the CSV are ${columns}`);
  }
}

function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
