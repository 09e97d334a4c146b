import { dirname } from 'node:path';
import { invariant } from '@synod/invariant';
import {
  type Entry,
  type KeyRange,
  openDisk,
  type Store,
  STORE_KEY_BYTES_MAX,
  type StoreReader,
  type StoreSnapshot,
  type StoreTransaction,
  SynodError,
} from '@synod/runtime';
import { layeredRange } from './layered-range';
import { LmdbBase, type BaseSnapshot, type StoreBase } from './lmdb-base';
import { Memtable, randomKeyHash } from './memtable';
import { checkStoreFile } from './store-file';

/** Size of a store, in bytes. Includes changes that are still in memory. */
export interface StoreUsage {
  readonly fileBytes: number;
  readonly inUseBytes: number;
}

export interface StoreOptions {
  /** Folder for the store file. Created if it is missing. Only one process may use the folder at a time. */
  readonly folder: string;
  /** Size of the address space that LMDB reserves for the file, in bytes. Reserved address space uses neither memory nor disk. */
  readonly mapBytes?: number;
  /** Called after each durable write to the store file, with the duration of the write. */
  readonly written?: (seconds: number) => void;
}

const MAP_BYTES = 64 * 2 ** 30;

/** Size at which a memtable is full, in bytes. A full memtable is written to LMDB without waiting for a flush. */
const TABLE_BYTES_MAX = 1 << 20;
/** Maximum number of memtables to write in one LMDB transaction. */
const TABLES_TOGETHER_MAX = 4;

/**
 * `Store` that collects changes in memory (in memtables) and writes them to LMDB later, on another thread. Commits never wait for the disk.
 * A crash loses the memtables, so the caller must also write important changes to a write-ahead log.
 * Invariant `tables-hold-whole-transactions`: each transaction is in a single memtable. Each memtable is written in a single LMDB
 * transaction, oldest first. A crash therefore never leaves half a transaction.
 */
export class LmdbStore implements Store {
  private readonly hashOf = randomKeyHash();
  /** Newest memtable. All transactions write to it. */
  private active = new Memtable(this.hashOf);
  /** Memtables that no longer change and are being written to LMDB, newest first. Reads use them until LMDB contains their changes. */
  private readonly sealed: Memtable[] = [];
  /** Promise that resolves once all sealed memtables are in LMDB. If writing one of them fails, this promise and all later ones reject. */
  private written: Promise<void> = Promise.resolve();
  /** Open snapshots of LMDB. They must be closed before LMDB is closed. */
  private readonly snapshots = new Set<BaseSnapshot>();
  private failure: SynodError | undefined;
  private inTransaction = false;
  private isClosed = false;
  /** Number of transactions that have changed this store. The check of the invariant `range-reads-one-version` uses this number. */
  private version = 0;

  constructor(
    private readonly base: StoreBase,
    private readonly onWritten: (seconds: number) => void = () => undefined,
  ) {}

  /** Approximate size of the changes that are not durable yet, in bytes. The caller must slow down its writes if this size grows too large. */
  get pendingBytes(): number {
    return this.sealed.reduce((sum, table) => sum + table.bytes, this.active.bytes);
  }

  /** Returns the current size of the store. */
  usage(): StoreUsage {
    this.checkUsable();
    const { fileBytes, inUseBytes } = this.base.usage();
    const waiting = inUseBytes + this.pendingBytes;
    return { fileBytes: Math.max(fileBytes, waiting), inUseBytes: waiting };
  }

  /**
   * Checks the next pages of the store file for corruption. Repeated calls check the whole file. Each call blocks the event loop for a few
   * milliseconds.
   * @param from result of the previous call; undefined for the first call
   * @returns argument for the next call; undefined if all pages were checked
   * @throws {SynodError} `corrupt`, with file and offset
   * @throws {Error} of the operating system if the disk cannot read a page
   */
  checkPages(from: Buffer | undefined): Buffer | undefined {
    this.checkUsable();
    return this.base.checkPages(from);
  }

  get(key: Uint8Array): Buffer | undefined {
    this.checkUsable();
    return this.read(key);
  }

  range(range: KeyRange): Iterable<Entry> {
    const walk = (): Generator<Entry> => {
      const version = this.version;
      return this.walk(range, () => {
        this.checkUsable();
        invariant(
          this.version === version,
          'range-reads-one-version',
          () => 'a transaction committed between two steps',
        );
      });
    };
    return { [Symbol.iterator]: walk };
  }

  transaction<T>(work: (transaction: StoreTransaction) => T): T {
    this.checkUsable();
    if (this.inTransaction) throw new SynodError('failed-precondition', 'transactions of a store do not nest');
    const transaction = new LayeredTransaction(this.active, {
      get: (key) => this.read(key),
      range: (range) => ({ [Symbol.iterator]: () => this.walk(range, () => transaction.checkOpen()) }),
    });
    this.inTransaction = true;
    let result: T;
    try {
      result = work(transaction);
    } catch (error) {
      transaction.undo();
      throw error;
    } finally {
      transaction.end();
      this.inTransaction = false;
    }
    if (transaction.changes > 0) this.version += 1;
    if (this.active.memoryBytes >= TABLE_BYTES_MAX) void this.seal();
    return result;
  }

  snapshot(): StoreSnapshot {
    this.checkUsable();
    if (this.inTransaction) throw new SynodError('failed-precondition', 'a transaction of the store is in progress');
    // Close the newest memtable, so that later transactions cannot change the data of the snapshot. LMDB may already contain the changes of
    // some memtables. This is harmless, because reads use the memtables first.
    void this.seal();
    const tables = [...this.sealed];
    const base = this.base.snapshot();
    this.snapshots.add(base);
    return {
      get: (key) => {
        this.checkUsable();
        checkKey(key);
        return lookUp(key, tables, base);
      },
      range: (range) => ({
        [Symbol.iterator]: () => layeredRange(tables, base.range(range), range, () => this.checkUsable()),
      }),
      release: () => {
        if (this.snapshots.delete(base)) base.close();
      },
    };
  }

  async flush(): Promise<void> {
    this.checkUsable();
    await this.seal();
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    for (const snapshot of this.snapshots) snapshot.close();
    this.snapshots.clear();
    try {
      await this.seal();
    } finally {
      await this.base.close();
    }
  }

  /**
   * Starts a new memtable, and queues the previous one for LMDB. The previous memtable cannot change any more. The promise resolves once
   * the previous memtable and all earlier ones are written to LMDB. This method must not be called during a transaction.
   */
  private seal(): Promise<void> {
    if (this.active.size === 0) return this.written;
    const table = this.active;
    this.active = new Memtable(this.hashOf);
    this.sealed.unshift(table);
    this.written = this.written.then(() => this.write(table));
    // Prevent an unhandled rejection here. Every flush and every later call report the failure.
    this.written.catch(() => undefined);
    return this.written;
  }

  /** Writes `table` and some newer memtables to LMDB. Does nothing if `table` was already written. */
  private async write(table: Memtable): Promise<void> {
    if (this.sealed.at(-1) !== table) return;
    const together = this.sealed.slice(-TABLES_TOGETHER_MAX);
    const startedMs = performance.now();
    try {
      await this.base.write(together.toReversed());
      this.onWritten((performance.now() - startedMs) / 1_000);
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause);
      this.failure = new SynodError('outcome-unknown', `the store cannot be written: ${why}`, { cause });
      throw this.failure;
    }
    this.sealed.length -= together.length;
  }

  private read(key: Uint8Array): Buffer | undefined {
    checkKey(key);
    const change = this.active.get(key);
    return change === undefined ? lookUp(key, this.sealed, this.base) : change.copyValue();
  }

  private walk(range: KeyRange, check: () => void): Generator<Entry> {
    return layeredRange([this.active, ...this.sealed], this.base.range(range), range, check);
  }

  private checkUsable(): void {
    if (this.isClosed) throw new SynodError('unavailable', 'the store is closed');
    if (this.failure !== undefined) throw this.failure;
  }
}

/** Transaction that changes the newest memtable directly. If the transaction fails, `undo` restores the memtable. */
class LayeredTransaction implements StoreTransaction {
  /** Number of changes in the memtable before this transaction. */
  private readonly sizeBefore: number;
  private isOpen = true;

  constructor(
    private readonly table: Memtable,
    private readonly reader: StoreReader,
  ) {
    this.sizeBefore = table.size;
  }

  get changes(): number {
    return this.table.size - this.sizeBefore;
  }

  get(key: Uint8Array): Buffer | undefined {
    this.checkOpen();
    return this.reader.get(key);
  }

  range(range: KeyRange): Iterable<Entry> {
    return this.reader.range(range);
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.change(key, value);
  }

  remove(key: Uint8Array): void {
    this.change(key, undefined);
  }

  undo(): void {
    this.table.truncate(this.sizeBefore);
  }

  end(): void {
    this.isOpen = false;
  }

  checkOpen(): void {
    if (!this.isOpen) throw new SynodError('failed-precondition', 'the transaction is over');
  }

  private change(key: Uint8Array, value: Uint8Array | undefined): void {
    this.checkOpen();
    checkKey(key);
    this.table.set(key, value);
  }
}

/** Finds the newest value of a key in the memtables or in LMDB. */
function lookUp(key: Uint8Array, tables: readonly Memtable[], base: Pick<StoreBase, 'get'>): Buffer | undefined {
  for (const table of tables) {
    const change = table.get(key);
    if (change !== undefined) return change.copyValue();
  }
  return base.get(key);
}

function checkKey({ length }: Uint8Array): void {
  if (length === 0 || length > STORE_KEY_BYTES_MAX) {
    throw new SynodError('invalid-argument', `a key takes 1 to ${STORE_KEY_BYTES_MAX} bytes, not ${length}`);
  }
}

/**
 * Opens the store in a folder. Creates the store if it is missing.
 * @throws {SynodError} see `checkStoreFile`
 * @throws {Error} if LMDB cannot open the file
 */
export async function openStore({ folder, mapBytes = MAP_BYTES, written }: StoreOptions): Promise<LmdbStore> {
  checkStoreFile(folder);
  const base = LmdbBase.open(folder, mapBytes);
  // LMDB syncs the contents of a new file. Its name is durable only after a sync of the folder.
  await openDisk(folder).syncDirectory('');
  await openDisk(dirname(folder)).syncDirectory('');
  return new LmdbStore(base, written);
}
