import { dirname } from 'node:path';
import { invariant } from '@synod/invariant';
import {
  type Entry,
  type KeyRange,
  openDisk,
  type Store,
  type StoreSnapshot,
  type StoreTransaction,
} from '@synod/runtime';
import { layeredRange } from './layered-range';
import { LmdbBase, type BaseSnapshot, type StoreBase } from './lmdb-base';
import { checkStoreFile } from './store-file';
import { lookUp, WriteBuffer } from './write-buffer';

export interface StoreOptions {
  /** Folder for the store file. Created if it is missing. Only one process may use the folder at a time. */
  readonly folder: string;
  /** Size of the address space that LMDB reserves for the file, in bytes. Reserved address space uses neither memory nor disk. */
  readonly mapBytes?: number;
}

const MAP_BYTES = 64 * 2 ** 30;

/** `Store` that keeps recent changes in memtables and all other data in LMDB. It only converts the folders of earlier releases. */
export class LmdbStore implements Store {
  private readonly buffer: WriteBuffer;
  /** Open snapshots of LMDB. They must be closed before LMDB is closed. */
  private readonly snapshots = new Set<BaseSnapshot>();

  constructor(private readonly base: StoreBase) {
    this.buffer = new WriteBuffer(base);
  }

  get pendingBytes(): number {
    return this.buffer.pendingBytes;
  }

  get(key: Uint8Array): Buffer | undefined {
    return this.buffer.get(key);
  }

  range(range: KeyRange): Iterable<Entry> {
    const walk = (): Generator<Entry> => {
      const version = this.buffer.version;
      return this.walk(range, () => {
        this.buffer.checkUsable();
        invariant(
          this.buffer.version === version,
          'range-reads-one-version',
          () => 'a transaction committed between two steps',
        );
      });
    };
    return { [Symbol.iterator]: walk };
  }

  transaction<T>(work: (transaction: StoreTransaction) => T): T {
    return this.buffer.transaction((transaction) => {
      const range = (keys: KeyRange): Iterable<Entry> => ({
        [Symbol.iterator]: () => this.walk(keys, () => transaction.checkOpen()),
      });
      return work(Object.assign(transaction, { range }));
    });
  }

  snapshot(): StoreSnapshot {
    const tables = this.buffer.freeze();
    const base = this.base.snapshot();
    this.snapshots.add(base);
    return {
      get: (key) => {
        this.buffer.checkUsable();
        return lookUp(key, tables, base);
      },
      range: (range) => ({
        [Symbol.iterator]: () => layeredRange(tables, base.range(range), range, () => this.buffer.checkUsable()),
      }),
      release: () => {
        if (this.snapshots.delete(base)) base.close();
      },
    };
  }

  flush(): Promise<void> {
    return this.buffer.flush();
  }

  close(): Promise<void> {
    for (const snapshot of this.snapshots) snapshot.close();
    this.snapshots.clear();
    return this.buffer.close();
  }

  private walk(range: KeyRange, check: () => void): Generator<Entry> {
    return layeredRange(this.buffer.tables, this.base.range(range), range, check);
  }
}

/**
 * Opens the store in a folder. Creates the store if it is missing.
 * @throws {SynodError} see `checkStoreFile`
 * @throws {Error} if LMDB cannot open the file
 */
export async function openStore({ folder, mapBytes = MAP_BYTES }: StoreOptions): Promise<LmdbStore> {
  checkStoreFile(folder);
  const base = LmdbBase.open(folder, mapBytes);
  // LMDB syncs the contents of a new file. Its name is durable only after a sync of the folder.
  await openDisk(folder).syncDirectory('');
  await openDisk(dirname(folder)).syncDirectory('');
  return new LmdbStore(base);
}
