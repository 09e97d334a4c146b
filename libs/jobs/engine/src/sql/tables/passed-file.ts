// A map task does not read a local Parquet file. It checks the file, and passes its path on to the query's task.
import { createHash } from 'node:crypto';
import type { FileMetaData, SchemaElement } from 'hyparquet' with { 'resolution-mode': 'import' };
import { type FileSystem, isS3, type Source } from '@synod/files';
import type { InputColumnType } from '../../api/pipeline';
import { badInput, badPath, PATH_ERRORS } from '../../attempt/failure';
import type { FileRange } from '../../attempt/orders';
import { type FolderColumn, withFolders } from '../../input/folder-columns';
import { OpenedFile } from '../../input/opened-file';
import { readFooter } from '../../input/parquet/footer';
import { loadLibrary } from '../../input/parquet/library';
import { kindOf } from '../../input/parquet/meaning';
import { projectionOf } from '../../input/projection';
import { namedFormat, type Reading } from '../../settings/reading';
import { stringifyJson } from '../../values/exact-json';
import { folded } from '../sql-text';
import type { DeclaredTypes } from './row-branch';

/** Parquet file that DuckDB reads itself. */
export interface PassedFile {
  /** Bytes of the path, as Latin-1. */
  readonly path: string;
  readonly name: string;
  readonly stamp: string | undefined;
  /** Hash of the file's schema. */
  readonly schema: string;
  /** Columns of the file that the table has. */
  readonly columns: readonly string[];
  /** Columns that the file lacks, with their value in every row. */
  readonly constants: readonly FolderColumn[];
}

export interface FileChoice {
  readonly reading: Reading;
  readonly declared?: DeclaredTypes | undefined;
}

/** Reports for each declared type whether a Parquet column already has it. */
const HOLDS: Readonly<Record<string, (element: SchemaElement, kind: string) => boolean>> = {
  string: (_, kind) => kind === 'UTF8' || kind === 'STRING',
  integer: ({ type }, kind) => (type === 'INT32' || type === 'INT64') && /^(|INT_\d+|UINT_(8|16|32))$/.test(kind),
  bigint: (element, kind) => HOLDS['integer']!(element, kind),
  number: (element, kind) => element.type === 'DOUBLE' || kind === 'DECIMAL' || HOLDS['integer']!(element, kind),
  boolean: ({ type }) => type === 'BOOLEAN',
  date: (_, kind) => kind === 'DATE',
  timestamp: ({ logical_type: type }, kind) =>
    type?.type === 'TIMESTAMP' ? type.isAdjustedToUTC : kind.startsWith('TIMESTAMP'),
  'utc-timestamp': (_, kind) => kind.startsWith('TIMESTAMP'),
};

/**
 * Decides who reads a file. All ranges of a file get the same answer. Synod reads a Parquet file whose declared columns need a
 * conversion or a check, because a row that fails must be a bad record.
 * @returns `passed` for a later range of a file that DuckDB reads, the header for CSV, and `rows` for any other file that Synod must read
 */
export async function inspectFile(
  fileSystem: FileSystem,
  folder: Uint8Array,
  { document, stamp, start }: FileRange,
  { reading, declared = {} }: FileChoice,
): Promise<PassedFile | 'passed' | { readonly header: readonly string[] } | 'rows'> {
  const path = Buffer.concat([folder, document]);
  const place = { path: path.toString('latin1'), name: Buffer.from(document).toString(), stamp };
  if (isS3(path)) return ['csv', 'tsv'].includes(namedFormat(place.name, reading)) ? { header: [] } : 'rows';
  const source = await openUnchanged(fileSystem, place);
  const file = new OpenedFile(source, Buffer.from(document), withFolders(reading, path));
  try {
    const layout = await file.inspect();
    if (layout !== 'parquet')
      return layout.document.table === undefined ? 'rows' : { header: layout.document.table.names };
    if (reading.invalidUtf8 === 'replace') return 'rows';
    // The footer of a large file takes 10 ms to parse.
    if (start > 0 && Object.keys(declared).length === 0) return 'passed';
    const { metadata, elements } = await footerOf(file);
    const present = elements.map(({ name }) => name);
    if (present.includes('') || new Set(present.map(folded)).size < present.length)
      throw badInput(
        `DuckDB would rename columns of ${place.name} whose names are empty or differ only in case; rename them with map`,
      );
    const { named: columns, constants } = projectionOf(place.name, present, file.reading);
    const isReady = ([name, type]: [string, InputColumnType]): boolean =>
      present.includes(name)
        ? needsNoConversion(type, elements[present.indexOf(name)]!, metadata)
        : isReadyConstant(type, new Map(constants).get(name) ?? null);
    if (!Object.entries(declared).every(isReady)) return 'rows';
    if (start > 0) return 'passed';
    const schema = createHash('sha256').update(stringifyJson(metadata.schema)!).digest('base64');
    return { ...place, schema, columns, constants };
  } finally {
    await file.close();
  }
}

/** @throws {AttemptError} if a file is gone, or differs from its stamp */
export async function checkUnchanged(fileSystem: FileSystem, file: PassedFile): Promise<void> {
  (await openUnchanged(fileSystem, file)).close();
}

async function openUnchanged(
  fileSystem: FileSystem,
  { path, name, stamp }: Pick<PassedFile, 'path' | 'name' | 'stamp'>,
): Promise<Source> {
  const source = await fileSystem.open(Buffer.from(path, 'latin1'), stamp).catch((error: NodeJS.ErrnoException) => {
    throw PATH_ERRORS.includes(error.code ?? '') ? badPath(`cannot read ${name}: ${error.message}`) : error;
  });
  if (source.state() !== 'changed') return source;
  source.close();
  throw badInput(`${name} changed while the job ran; run the job again`);
}

async function footerOf({ source, name }: OpenedFile): Promise<{ metadata: FileMetaData; elements: SchemaElement[] }> {
  const library = await loadLibrary();
  try {
    const footer = await readFooter((start, end) => source.slice(start, end), source.size);
    const metadata = library.parquetMetadata(footer, { geoparquet: false });
    return { metadata, elements: library.parquetSchema(metadata).children.map(({ element }) => element) };
  } catch (error) {
    throw 'syscall' in (error as Error)
      ? error
      : badInput(`cannot read ${name} as Parquet: ${(error as Error).message}`);
  }
}

function needsNoConversion(type: InputColumnType, element: SchemaElement, { row_groups }: FileMetaData): boolean {
  if (element.repetition_type === 'REPEATED' || !HOLDS[type.replace('?', '')]!(element, kindOf(element) ?? ''))
    return false;
  if (type.endsWith('?') || element.repetition_type === 'REQUIRED') return true;
  return row_groups.every(({ columns }) => {
    const chunk = columns.find(({ meta_data }) => meta_data?.path_in_schema[0] === element.name);
    return chunk?.meta_data?.statistics?.null_count === 0n;
  });
}

/** Reports whether a cast of a folder's value is sure to give what `read` would. */
function isReadyConstant(type: InputColumnType, value: string | null): boolean {
  if (value === null) return type.endsWith('?');
  if (type.startsWith('string')) return true;
  if (type.startsWith('date')) return /^\d{4}-/.test(value) && new Date(value).toJSON() === `${value}T00:00:00.000Z`;
  return /^(integer|bigint|number)/.test(type) && /^\d{1,15}$/.test(value);
}
