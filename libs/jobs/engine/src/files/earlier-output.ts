// A job deletes the folder that it replaces. A wrong name must not cost a person any file, so the folder may hold only a job's own files.
import { type Entry, type FileSystem, isS3 } from '@synod/files';
import { SynodError } from '@synod/runtime';
import { COMMIT_MARKER, MANIFEST, readManifest } from '../manifest/output-manifest';
import { isPartitionPath, isPartPath } from '../manifest/part-names';
import { hasPartTag } from './publication';

/** Name of a part in a local output without a manifest: one of pairs or lines, or one of release 0.5.0. */
const PLAIN_PART = /^part-\d{5,}(\.(csv|jsonl|parquet))?(\.gz)?$/;

export function outputExists(folder: string): SynodError {
  return taken(
    `the output ${folder} exists; remove it or choose another, or replace it with --replace or replace: true`,
  );
}

/**
 * Checks that a path is an output of Synod with nothing else in it.
 * @param kind kind of the entry at the path. A link is no folder.
 * @throws {SynodError} `already-exists`
 */
export async function refuseForeignFiles(fileSystem: FileSystem, folder: string, kind: Entry['kind']): Promise<void> {
  if (kind !== 'folder') throw taken(`cannot replace ${folder}, which is a file or a link; choose another output`);
  const manifest = await readManifest(fileSystem, `${folder}/`);
  const own = new Set(manifest === undefined ? [] : [MANIFEST, ...manifest.parts.map(({ name }) => name)]);
  const isOwn = (name: string): boolean => {
    if (own.has(name)) return true;
    // A commit that was given up may have left parts in object storage.
    if (isS3(folder)) return name === COMMIT_MARKER || (isPartPath(name) && hasPartTag(name));
    return manifest === undefined && PLAIN_PART.test(name);
  };
  for await (const [name, entry] of entriesBelow(fileSystem, `${folder}/`)) {
    if (entry === 'folder' ? manifest !== undefined && isPartitionPath(`${name}/`) : entry === 'file' && isOwn(name))
      continue;
    throw taken(
      `cannot replace ${folder}, because ${JSON.stringify(name)} in it is no part of a job's output; move that away, or choose another output`,
    );
  }
}

/** Yields the relative path and the kind of everything in a folder. A subfolder comes before its entries. */
async function* entriesBelow(fileSystem: FileSystem, folder: string): AsyncGenerator<[string, Entry['kind']]> {
  const pages = fileSystem.listBelow?.(folder, '');
  if (pages !== undefined) {
    for await (const page of pages) {
      // Consoles mark a folder with an empty object whose key ends in a slash.
      for (const { name } of page) if (!/(^|\/)$/.test(name.toString())) yield [name.toString(), 'file'];
    }
    return;
  }
  const subfolders = [''];
  for (const below of subfolders) {
    for (const { name, kind } of await fileSystem.list(folder + below)) {
      yield [below + name.toString(), kind];
      if (kind === 'folder') subfolders.push(`${below}${name.toString()}/`);
    }
  }
}

function taken(message: string): SynodError {
  return new SynodError('already-exists', message, { reason: 'output-exists' });
}
