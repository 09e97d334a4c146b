// Delta, Iceberg and Hudi keep deleted and replaced rows in their data files. Only the table's log says which files and rows count.
import { type Entry, type FileSystem, isTransient } from '@synod/files';
import { SynodError } from '@synod/runtime';

/** Formats by the name of the folder that holds their log. */
const FORMATS: ReadonlyMap<string, string> = new Map([
  ['_delta_log', 'a Delta'],
  ['.hoodie', 'a Hudi'],
  ['metadata', 'an Iceberg'],
]);
/** Last folder of a path, if it may lie inside a table: a partition, or the `data` of Iceberg. */
const INNER_FOLDER = /(?<=[^/]\/)(?:[^/]+=[^/]*|data|\d+)\/$/;

type List = (folder: Buffer) => Promise<readonly Entry[]>;

/** @throws {SynodError} `invalid-argument` if the names in a folder show a table */
export async function refuseTable(folder: Buffer, subfolders: readonly string[], list: List): Promise<void> {
  for (const name of subfolders.filter((it) => FORMATS.has(it))) {
    if (name === 'metadata') {
      const files = await unlessForbidden(list(Buffer.concat([folder, Buffer.from('metadata/')])));
      if (files?.some((file) => /\.metadata\.json(\.gz)?$/.test(file.name.toString())) !== true) continue;
    }
    throw new SynodError(
      'invalid-argument',
      `${folder.toString()} is ${FORMATS.get(name)} table, whose files also hold deleted and replaced rows; export the table as plain Parquet`,
    );
  }
}

/** Looks for a table around a folder that a search began in, or listed only in part. */
export async function refuseTableAround(
  fileSystem: FileSystem,
  start: string,
  check: (path: Buffer) => Promise<void>,
  list: List,
): Promise<void> {
  for (let folder = start; ; folder = folder.replace(INNER_FOLDER, '')) {
    const found = [...FORMATS.keys()].map(async (name) => {
      const path = Buffer.from(`${folder}${name}/`);
      return (await unlessForbidden(check(path).then(() => fileSystem.stat(path))))?.kind === 'folder' ? [name] : [];
    });
    await refuseTable(Buffer.from(folder), (await Promise.all(found)).flat(), list);
    if (!INNER_FOLDER.test(folder)) return;
  }
}

/** Returns undefined for a place that the job may not see, because the job needs no rights outside its input. */
async function unlessForbidden<T>(look: Promise<T>): Promise<T | undefined> {
  try {
    return await look;
  } catch (error) {
    if (isTransient(error)) throw error;
    return undefined;
  }
}
