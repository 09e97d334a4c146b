// Object storage has no rename that could publish a folder at once. A manifest, written last, says which parts count.
import { type Entry, type FileSystem, readWhole } from '@synod/files';
import type { JobId } from '@synod/mapreduce';
import { FORMATS, SynodError } from '@synod/runtime';
import type { Column } from '../settings/table';

export const MANIFEST = '_manifest.json';
/** Name of the object that holds the job's id while a commit copies the parts. */
export const COMMIT_MARKER = '_synod-commit';

/** Table of contents of a job's output. */
export interface OutputManifest {
  readonly job: JobId;
  readonly parts: readonly { readonly name: string; readonly size: number }[];
  /** Absent if the parts hold pairs or lines, and in the outputs of release 0.5.0. */
  readonly table?: OwnTable;
}

/** Layout of a table that Synod has written. A reader needs it to get the same values and types back. */
export interface OwnTable {
  readonly format: 'csv' | 'jsonl' | 'parquet';
  /** Character between the fields. Present for CSV, whose files have a header, doubled quotes, and a row in every other line. */
  readonly delimiter?: string;
  /** True if every field of CSV, also in the header, must pass `unescapeFormula`. */
  readonly escapeFormulas?: boolean;
  /** Absent if each object was written as it is. Every column may hold null. */
  readonly columns?: readonly Column[];
}

/** Returns the layout of the table that a manifest describes; undefined for any other output. */
export function ownTableOf(manifest: OutputManifest | undefined): OwnTable | undefined {
  return manifest?.table;
}

/** Maximum size of a manifest of ours. A larger file of that name belongs to another tool. */
const MANIFEST_BYTES_MAX = 16 * 2 ** 20;

export function encodeManifest(manifest: OutputManifest): Buffer {
  return Buffer.from(`${JSON.stringify({ synodOutput: FORMATS.jobOutput, ...manifest })}\n`);
}

/**
 * Returns the manifest of a folder, or undefined if the folder has none of ours.
 * @param folder path with a slash at its end
 */
export async function readManifest(fileSystem: FileSystem, folder: Buffer): Promise<OutputManifest | undefined> {
  const file = Buffer.concat([folder, Buffer.from(MANIFEST)]);
  const info = await fileSystem.stat(file);
  if (info?.kind !== 'file' || info.size > MANIFEST_BYTES_MAX) return undefined;
  const text = (await readWhole(fileSystem, file, info.stamp)).toString();
  if (!/^\s*\{\s*"synodOutput"/.test(text)) return undefined;
  const { synodOutput, job, parts, table } = parseObject(text);
  if (typeof synodOutput === 'number' && synodOutput !== FORMATS.jobOutput)
    throw new SynodError(
      'failed-precondition',
      `${file.toString()} has format ${synodOutput}; use the release that wrote it`,
    );
  if (typeof job === 'string' && Array.isArray(parts) && parts.every(isPart))
    return { job, parts, ...(table !== undefined && { table: table as OwnTable }) };
  throw new SynodError('failed-precondition', `${file.toString()} is damaged; run its job again, or remove the file`);
}

/**
 * Lists a folder without the parts that no manifest has committed. Any other folder is listed as it is.
 * @param folder path with a slash at its end
 * @throws {SynodError} `failed-precondition` if a committed part is missing or has another size
 */
export async function listCommitted(fileSystem: FileSystem, folder: Buffer, signal?: AbortSignal): Promise<Entry[]> {
  return committedAmong(fileSystem, folder, await fileSystem.list(folder, signal));
}

/** Filters the entries of a folder as `listCommitted` does. */
export async function committedAmong(fileSystem: FileSystem, folder: Buffer, entries: Entry[]): Promise<Entry[]> {
  const byName = new Map(entries.map((entry) => [entry.name.toString('latin1'), entry]));
  const manifest = byName.has(MANIFEST) ? await readManifest(fileSystem, folder) : undefined;
  if (manifest === undefined && !byName.has(COMMIT_MARKER)) return entries;
  for (const { name, size } of manifest?.parts ?? []) {
    const file = Buffer.concat([folder, Buffer.from(name)]);
    const found = (byName.get(name)?.info ?? (await fileSystem.stat(file)))?.size;
    if (found === size) continue;
    throw new SynodError(
      'failed-precondition',
      `${file.toString()} ${found === undefined ? 'is missing' : `has ${found} bytes instead of ${size}`}; run its job again, or remove ${MANIFEST} to read the folder as it is`,
    );
  }
  const committed = new Set(manifest?.parts.map(({ name }) => name));
  return [...byName].flatMap(([name, entry]) =>
    name === COMMIT_MARKER || (isPartName(name) && !committed.has(name)) ? [] : [entry],
  );
}

export function isPartName(name: string): boolean {
  return /^part-\d{5,}(\.\w+)*$/.test(name);
}

function isPart(part: unknown): part is OutputManifest['parts'][number] {
  const { name, size } = Object(part) as Record<string, unknown>;
  return typeof name === 'string' && isPartName(name) && Number.isSafeInteger(size);
}

function parseObject(text: string): Record<string, unknown> {
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch {
    return {};
  }
}
