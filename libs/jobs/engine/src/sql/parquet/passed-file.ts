// A map task does not read the rows of a local Parquet file. It checks the file, and passes its path on to the query's task.
import { createHash } from 'node:crypto';
import type { FileMetaData } from 'hyparquet' with { 'resolution-mode': 'import' };
import { type FileSystem, isS3, type Source } from '@synod/files';
import { badInput, badPath, PATH_ERRORS } from '../../attempt/failure';
import type { FileRange } from '../../attempt/orders';
import { type FolderColumn, withFolders } from '../../input/folder-columns';
import { OpenedFile } from '../../input/opened-file';
import { hasChecksums, verifyPages } from '../../input/parquet/checksums';
import { metadataOf } from '../../input/parquet/footer';
import { loadLibrary } from '../../input/parquet/library';
import { projectionOf } from '../../input/projection';
import { signatureOf } from '../../input/signatures';
import type { Reading } from '../../settings/reading';
import { stringifyJson } from '../../values/exact-json';
import type { DatabaseOptions } from '../database';
import type { Statement } from '../statement';
import { usedColumns } from './used-columns';
import { declaredConstant, fitOf } from './declared-columns';
import { fileColumns, isWrittenBySpark } from './schema-types';
import { chunksOf, hasTrueStatistics, isMisread } from './trust';
import { folded } from '../sql-text';
import { typeText } from '../types/sql-type';
import type { DeclaredTypes } from '../sources/table-types';

const SIGNATURE_BYTES = 16;

/** Parquet file that DuckDB reads itself. */
export interface PassedFile {
  /** Bytes of the path, as Latin-1. */
  readonly path: string;
  readonly name: string;
  readonly stamp: string | undefined;
  /** Hash of the file's schema. */
  readonly schema: string;
  /** Columns of the file that the table has. */
  readonly columns: readonly PassedColumn[];
  /** Columns that the file lacks, with their value in every row. */
  readonly constants: readonly FolderColumn[];
  /** Whether timestamps of the type INT96 have no digits below a microsecond. */
  readonly isBySpark: boolean;
  readonly isEmpty: boolean;
  readonly hasChecksums: boolean;
}

export interface PassedColumn {
  readonly name: string;
  /** SQL type that the file's schema stands for. If it is absent, DuckDB's own choice holds. */
  readonly type: string | undefined;
  /** Whether DuckDB must not see the statistics of the column. */
  readonly hidesStatistics: boolean;
  /** Whether the query must test each value against the declared type. */
  readonly needsTest: boolean;
}

export interface FileChoice {
  readonly reading: Reading & { readonly skippedMax: number };
  readonly declared?: DeclaredTypes | undefined;
}

/**
 * Decides who reads a file. All ranges of a file get the same answer. Synod reads a Parquet file that DuckDB would misread, and one whose
 * declared columns need a conversion, or may have a bad record.
 * @returns `passed` for a later range of a file that DuckDB reads, and `rows` for any file that Synod must read
 */
export async function inspectFile(
  fileSystem: FileSystem,
  folder: Uint8Array,
  { document, stamp, start }: FileRange,
  choice: FileChoice,
): Promise<PassedFile | 'passed' | 'rows'> {
  const { reading } = choice;
  const path = Buffer.concat([folder, document]);
  const place = { path: path.toString('latin1'), name: Buffer.from(document).toString(), stamp };
  if (isS3(path) || reading.invalidUtf8 === 'replace') return 'rows';
  const source = await openUnchanged(fileSystem, place);
  const file = new OpenedFile(source, Buffer.from(document), withFolders(reading, path));
  try {
    if (!(await isParquet(file))) return 'rows';
    const metadata = await metadataOf(source, file.name);
    const content = await contentOf(file, metadata, choice);
    if (content === undefined) return 'rows';
    if (start > 0) return 'passed';
    const schema = createHash('sha256').update(stringifyJson(metadata.schema)!).digest('base64');
    const isEmpty = metadata.row_groups.every(({ num_rows }) => num_rows === 0n);
    const traits = {
      isBySpark: isWrittenBySpark(metadata),
      hasChecksums: await hasChecksums(source, file.name, metadata),
    };
    return { ...place, ...content, ...traits, schema, isEmpty };
  } finally {
    await file.close();
  }
}

/** @throws {AttemptError} if a file is gone, or differs from its stamp */
export async function checkUnchanged(fileSystem: FileSystem, file: PassedFile): Promise<void> {
  (await openUnchanged(fileSystem, file)).close();
}

/**
 * Verifies the pages of the columns that a query may use. In a wide table, all columns would take far longer than the query.
 * @throws {AttemptError} if a page is damaged
 */
export async function verifyChecksums(
  files: readonly PassedFile[],
  statement: Statement,
  { fileSystem, progress }: DatabaseOptions,
): Promise<void> {
  const isUsed = usedColumns(statement);
  for (const file of files) {
    const columns = new Set(file.columns.map(({ name }) => name).filter(isUsed));
    if (!file.hasChecksums || columns.size === 0) continue;
    const source = await openUnchanged(fileSystem, file);
    try {
      await verifyPages(source, file.name, columns, () => progress.report());
    } finally {
      source.close();
    }
  }
}

/** Looks only at the first bytes, because the layout of a text file may need the manifest of its folder. */
async function isParquet({ source, reading: { format } }: OpenedFile): Promise<boolean> {
  const head = await source.slice(0, Math.min(source.size, SIGNATURE_BYTES));
  return (format === 'auto' || format === 'parquet') && signatureOf(head) === 'Parquet';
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

/** Returns the columns that a file gives to its table; undefined if Synod must read the file. */
async function contentOf(
  file: OpenedFile,
  metadata: FileMetaData,
  { reading, declared = {} }: FileChoice,
): Promise<Pick<PassedFile, 'columns' | 'constants'> | undefined> {
  const all = fileColumns(await loadLibrary(), metadata, file.reading);
  const present = all.map(({ name }) => name);
  if (present.includes('') || new Set(present.map(folded)).size < present.length)
    throw badInput(
      `DuckDB would rename columns of ${file.name} whose names are empty or differ only in case; rename them with map`,
    );
  const projection = projectionOf(file.name, present, file.reading);
  const chunksByName = chunksOf(metadata);
  const columns: PassedColumn[] = [];
  for (const name of projection.named) {
    const column = all[present.indexOf(name)]!;
    const chunks = chunksByName.get(name) ?? [];
    if (isMisread(column)) return undefined;
    const isTrusted = hasTrueStatistics(metadata, chunks);
    const fit = Object.hasOwn(declared, name) ? fitOf(declared[name]!, column, isTrusted ? chunks : undefined) : 'sure';
    // A test in the query can fail the job, but cannot skip a record.
    if (fit === 'none' || (fit === 'tested' && reading.skippedMax > 0)) return undefined;
    const type = column.type === undefined ? undefined : typeText(column.type);
    columns.push({ name, type, hidesStatistics: !isTrusted, needsTest: fit === 'tested' });
  }
  const constants: FolderColumn[] = [];
  for (const [name, text] of projection.constants) {
    const value = Object.hasOwn(declared, name) ? declaredConstant(declared[name]!, text) : text;
    if (value === undefined) return undefined;
    constants.push([name, value]);
  }
  return { columns, constants };
}
