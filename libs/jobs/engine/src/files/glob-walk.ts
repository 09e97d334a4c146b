import {
  type Entry,
  escapeGlob,
  everythingBelow,
  type FileInfo,
  type FileSystem,
  type Glob,
  type GlobSegment,
  inParallel,
  isHiddenName,
  isS3,
  isTransient,
  parseGlob,
  plainNameCount,
  type Source,
  unescapeGlob,
} from '@synod/files';
import { SynodError } from '@synod/runtime';
import type { FolderFilter } from '../settings/folder-filter';
import { passes, undecidedColumn } from '../input/folder-columns';
import { MANIFEST } from '../manifest/output-manifest';
import { folderAndName, isPartName } from '../manifest/part-names';
import { refuseTable, refuseTableAround } from './lake-tables';
import { Listings } from './listings';
import type { Manifests } from '../manifest/manifests';
import { isStagingFolder } from './output-folder';

/** Function that rejects with `permission-denied` if a job may not use an absolute path. The path need not exist. */
export type PathCheck = (file: Buffer) => Promise<void>;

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
  /** Opens the version of a file that the search found. */
  open(file: InputFile): Promise<Source>;
  /** Manifests of the outputs among the files. */
  readonly manifests: Manifests;
}

export interface SearchOptions {
  readonly signal?: AbortSignal | undefined;
  readonly where?: FolderFilter | undefined;
  /** Receiver of the number of files in each listing, whether they match or not. */
  readonly seen?: ((files: number) => void) | undefined;
}

export function totalBytes({ files }: InputFiles): number {
  return files.reduce((sum, { size }) => sum + size, 0);
}

export const FILES_MAX = 1_000_000;
/** Maximum number of folders that one search reads. Symbolic links could otherwise make the search visit the same folder countless times. */
const FOLDERS_MAX = 1_000_000;
/** Maximum number of concurrent `stat` calls. */
const STATS_AT_ONCE = 32;
/**
 * Number of most recently modified input files that may keep growing while a job runs. The number is limited, because each such file costs
 * one extra read.
 */
const GROWING_FILES_MAX = 100;
/** Files with which Synod and Hadoop mark a finished output. */
const END_MARKS = [MANIFEST, '_SUCCESS', '._SUCCESS.crc'];

/**
 * Returns the regular files that match some globs. Follows symlinked folders, except when expanding `**`. Skips the staging folders of jobs.
 * An empty folder has no files, and neither has an input of which `where` skips all folders.
 * @param check called for each folder and symbolic link, before the search looks inside
 * @throws {SynodError} `not-found` if a glob or a choice in its braces matches nothing; `failed-precondition` if a folder cannot be read;
 * `invalid-argument` for the files of a Delta, Iceberg or Hudi table
 */
export async function findFiles(
  fileSystem: FileSystem,
  patterns: string | readonly string[],
  check: PathCheck,
  { signal, where = {}, seen = () => undefined }: SearchOptions = {},
): Promise<InputFiles> {
  const scope = { fileSystem, check, signal, where, listings: new Listings(fileSystem, signal, seen) };
  const searches: Search[] = [];
  for (const pattern of [patterns].flat()) searches.push(await searchGlob(scope, pattern));
  const folder = searches.map((search) => search.folder).reduce(commonFolder);
  const all = searches.flatMap((search) => {
    const below = search.folder.subarray(folder.length);
    return [...search.found.values()].map(({ document, info }) => ({
      document: Buffer.concat([below, document]),
      info,
    }));
  });
  for (const { document } of Object.keys(where).length === 0 ? [] : all) {
    const file = Buffer.concat([folder, document]).toString();
    const column = undecidedColumn(file, where);
    if (column !== undefined)
      throw new SynodError(
        'invalid-argument',
        `${file} lies in no folder "${column}=…"; input.where chooses folders, so filter other columns in map`,
      );
  }
  // The filter skips a folder without a look, but a mistyped path must not pass for an input without data.
  for (const { folder: skipped, matches } of all.length === 0 ? searches : [])
    if (matches === 0 && !(await isFolder(fileSystem, skipped)))
      throw new SynodError('not-found', `there is no folder ${skipped.toString()}`);
  const sorted = all.sort((a, b) => a.document.compare(b.document));
  const distinct = sorted.filter(({ document }, at) => at === 0 || !document.equals(sorted[at - 1]!.document));
  const files = await stampFiles(fileSystem, folder, distinct);
  const open: InputFiles['open'] = ({ document, stamp }) => fileSystem.open(Buffer.concat([folder, document]), stamp);
  return { folder, files, open, manifests: scope.listings.manifests };
}

async function searchGlob(scope: Scope, pattern: string): Promise<Search> {
  const { fileSystem, check, where } = scope;
  const glob = await globOf(fileSystem, pattern, check);
  const folder = Buffer.from(glob.prefix);
  const search = { ...scope, folder, plain: glob.plain, found: new Map<string, Found>(), foldersRead: 0, matches: 0 };
  if (!passes(glob.prefix, where)) return search;
  if (glob.plain && isS3(folder)) {
    // One object needs no listing of its folder, which may have millions of others. Only a part needs its manifest.
    const document = Buffer.from(unescapeGlob(pattern)).subarray(folder.length);
    const info = isPartName(document.toString()) ? undefined : await fileSystem.stat(Buffer.concat([folder, document]));
    if (info?.kind === 'file') return { ...search, found: new Map([['', { document, info }]]), matches: 1 };
  }
  // In S3, an empty listing says the same, and the keys may allow only the prefix of the glob.
  if (!isS3(folder) && !(await isFolder(fileSystem, folder)))
    throw new SynodError('not-found', `there is no folder ${glob.prefix}`);
  const unmatched = new Set(glob.alternatives.flatMap(({ choices }) => choices));
  for (const { segments, choices } of glob.alternatives) {
    const before = search.matches;
    await walk(search, Buffer.alloc(0), segments, new Set([0]));
    if (search.matches > before) for (const choice of choices) unmatched.delete(choice);
  }
  if (search.matches === 0 && glob.isFolder && (await isEmptyOutput(search))) return search;
  if (search.matches === 0) throw new SynodError('not-found', `no file matches ${pattern}`);
  if (!glob.plain && [...search.found.keys()].some((name) => name.endsWith('.parquet')))
    await refuseTableAround(fileSystem, glob.prefix, check, (inner) => entriesOf(search, inner));
  const [choice] = unmatched;
  if (choice === undefined) return search;
  throw new SynodError(
    'not-found',
    `no file matches the choice ${JSON.stringify(choice.replace(/^\d+ /, ''))} of ${pattern}`,
  );
}

/** Reports whether a folder has nothing but the marks of a finished job. Hidden or uncommitted data does not count as no data. */
async function isEmptyOutput({ fileSystem, folder, signal }: Search): Promise<boolean> {
  return (await fileSystem.list(folder, signal)).every(({ name }) => END_MARKS.includes(name.toString()));
}

/** Returns the deepest folder that holds two folders. It is empty for a local folder and a bucket. */
function commonFolder(a: Buffer, b: Buffer): Buffer {
  const differs = a.findIndex((byte, at) => byte !== b[at]);
  const shared = differs < 0 ? a : a.subarray(0, differs);
  return shared.subarray(0, shared.lastIndexOf(SLASH) + 1);
}

async function stampFiles(fileSystem: FileSystem, folder: Buffer, found: readonly Found[]): Promise<InputFile[]> {
  const files = await inParallel(found, STATS_AT_ONCE, async ({ document, info: listed }) => {
    const file = Buffer.concat([folder, document]);
    const info = listed ?? (await fileSystem.stat(file));
    if (info === undefined) throw new SynodError('not-found', `${file.toString()} vanished during the search`);
    return { ...info, document };
  });
  // The part of an output never grows. A longer file of its name belongs to the next output.
  const mayGrow = files.filter(({ document }) => !isPartName(folderAndName(document.toString())[1]));
  const newest = mayGrow.toSorted((a, b) => b.modifiedMs - a.modifiedMs).slice(0, GROWING_FILES_MAX);
  await inParallel(newest, STATS_AT_ONCE, async (file) => {
    // Perhaps only the workers may read the file. Otherwise the map task reports the problem.
    file.stamp = await fileSystem.growingStamp(Buffer.concat([folder, file.document]), file).catch(() => file.stamp);
  });
  return files;
}

/** Parses a glob pattern. If the pattern is the path of a folder, the result matches all files below the folder. */
async function globOf(fileSystem: FileSystem, given: string, check: PathCheck): Promise<Glob & { isFolder?: true }> {
  const pattern = await withExistingPathEscaped(fileSystem, given, check);
  try {
    const glob = parseGlob(pattern);
    const root = glob.plain ? unescapeGlob(pattern) : glob.prefix;
    await check(Buffer.from(root));
    if (!glob.plain || !(await isFolder(fileSystem, Buffer.from(root)))) return glob;
    return { ...everythingBelow(root), isFolder: true };
  } catch (error) {
    if (error instanceof SyntaxError)
      throw new SynodError('invalid-argument', `${pattern} is not a glob: ${error.message}`);
    throw error;
  }
}

/** Escapes the longest start of a pattern that exists as a path, so that `orders [2026].csv` means that file. */
async function withExistingPathEscaped(fileSystem: FileSystem, pattern: string, check: PathCheck): Promise<string> {
  const names = pattern.split('/');
  for (let count = names.length; count > plainNameCount(names); count--) {
    const path = unescapeGlob(names.slice(0, count).join('/'));
    // An error must not tell whether a forbidden path exists. The search reports the refusal.
    const allowed = await check(Buffer.from(path)).then(
      () => true,
      () => false,
    );
    if (allowed && (await targetKind(fileSystem, Buffer.from(path))) !== 'other')
      return [escapeGlob(path), ...names.slice(count)].join('/');
  }
  return pattern;
}

interface Found {
  readonly document: Buffer;
  readonly info: FileInfo | undefined;
}

/** Tools that the searches for all globs of an input share. */
interface Scope {
  readonly fileSystem: FileSystem;
  readonly listings: Listings;
  readonly check: PathCheck;
  readonly signal: AbortSignal | undefined;
  readonly where: FolderFilter;
}

interface Search extends Scope {
  readonly folder: Buffer;
  /** Whether the glob is the name of one file. */
  readonly plain: boolean;
  readonly found: Map<string, Found>;
  foldersRead: number;
  /** Number of matches so far, with repeats and with the folders that the filter has skipped. */
  matches: number;
}

/**
 * Searches a folder and its subfolders for files that match a glob. Tracks all partial matches at once, so that each folder is read only
 * once.
 * @param positions indexes of the glob segments that may match the folder's entries
 */
async function walk(
  search: Search,
  below: Buffer,
  segments: readonly GlobSegment[],
  positions: Set<number>,
): Promise<void> {
  // `**` also matches no folder at all.
  for (const at of positions) if (segments[at]?.kind === 'any-depth') positions.add(at + 1);
  const folder = Buffer.concat([search.folder, below]);
  const entries = await entriesOf(
    search,
    folder,
    [...positions].map((at) => segments[at]),
  );
  const subfolders: { readonly name: Buffer; readonly inside: Set<number> }[] = [];
  const before = search.matches;
  for (const entry of entries) {
    const name = entry.name.toString();
    if (entry.kind === 'folder' && isStagingFolder(name)) continue;
    const document = Buffer.concat([below, entry.name]);
    const inside = new Set<number>();
    for (const at of positions) {
      const segment = segments[at];
      if (segment?.kind === 'any-depth') {
        if (entry.kind === 'folder' && !isHiddenName(name)) inside.add(at);
      } else if (segment?.matches(name) === true) {
        const kind = entry.kind === 'link' ? await followLink(search, document) : entry.kind;
        const last = at === segments.length - 1;
        if (last && kind === 'file') {
          search.found.set(document.toString('latin1'), { document, info: entry.info });
          search.matches++;
        } else if (!last && kind === 'folder') inside.add(at + 1);
      }
    }
    if (inside.size === 0) continue;
    if (passes(`${name}/`, search.where)) subfolders.push({ name: entry.name, inside });
    else search.matches++;
  }
  await search.listings.expectFolders(
    folder,
    subfolders.map(({ name }) => name.toString()),
    entries,
  );
  for (const { name, inside } of subfolders) await walk(search, Buffer.concat([below, name, SLASH]), segments, inside);
  if (search.matches > before && !search.plain) {
    const names = entries.filter(({ kind }) => kind === 'folder').map(({ name }) => name.toString());
    await refuseTable(folder, names, (inner) => entriesOf(search, inner));
  }
  if (search.found.size > FILES_MAX)
    throw new SynodError('invalid-argument', `the glob matches more than ${FILES_MAX} files`);
}

async function followLink({ fileSystem, folder, check }: Search, document: Buffer): ReturnType<typeof targetKind> {
  const link = Buffer.concat([folder, document]);
  await check(link);
  return targetKind(fileSystem, link);
}

const SLASH = Buffer.from('/');

/** @param wanted glob segments that the entries will be matched against */
async function entriesOf(
  search: Search,
  folder: Buffer,
  wanted: readonly (GlobSegment | undefined)[] = [],
): Promise<Entry[]> {
  if (search.signal?.aborted === true)
    throw new SynodError('unavailable', 'this master stopped searching for the input');
  if (++search.foldersRead > FOLDERS_MAX)
    throw new SynodError('invalid-argument', `the glob searches more than ${FOLDERS_MAX} folders`);
  await search.check(folder);
  try {
    const [first] = wanted;
    if (
      wanted.some((segment) => segment?.kind === 'any-depth') &&
      undecidedColumn(folder.toString(), search.where) === undefined
    )
      await search.listings.expectTree(folder);
    const narrows = isS3(folder) && wanted.length === 1 && first?.kind === 'name';
    return await search.listings.entriesOf(folder, narrows ? first.prefix : '');
  } catch (error) {
    if (error instanceof SynodError || isTransient(error)) throw error;
    throw new SynodError('failed-precondition', `cannot read ${folder.toString()}: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

/** Returns the file type of a symbolic link's target, or `other` if the target does not exist. */
async function targetKind(fileSystem: FileSystem, path: Buffer): Promise<FileInfo['kind']> {
  try {
    return (await fileSystem.stat(path))?.kind ?? 'other';
  } catch (error) {
    if (error instanceof SynodError || isTransient(error)) throw error;
    return 'other';
  }
}

async function isFolder(fileSystem: FileSystem, path: Buffer): Promise<boolean> {
  return (await targetKind(fileSystem, path)) === 'folder';
}
