import type { FileHandle } from 'node:fs/promises';
import { hashRecord, SetHash } from '@synod/membership';
import { copyToTables, FirstSnapshot, LmdbRows } from '@synod/older-formats';
import type { Entry, Log } from '@synod/runtime';
import type { Migrations } from '@synod/service-kit';
import { STORE_PREFIX, TABLES_FOLDER } from './data-format';
import type { RestoreStep, SnapshotSource, SnapshotStatus } from './snapshot-source';
import { countRecords, keyOfRecord, type RecordCounts } from './state/key-space';
import { RESERVED } from './state/reserved';
import { spanIncludes } from './state/span';
import { tablesIn } from './tables-folder';

/** Migrations of a member's data folder. The commands that old logs replay stay in `state/`. */
export const MIGRATIONS: Migrations = {
  1: { to: 2, conversion: { reads: 'store', writes: TABLES_FOLDER, run: convertLmdb } },
};

/** Copies the store of format 1. Its rows are those of the present format. */
async function convertLmdb(source: string, target: string, log: Log): Promise<void> {
  await copyToTables(await LmdbRows.open(source, 'ascending'), { tables: tablesIn(target), log });
}

/** Snapshot file of release 0.1, as a source for a status or a restore. */
export class FirstSnapshotSource implements SnapshotSource {
  leftOut = 0;

  private constructor(
    private readonly file: FileHandle,
    private readonly snapshot: FirstSnapshot,
  ) {}

  /** Returns undefined if the file is no snapshot of release 0.1. Throws the same errors as `FirstSnapshot.open`. */
  static async open(path: string, file: FileHandle): Promise<FirstSnapshotSource | undefined> {
    const snapshot = await FirstSnapshot.open(path, file);
    return snapshot && new FirstSnapshotSource(file, snapshot);
  }

  async status(): Promise<SnapshotStatus> {
    const header = await this.snapshot.header();
    const hash = new SetHash();
    let counts: RecordCounts = { keys: 0, versions: 0, leases: 0 };
    for await (const page of this.snapshot.pages()) {
      for (const { key, value } of page) hash.add(hashRecord(key, value));
      counts = countRecords(page, counts);
    }
    return { ...header, ...counts, hash: hash.value32.toString(16).padStart(8, '0'), sizeBytes: this.snapshot.size };
  }

  async *restore(): AsyncGenerator<RestoreStep> {
    await this.snapshot.header();
    for await (const page of this.snapshot.pages()) {
      yield (transaction) => {
        const kept = page.filter((record) => !isReserved(record));
        for (const { key, value } of kept) transaction.put(Buffer.concat([STORE_PREFIX, key]), value);
        this.leftOut += page.length - kept.length;
        return kept.length;
      };
    }
  }

  close(): Promise<void> {
    return this.file.close();
  }
}

/** Reports whether a record belongs to one of Synod's internal keys. */
function isReserved(record: Entry): boolean {
  const key = keyOfRecord(record);
  return key !== undefined && spanIncludes(RESERVED, key);
}
