import { closeSync, constants, openSync, readSync, statSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import path from 'node:path';
import type { Path } from '../file-system';

/** Local folders of one job, as absolute paths. Each machine resolves their links for itself. */
export interface AllowedFolders {
  readonly open: readonly string[];
  /** Exceptions from `open`. The data folder of any node is one too. */
  readonly closed: readonly string[];
  /** Scratch folders of the job's pipeline, for which no exception holds. */
  readonly own: readonly string[];
}

/** Absolute path without symbolic links. Each character is one byte, because a file name need not be valid UTF-8. */
export type RealPath = string;

/** Maximum size of a data folder's `VERSION` file. A larger file was not written by Synod. */
const VERSION_BYTES_MAX = 64 * 1024;
/** Errors that prove that this process can open no file at a path. Others, such as `EIO`, leave that open. */
const NO_FILE = ['ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'ELOOP', 'EACCES', 'ERR_INVALID_ARG_VALUE'];

/** Returns a function that tells whether a job may use a path. The function remembers which folders hold data, so do not keep it long. */
export async function ruleOf(folders: AllowedFolders): Promise<(file: RealPath) => boolean> {
  // The operator has not chosen the name of a pipeline's folder, so a link of that name does not count.
  const ownPathOf = async (folder: string): Promise<RealPath> =>
    path.join(await realPathOf(path.dirname(folder)), textOf(path.basename(folder)));
  const [open, closed, own] = await Promise.all([
    Promise.all(folders.open.map(realPathOf)),
    Promise.all(folders.closed.map(realPathOf)),
    Promise.all(folders.own.map(ownPathOf)),
  ]);
  // The paths of one job share most of their parents.
  const known = new Map<RealPath, boolean>();
  return (file) => {
    const lineage = lineageOf(file);
    const liesIn = (some: RealPath[]): boolean => some.some((folder) => lineage.includes(folder));
    if (liesIn(own)) return true;
    return liesIn(open) && !liesIn(closed) && !lineage.some((each) => known.getOrInsertComputed(each, isDataFolder));
  };
}

/** Resolves the symbolic links in a path that may not exist: resolves the longest prefix that exists, and appends the other names. */
export async function realPathOf(file: Path): Promise<RealPath> {
  const whole = textOf(file);
  for (const part of lineageOf(whole)) {
    const real = await realpath(bytesOf(part), 'latin1').catch(() => undefined);
    if (real !== undefined) return path.resolve(real, path.relative(part, whole));
  }
  return whole;
}

export function textOf(file: Path): string {
  return Buffer.from(file).toString('latin1');
}

export function bytesOf(file: string): Buffer {
  return Buffer.from(file, 'latin1');
}

/** Returns a path and all its parent folders, longest first. */
function lineageOf(file: string): string[] {
  const parent = path.dirname(file);
  return parent === file ? [file] : [file, ...lineageOf(parent)];
}

/** Reports whether a folder has the `VERSION` file of a node. Throws if the disk does not tell, because the answer keeps jobs out. */
function isDataFolder(folder: RealPath): boolean {
  try {
    const version = JSON.parse(smallFileText(bytesOf(path.join(folder, 'VERSION')))) as Record<string, unknown> | null;
    return ['service', 'nodeId', 'incarnation'].every((field) => typeof version?.[field] === 'string');
  } catch (error) {
    if (error instanceof SyntaxError || NO_FILE.includes((error as NodeJS.ErrnoException).code ?? '')) return false;
    throw error;
  }
}

/** Returns the text of a regular file that is small enough; otherwise `null`, as JSON. */
function smallFileText(file: Buffer): string {
  const found = statSync(file, { throwIfNoEntry: false });
  if (found?.isFile() !== true || found.size > VERSION_BYTES_MAX) return 'null';
  // The file may have become a pipe meanwhile, which would never answer.
  const descriptor = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const bytes = Buffer.alloc(VERSION_BYTES_MAX);
    return bytes.toString('utf8', 0, readSync(descriptor, bytes));
  } finally {
    closeSync(descriptor);
  }
}
