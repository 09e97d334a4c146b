import { constants, existsSync } from 'node:fs';
import { chmod, copyFile, mkdtemp, rm } from 'node:fs/promises';
import path from 'node:path';
import type { open, RootDatabase } from 'lmdb';
import { type Entry, loadNative, openDisk, STORE_KEY_BYTES_MAX } from '@synod/runtime';
import { commitFailure } from './commit-failure';
import { checkStorePages } from './store-check';
import { LMDB_FILE } from './store-file';

/** Address space that LMDB reserves for the file, in bytes. It uses neither memory nor disk. */
const MAP_BYTES = 64 * 2 ** 30;
/** Memory of the rows in one commit, in bytes. */
const BATCH_BYTES = 4 << 20;
/** Approximate memory of a row beyond its key and value, in bytes. */
const ROW_OVERHEAD_BYTES = 256;
const FIRST_KEY = Buffer.of(0);
const AFTER_LAST_KEY = Buffer.alloc(STORE_KEY_BYTES_MAX + 1, 0xff);

/** Encodings of keys and values as plain bytes. Both copy what they read, because lmdb-js reuses its buffers. */
const KEYS = {
  writeKey: (key: Buffer, target: Buffer, at: number): number => at + key.copy(target, at),
  readKey: (source: Buffer, start: number, end: number): Buffer => Buffer.from(source.subarray(start, end)),
};
const VALUES = {
  encode: (value: Buffer): Buffer => value,
  decode: (bytes: Buffer): Buffer => Buffer.from(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)),
};

/** All rows of an LMDB store, in either order of their keys. They are read on demand. */
export interface LmdbRows {
  readonly count: number;
  readonly ascending: Iterable<Entry>;
  readonly descending: Iterable<Entry>;
}

export interface LmdbSource {
  readonly folder: string;
  /** Folder for a temporary copy, if `folder` must not change. LMDB writes to its folder even while it only reads. */
  readonly scratch?: string;
}

/**
 * Passes the rows of an LMDB store to `read`. Checks the file first, because a corrupt page makes LMDB crash the process.
 * A missing or empty file has no rows.
 * @throws {SynodError} see `checkStorePages`
 */
export async function readLmdb<T>(
  { folder, scratch }: LmdbSource,
  read: (rows: LmdbRows) => T | Promise<T>,
): Promise<T> {
  await checkStorePages(folder);
  if (scratch === undefined) return readChecked(folder, read);
  const copy = await mkdtemp(path.join(scratch, 'lmdb-'));
  try {
    const [from, to] = [path.join(folder, LMDB_FILE), path.join(copy, LMDB_FILE)];
    if (existsSync(from)) {
      await copyFile(from, to, constants.COPYFILE_FICLONE);
      await chmod(to, 0o600);
    }
    return await readChecked(copy, read);
  } finally {
    await rm(copy, { recursive: true, force: true });
  }
}

async function readChecked<T>(folder: string, read: (rows: LmdbRows) => T | Promise<T>): Promise<T> {
  const db = openLmdb(folder);
  try {
    return await read({
      count: (db.getStats() as { entryCount: number }).entryCount,
      ascending: db.getRange({ start: FIRST_KEY, end: AFTER_LAST_KEY }),
      descending: db.getRange({ start: AFTER_LAST_KEY, end: FIRST_KEY, reverse: true, inclusiveEnd: true }),
    });
  } finally {
    await db.close();
  }
}

/**
 * Writes rows durably to a new LMDB store in a folder. A crash or an error leaves a part of them, which the caller must discard.
 * @throws {SynodError} `outcome-unknown` if the disk is full or fails
 */
export async function writeLmdb(folder: string, rows: Iterable<Entry>): Promise<void> {
  const db = openLmdb(folder);
  try {
    for (const batch of batchesOf(rows)) {
      try {
        await db.batch(() => batch.forEach(({ key, value }) => void db.put(key, value)));
      } catch (error) {
        throw await commitFailure(error as Error, folder);
      }
    }
  } finally {
    await db.close();
  }
  // LMDB syncs the contents of a new file. Its name is durable only after a sync of the folder.
  await openDisk(folder).syncDirectory('');
  await openDisk(path.dirname(folder)).syncDirectory('');
}

function* batchesOf(rows: Iterable<Entry>): Generator<Entry[]> {
  const batch: Entry[] = [];
  let bytes = 0;
  for (const row of rows) {
    batch.push(row);
    bytes += row.key.length + row.value.length + ROW_OVERHEAD_BYTES;
    if (bytes < BATCH_BYTES) continue;
    yield batch.splice(0);
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}

/** Opens or creates a store with the settings of the earlier releases. With `overlappingSync` off, a commit resolves once it is durable. */
export function openLmdb(folder: string): RootDatabase<Buffer, Buffer> {
  const lmdb = loadNative<{ open: typeof open }>('lmdb', 'converts the folders of earlier releases', () =>
    // oxlint-disable-next-line typescript/no-require-imports
    require('lmdb'),
  );
  return lmdb.open<Buffer, Buffer>({
    path: folder,
    name: null as unknown as string,
    noSubdir: false,
    keyEncoder: KEYS,
    encoder: VALUES,
    compression: false,
    cache: false,
    overlappingSync: false,
    mapSize: MAP_BYTES,
  });
}
