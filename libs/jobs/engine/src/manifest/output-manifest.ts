// The manifest of an output folder names its parts, and describes its table. Object storage has no rename that could publish a folder
// at once. There, the manifest is written last, and says which parts count.
import { type FileSystem, readWhole } from '@synod/files';
import type { JobId } from '@synod/mapreduce';
import { FORMATS, OLDEST_FORMATS, SynodError } from '@synod/runtime';
import { aColumnList, type Column, type CopiedCells, isCopiedCells } from '../settings/table';
import { isPartType, type TableColumn } from './nested-types';
import { isPartPath } from './part-names';

export const MANIFEST = '_manifest.json';
/** Name of the object that holds the job's id while a commit copies the parts. */
export const COMMIT_MARKER = '_synod-commit';

/** Table of contents of a job's output. */
export interface OutputManifest {
  readonly job: JobId;
  /** Files in order. A name is a path below the output folder. */
  readonly parts: readonly { readonly name: string; readonly size: number }[];
  /** Absent if the parts hold pairs or lines, and in the outputs of release 0.5.0. */
  readonly table?: OwnTable;
  /** Columns of the query whose result the parts hold as scratch data. */
  readonly queryColumns?: readonly Column[];
}

/** Layout of a table that Synod has written. A reader needs it to get the same values and types back. */
export interface OwnTable {
  readonly format: 'csv' | 'jsonl' | 'parquet';
  /** Character between the fields. Present for CSV, whose files have a header, doubled quotes, and no line that is not a row. */
  readonly delimiter?: string;
  /** True if every field of CSV, also in the header, must pass `unescapeFormula`. */
  readonly escapeFormulas?: boolean;
  /** Absent if each object was written as it is. Every column may hold null. */
  readonly columns?: readonly TableColumn[];
  /** Columns of JSON lines without a declared type, whose values were all decimals, bytes, or times of one kind. A row may lack them. */
  readonly foundColumns?: readonly Column[];
  readonly copiedCells?: CopiedCells;
}

/** Maximum size of a manifest of ours. A larger file of that name belongs to another tool. */
export const MANIFEST_BYTES_MAX = 32 * 2 ** 20;

/** Returns the layout of the table that a manifest describes; undefined for any other output. */
export function ownTableOf(manifest: OutputManifest | undefined): OwnTable | undefined {
  return manifest?.table;
}

export function encodeManifest(manifest: OutputManifest): Buffer {
  const hasPartitions = manifest.parts.some(({ name }) => name.includes('/'));
  const synodOutput = hasPartitions ? FORMATS.jobOutput : OLDEST_FORMATS.jobOutput;
  return Buffer.from(`${JSON.stringify({ synodOutput, ...manifest })}\n`);
}

/**
 * Returns the manifest of a folder with the stamp of its file, or undefined if the folder has none of ours.
 * @param folder path with a slash at its end
 */
export async function readManifest(
  fileSystem: FileSystem,
  folder: Buffer | string,
): Promise<(OutputManifest & { readonly stamp: string }) | undefined> {
  const file = Buffer.concat([Buffer.from(folder), Buffer.from(MANIFEST)]);
  const info = await fileSystem.stat(file);
  if (info?.kind !== 'file' || info.size > MANIFEST_BYTES_MAX) return undefined;
  const text = await readWhole(fileSystem, file, info.stamp).then(String, async (error: unknown) => {
    throw (await fileSystem.stat(file))?.stamp === info.stamp ? error : replacedMeanwhile(folder);
  });
  if (!/^\s*\{\s*"synodOutput"/.test(text)) return undefined;
  const { synodOutput, ...manifest } = parseObject(text);
  if (typeof synodOutput === 'number' && synodOutput > FORMATS.jobOutput)
    throw new SynodError(
      'failed-precondition',
      `${file.toString()} has format ${synodOutput}; use the release that wrote it`,
    );
  if (isManifest(manifest)) return { ...manifest, stamp: info.stamp };
  if ((await fileSystem.stat(file))?.stamp !== info.stamp) throw replacedMeanwhile(folder);
  throw new SynodError('failed-precondition', `${file.toString()} is damaged; run its job again, or remove the file`);
}

/** Returns the error for a reader that has met two outputs in one folder. */
export function replacedMeanwhile(folder: Buffer | string): SynodError {
  return new SynodError('unavailable', `a job replaced ${folder.toString()} while it was read; try again`);
}

/** Reports whether a value is absent, or a valid list of columns. */
export function areColumns(columns: unknown): columns is readonly Column[] | undefined {
  try {
    if (columns === undefined) return true;
    const given = columns as readonly TableColumn[];
    aColumnList(
      given.map(({ nested: _, ...column }) => column),
      'columns',
    );
    return given.every(({ nested }) => nested === undefined || isPartType(nested));
  } catch {
    return false;
  }
}

/** Returns the fields of a JSON object; none if the text is no JSON. */
export function parseObject(text: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(text)) as Record<string, unknown>;
  } catch {
    return {};
  }
}

function isManifest(value: object): value is OutputManifest {
  const { job, parts, table, queryColumns } = value as Record<string, unknown>;
  const hasParts = Array.isArray(parts) && parts.every(isPart);
  return typeof job === 'string' && hasParts && (table === undefined || isTable(table)) && areColumns(queryColumns);
}

function isPart(part: unknown): boolean {
  const { name, size } = Object(part) as Record<string, unknown>;
  return typeof name === 'string' && isPartPath(name) && Number.isSafeInteger(size);
}

function isTable(table: unknown): boolean {
  const { format, delimiter, columns, foundColumns, copiedCells } = Object(table) as Record<string, unknown>;
  const isKnown = format === 'csv' ? typeof delimiter === 'string' : format === 'jsonl' || format === 'parquet';
  return (
    isKnown &&
    areColumns(columns) &&
    areColumns(foundColumns) &&
    (copiedCells === undefined || isCopiedCells(copiedCells))
  );
}
