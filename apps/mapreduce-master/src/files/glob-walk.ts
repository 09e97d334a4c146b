import { readdir, stat } from 'node:fs/promises';
import { fileStamp } from '@synod/engine';
import { everythingBelow, type Glob, type GlobSegment, parseGlob } from '@synod/mapreduce';
import { SynodError } from '@synod/runtime';
import type { PathCheck } from './job-folders';

/** Input file of a job. */
export interface InputFile {
  /** Path of the file, relative to `InputFiles.folder`. */
  readonly document: Buffer;
  readonly size: number;
  readonly stamp: string;
}

export interface InputFiles {
  /** Absolute path of the folder that contains all files, with a slash at the end. */
  readonly folder: Buffer;
  /** Files in byte order of their names, without duplicates. */
  readonly files: readonly InputFile[];
}

export function totalBytes({ files }: InputFiles): number {
  return files.reduce((sum, { size }) => sum + size, 0);
}

const FILES_MAX = 1_000_000;
/** Maximum number of concurrent `stat` calls. */
const STATS_AT_ONCE = 32;

/**
 * Returns the regular files that match a glob. Follows symlinked folders, except when expanding `**`.
 * @param check called for each folder and symbolic link, before the search looks inside
 * @throws {SynodError} `not-found` if nothing matches; `failed-precondition` if a folder cannot be read
 */
export async function findFiles(pattern: string, check: PathCheck): Promise<InputFiles> {
  const glob = await globOf(pattern, check);
  const folder = Buffer.from(glob.prefix);
  if (!(await isFolder(folder))) throw new SynodError('not-found', `there is no folder ${glob.prefix}`);
  const found = new Map<string, Buffer>();
  for (const segments of glob.alternatives) await walk({ folder, check, found }, Buffer.alloc(0), segments);
  if (found.size === 0) throw new SynodError('not-found', `no file matches ${pattern}`);
  const documents = [...found.values()].sort((a, b) => a.compare(b));
  const files = await inParallel(documents, async (document) => {
    const found = await stat(Buffer.concat([folder, document]));
    return { document, size: found.size, stamp: fileStamp(found) };
  });
  return { folder, files };
}

/** Parses a glob pattern. If the pattern is the path of a folder, the result matches all files below the folder. */
async function globOf(pattern: string, check: PathCheck): Promise<Glob> {
  try {
    const glob = parseGlob(pattern);
    await check(Buffer.from(glob.plain ? pattern : glob.prefix));
    if (!glob.plain || !(await isFolder(Buffer.from(pattern)))) return glob;
    return everythingBelow(pattern);
  } catch (error) {
    if (error instanceof SyntaxError)
      throw new SynodError('invalid-argument', `${pattern} is not a glob: ${error.message}`);
    throw error;
  }
}

interface Search {
  readonly folder: Buffer;
  readonly check: PathCheck;
  readonly found: Map<string, Buffer>;
}

async function walk(search: Search, below: Buffer, segments: readonly GlobSegment[]): Promise<void> {
  const { folder, check, found } = search;
  const [segment, ...rest] = segments;
  if (segment === undefined) return;
  const current = Buffer.concat([folder, below]);
  await check(current);
  const entries = await entriesOf(current);
  for (const entry of entries) {
    const name = entry.name.toString();
    const document = Buffer.concat([below, entry.name]);
    const inside = Buffer.concat([document, SLASH]);
    if (segment.kind === 'any-depth') {
      if (entry.isDirectory() && (segment.hidden || !name.startsWith('.'))) await walk(search, inside, segments);
    } else if (segment.matches(name)) {
      const kind = entry.isSymbolicLink() ? await followLink(search, document) : kindOf(entry);
      if (rest.length === 0 && kind === 'file') found.set(document.toString('latin1'), document);
      else if (rest.length > 0 && kind === 'folder') await walk(search, inside, rest);
    }
  }
  if (segment.kind === 'any-depth') await walk(search, below, rest); // No folder at all is a depth too.
  if (found.size > FILES_MAX) throw new SynodError('invalid-argument', `the glob matches more than ${FILES_MAX} files`);
}

async function followLink({ folder, check }: Search, document: Buffer): ReturnType<typeof targetKind> {
  const link = Buffer.concat([folder, document]);
  await check(link);
  return targetKind(link);
}

const SLASH = Buffer.from('/');

async function entriesOf(folder: Buffer) {
  try {
    return await readdir(folder, { withFileTypes: true, encoding: 'buffer' });
  } catch (error) {
    throw new SynodError('failed-precondition', `cannot read ${folder.toString()}: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

function kindOf(entry: { isFile(): boolean; isDirectory(): boolean }): 'file' | 'folder' | 'other' {
  return entry.isFile() ? 'file' : entry.isDirectory() ? 'folder' : 'other';
}

/** Returns the file type of a symbolic link's target, or `other` if the target does not exist. */
async function targetKind(path: Buffer): Promise<'file' | 'folder' | 'other'> {
  try {
    return kindOf(await stat(path));
  } catch {
    return 'other';
  }
}

async function isFolder(path: Buffer): Promise<boolean> {
  return (await targetKind(path)) === 'folder';
}

async function inParallel<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let at = next++; at < items.length; at = next++) results[at] = await work(items[at] as T);
  };
  await Promise.all(Array.from({ length: STATS_AT_ONCE }, worker));
  return results;
}
