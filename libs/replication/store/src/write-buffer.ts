import { type PointReader, SynodError } from '@synod/runtime';
import { MemtableTransaction, checkKey } from './memtable-transaction';
import { Memtable, randomKeyHash } from './memtable';

/** Size at which a memtable is full, in bytes. A full memtable is written without waiting for a flush. */
const TABLE_BYTES_MAX = 1 << 20;
/** Target size of one write to the storage engine, in bytes. Memtables are added to the write until it reaches this size. */
const WRITE_BYTES_MAX = 4 << 20;

/** Database below the memtables: LMDB. */
export interface Engine extends PointReader {
  /** Writes memtables atomically, oldest first. The promise resolves once the changes are visible and durable. */
  write(tables: readonly Memtable[]): Promise<void>;
  close(): Promise<void>;
}

/**
 * Collects the changes of a store in memtables, and writes them to the engine in the background. Commits never wait for the disk.
 * Invariant `tables-hold-whole-transactions`: each transaction is in a single memtable. Memtables are written atomically, oldest first. A
 * crash therefore never leaves half a transaction.
 */
export class WriteBuffer {
  private readonly hashOf = randomKeyHash();
  /** Newest memtable. All transactions write to it. */
  private active = new Memtable(this.hashOf);
  /** Memtables that no longer change, newest first. Reads use them until the engine contains their changes. */
  private readonly sealed: Memtable[] = [];
  /** Promise that resolves once all sealed memtables are written. After a failed write, this promise and all later ones reject. */
  private written: Promise<void> = Promise.resolve();
  private failure: SynodError | undefined;
  private inTransaction = false;
  private isClosed = false;
  /** Number of transactions that have changed the store. */
  version = 0;

  constructor(private readonly engine: Engine) {}

  /** All memtables, newest first. */
  get tables(): Memtable[] {
    return [this.active, ...this.sealed];
  }

  /** Memory of all memtables, in bytes. */
  get pendingBytes(): number {
    return this.sealed.reduce((sum, table) => sum + table.memoryBytes, this.active.memoryBytes);
  }

  get(key: Uint8Array): Buffer | undefined {
    this.checkUsable();
    const change = this.active.get(key);
    return change === undefined ? lookUp(key, this.sealed, this.engine) : change.copyValue();
  }

  transaction<T>(work: (transaction: MemtableTransaction) => T): T {
    this.checkUsable();
    if (this.inTransaction) throw new SynodError('failed-precondition', 'transactions of a store do not nest');
    const sizeBefore = this.active.size;
    const transaction = new MemtableTransaction(this.active, this);
    this.inTransaction = true;
    let result: T;
    try {
      result = work(transaction);
    } catch (error) {
      this.active.truncate(sizeBefore);
      throw error;
    } finally {
      transaction.end();
      this.inTransaction = false;
    }
    if (this.active.size > sizeBefore) this.version += 1;
    if (this.active.memoryBytes >= TABLE_BYTES_MAX) void this.seal();
    return result;
  }

  /**
   * Returns the memtables for a snapshot, newest first. Later transactions do not modify these memtables. Some of their changes may also be
   * in the storage engine already. The overlap is harmless, because reads check the memtables first.
   */
  freeze(): Memtable[] {
    this.checkUsable();
    if (this.inTransaction) throw new SynodError('failed-precondition', 'a transaction of the store is in progress');
    void this.seal();
    return [...this.sealed];
  }

  async flush(): Promise<void> {
    this.checkUsable();
    await this.seal();
  }

  /** Writes all memtables, then closes the engine. */
  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    try {
      await this.seal();
    } finally {
      await this.engine.close();
    }
  }

  /** Throws if the store is closed or a write has failed. */
  checkUsable(): void {
    if (this.isClosed) throw new SynodError('unavailable', 'the store is closed');
    if (this.failure !== undefined) throw this.failure;
  }

  /** Starts a new memtable. The promise resolves once all earlier memtables are written. */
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

  /** Writes `table` to the storage engine, batched with newer memtables up to a size limit. Does nothing if `table` was already written. */
  private async write(table: Memtable): Promise<void> {
    if (this.sealed.at(-1) !== table) return;
    let bytes = 0;
    const newest = this.sealed.findLastIndex(({ memoryBytes }) => (bytes += memoryBytes) >= WRITE_BYTES_MAX);
    const together = this.sealed.slice(Math.max(0, newest));
    try {
      await this.engine.write(together.toReversed());
    } catch (cause) {
      const why = cause instanceof Error ? cause.message : String(cause);
      this.failure = new SynodError('outcome-unknown', `the store cannot be written: ${why}`, { cause });
      throw this.failure;
    }
    this.sealed.length -= together.length;
  }
}

/** Finds the newest value of a key in the memtables or in the engine. */
export function lookUp(key: Uint8Array, tables: readonly Memtable[], engine: PointReader): Buffer | undefined {
  checkKey(key);
  for (const table of tables) {
    const change = table.get(key);
    if (change !== undefined) return change.copyValue();
  }
  return engine.get(key);
}
