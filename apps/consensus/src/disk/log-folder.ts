import { lstat, mkdir, readdir, readFile, readlink, rm, rmdir, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { makePrivate, PRIVATE_FILE, PRIVATE_FOLDER, SynodError } from '@synod/runtime';
import { createFolder, type DataFolder } from '@synod/service-kit';
import { WAL_FOLDER } from '../data-format';

/** File that ties the log folder to its data folder. It contains the data folder's incarnation id. */
const OWNER = 'OWNER';

/**
 * Checks that the write-ahead log belongs to the data folder. If `--wal-dir` is set, the log subfolder first becomes a symlink to that
 * directory. Call this function before reading the log, and again after a quarantine.
 *
 * Invariant `log-stays-with-its-store`: after joining a cluster, a member never starts with an empty log or another node's log.
 * @param walDir value of `--wal-dir`; undefined keeps the log's current location
 * @throws {SynodError} `failed-precondition` if the log is missing or belongs to another node
 */
export async function claimLogFolder(data: DataFolder, walDir: string | undefined): Promise<void> {
  const inside = path.join(data.folder, WAL_FOLDER);
  if (walDir !== undefined) await link(inside, path.resolve(walDir));
  const files = await namesIn(inside);
  const { incarnation, clusterId } = data.version;
  const isLink = await linkTarget(inside);
  const place = isLink ?? inside;
  const hasLog = files.some((name) => name.endsWith('.wal'));
  if (files.includes(OWNER)) {
    const owner = (await readFile(path.join(inside, OWNER), 'utf8')).trim();
    if (owner !== incarnation)
      throw rejection(`${place} holds the log of another data folder; give the right --wal-dir, or an empty one`);
  } else if (hasLog && isLink !== undefined) {
    throw rejection(`${place} holds a log without an owner; move it to ${inside}, and start once without --wal-dir`);
  }
  if (!hasLog && clusterId !== undefined) {
    throw rejection(
      `${place} does not hold the log of this node; give the right --wal-dir, or restore the whole data folder`,
    );
  }
  if (isLink !== undefined) await makePrivate(inside, [OWNER, '*.wal*', 'harmed-*']);
  if (files.includes(OWNER)) return;
  await mkdir(inside, PRIVATE_FOLDER);
  // If two nodes claim the same folder at the same time, one of them fails.
  await writeFile(path.join(inside, OWNER), `${incarnation}\n`, { ...PRIVATE_FILE, flag: 'wx', flush: true });
}

/**
 * Creates a symlink to the log folder `target`.
 * @param inside path of the symlink; must not be a non-empty folder
 */
async function link(inside: string, target: string): Promise<void> {
  await createFolder(target);
  const former = await linkTarget(inside);
  if (former === target || target === inside) return;
  if (former !== undefined) await rm(inside);
  else {
    await rmdir(inside).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return;
      throw rejection(`${inside} holds the log; move its files to ${target} before you use --wal-dir`);
    });
  }
  await symlink(target, inside);
}

async function linkTarget(file: string): Promise<string | undefined> {
  const isLink = await lstat(file).then(
    (found) => found.isSymbolicLink(),
    () => false,
  );
  return isLink ? readlink(file) : undefined;
}

async function namesIn(folder: string): Promise<string[]> {
  return readdir(folder).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw error;
  });
}

function rejection(message: string): SynodError {
  return new SynodError('failed-precondition', message);
}
