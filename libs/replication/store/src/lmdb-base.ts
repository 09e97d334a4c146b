import type { open as openLmdb, RootDatabase, Transaction } from 'lmdb';
import { type Entry, type KeyRange, loadNative, STORE_KEY_BYTES_MAX } from '@synod/runtime';
import { Change } from './change';
import { commitFailure } from './commit-failure';
import type { Memtable } from './memtable';
import type { Engine } from './write-buffer';

/** Faster replacement for the `binary` encoding of lmdb-js. Values are copied, because lmdb-js reuses its read buffer. */
const KEYS = {
  /** Copies a key into LMDB's buffer, and returns the end offset. Accepts raw bytes or a `Change`. */
  writeKey(key: Uint8Array | Change, target: Buffer, at: number): number {
    if (key instanceof Change) return key.writeKey(target, at);
    target.set(key, at);
    return at + key.length;
  },
  readKey: (source: Buffer, start: number, end: number): Buffer => Buffer.from(source.subarray(start, end)),
};
const VALUES = {
  encode: (value: Buffer): Buffer => value,
  decode: (bytes: Buffer): Buffer => Buffer.from(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)),
};

/** Smallest key that the store can contain. */
const FIRST_KEY = Buffer.from([0]);

/** Read-only snapshot of the data that has been flushed from the memtables. */
export interface BaseSnapshot {
  get(key: Uint8Array): Buffer | undefined;
  range(range: KeyRange): Iterable<Entry>;
  close(): void;
}

/** Persistent storage layer to which the memtables are flushed. In production, this is LMDB. */
export interface StoreBase extends Engine {
  /** Returns all entries of a range, read on demand. Ignores `range.limit`. */
  range(range: KeyRange): Iterable<Entry>;
  /** Returns a view of the newest committed version. The view must be closed after use. */
  snapshot(): BaseSnapshot;
}

/**
 * LMDB layer that stores the flushed memtables. Only this file uses lmdb-js.
 * All writes use `batch` with `overlappingSync` off. This makes lmdb-js commit and sync on its own thread, without blocking the event loop.
 */
export class LmdbBase implements StoreBase {
  private constructor(
    private readonly db: RootDatabase<Buffer, Uint8Array>,
    private readonly folder: string,
  ) {}

  static open(folder: string, mapBytes: number): LmdbBase {
    const { open } = loadNative<{ open: typeof openLmdb }>('lmdb', 'converts the folders of earlier releases', () =>
      // oxlint-disable-next-line typescript/no-require-imports
      require('lmdb'),
    );
    const db = open<Buffer, Uint8Array>({
      path: folder,
      name: null as unknown as string,
      noSubdir: false,
      keyEncoder: KEYS,
      encoder: VALUES,
      compression: false,
      cache: false,
      overlappingSync: false,
      mapSize: mapBytes,
    });
    return new LmdbBase(db, folder);
  }

  get(key: Uint8Array): Buffer | undefined {
    return this.db.get(key);
  }

  range(range: KeyRange): Iterable<Entry> {
    return this.walk(range, {});
  }

  snapshot(): BaseSnapshot {
    // lmdb-js reuses one read transaction for several reads. This snapshot needs a new one, to see the newest version.
    this.db.resetReadTxn();
    const transaction = this.db.useReadTransaction();
    return {
      get: (key) => this.db.get(key, { transaction }),
      range: (range) => this.walk(range, { transaction }),
      close: () => transaction.done(),
    };
  }

  private *walk({ start, end, reverse }: KeyRange, options: { readonly transaction?: Transaction }): Generator<Entry> {
    const [from, to] = [bound(start), bound(end)];
    if (Buffer.compare(from, to) >= 0) return;
    const entries =
      reverse === true
        ? this.db.getRange({
            ...options,
            start: to,
            end: from,
            reverse: true,
            exclusiveStart: true,
            inclusiveEnd: true,
          })
        : this.db.getRange({ ...options, start: from, end: to });
    for (const { key, value } of entries) yield { key: key as Buffer, value };
  }

  async write(tables: readonly Memtable[]): Promise<void> {
    try {
      await this.db.batch(() => {
        for (const table of tables) this.put(table);
      });
    } catch (error) {
      throw await commitFailure(error as Error, this.folder);
    }
    // lmdb-js reuses one read transaction for several reads. The next read needs a new one, because the old one does not see this write.
    this.db.resetReadTxn();
  }

  private put(table: Memtable): void {
    let value: ValueWindow | undefined;
    for (const change of table.latestChanges()) {
      // lmdb-js only passes the key to `KEYS.writeKey`, which accepts a change. This saves a buffer for each key.
      const key = change as unknown as Uint8Array;
      if (change.isRemoval) void this.db.remove(key);
      else {
        if (value?.block !== change.block) value = new ValueWindow(change.block);
        void this.db.put(key, value.moveTo(change));
      }
    }
  }

  close(): Promise<void> {
    return this.db.close();
  }
}

/**
 * Location of a value inside a memtable's buffer, in the form that lmdb-js expects from an encoder that reuses its buffer. lmdb-js reads
 * `start` and `end` only during `put`, although it keeps the object until the value is written. One object can therefore be reused for all
 * values in the buffer.
 */
class ValueWindow {
  readonly buffer: ArrayBufferLike;
  private readonly blockStart: number;
  start = 0;
  end = 0;

  constructor(readonly block: Buffer) {
    this.buffer = block.buffer;
    this.blockStart = block.byteOffset;
  }

  moveTo({ valueStart, end }: Change): Buffer {
    this.start = this.blockStart + valueStart;
    this.end = this.blockStart + end;
    return this as unknown as Buffer;
  }
}

/** Truncates a range bound to a length that LMDB accepts. The range still selects the same stored keys. */
function bound(bytes: Uint8Array): Uint8Array {
  return bytes.length === 0 ? FIRST_KEY : bytes.subarray(0, STORE_KEY_BYTES_MAX + 1);
}
