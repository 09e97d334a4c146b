import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ClassicLevel, type Snapshot } from 'classic-level';
import {
  ByteWriter,
  crc32,
  type Disk,
  type Entry,
  type ForwardRange,
  openDisk,
  STORE_KEY_BYTES_MAX,
  SynodError,
} from '@synod/runtime';
import type { Change } from '../change';
import type { Memtable } from '../memtable';
import type { Engine } from '../write-buffer';
import { SpaceReclaimer } from './space-reclaimer';
import { checkBlocks } from './table-check';

const SETTINGS = {
  keyEncoding: 'buffer',
  valueEncoding: 'buffer',
  // LevelDB reads uncompressed blocks straight from the page cache, without a cache of its own.
  compression: false,
  // A larger buffer causes fewer compactions. LevelDB keeps up to two buffers in memory, and their journals on disk.
  writeBufferSize: 32 << 20,
  // A compaction copies up to about 25 tables before it frees any of them.
  maxFileSize: 2 << 20,
  maxOpenFiles: 4_000,
} as const;

const CHECKSUM_BYTES = 4;
/** Default amount of data that a range read fetches from LevelDB at a time, in bytes. */
const READ_AHEAD_BYTES = 64 << 10;
/** Extra bytes to read ahead for each requested row, when a range read has a row limit. */
const READ_AHEAD_ROW_BYTES = 128;
/** Maximum number of rows in one fetch. The event loop is blocked while the rows are verified. */
const BATCH_ROWS_MAX = 1_024;
/** Prefix of the watermark keys. The prefix sorts after every key that a caller can write. */
const WATERMARKS = Buffer.alloc(STORE_KEY_BYTES_MAX + 1, 0xff);
const WATERMARK_BYTES = 6;
const EMPTY = Buffer.alloc(0);

/**
 * LevelDB with two checks for corruption.
 *
 * Invariant `rows-are-checked`: every row ends with a checksum of its key and value, and every read verifies the checksum. LevelDB's own
 * block checksums are not enough: classic-level never verifies them, and a compaction gives damaged data a new, valid checksum.
 *
 * Invariant `store-is-a-prefix`: each batch writes a numbered marker row (watermark) and deletes the previous batch's watermark. Watermark
 * 0 is never deleted. A lost batch is therefore detectable, because it fails to delete its predecessor's watermark. If the first batch is
 * lost, watermark 0 is missing.
 */
export class LevelEngine implements Engine {
  private readonly db: ClassicLevel<Uint8Array, Buffer>;
  private readonly disk: Disk;
  private readonly reclaimer: SpaceReclaimer;
  /** Number of the last batch written. */
  private watermark = 0;

  constructor(
    private readonly folder: string,
    private readonly onCorruption: (corruption: SynodError) => void,
  ) {
    this.db = new ClassicLevel(folder, SETTINGS);
    this.disk = openDisk(folder);
    this.reclaimer = new SpaceReclaimer(this.db, WATERMARKS);
  }

  /** Opens LevelDB, and checks that the stored write batches have no gap. Only the newest batches may be lost. */
  async open(): Promise<void> {
    try {
      await this.db.open();
      const marks = await this.db.iterator<Buffer, Buffer>({ gte: WATERMARKS }).all();
      const numbers = marks.map(([key]) => key.readUIntBE(WATERMARKS.length, WATERMARK_BYTES));
      this.watermark = numbers.at(-1) ?? 0;
      const isComplete = numbers.length === 0 || (numbers.length === 2 && numbers[0] === 0);
      if (!isComplete) throw this.corrupt(`batches before batch ${this.watermark} are missing`);
      void this.reclaimer.reclaim(Number(marks.at(-1)?.[1].toString()) || 0);
    } catch (error) {
      await this.db.close();
      throw this.explain(error);
    }
  }

  get(key: Uint8Array, snapshot?: Snapshot): Buffer | undefined {
    try {
      // Without the encodings, classic-level would copy the options at every call.
      const options = snapshot && { snapshot, keyEncoding: 'buffer', valueEncoding: 'buffer' };
      const row = options === undefined ? this.db.getSync(key) : this.db.getSync(key, options);
      return row && this.verifiedValue(key, row);
    } catch (error) {
      throw this.explain(error);
    }
  }

  /**
   * Yields the entries of a range in batches. Does not stop at the range's limit: the caller may need more entries, because deletions in
   * the memtables can hide some.
   */
  async *range(range: ForwardRange, snapshot?: Snapshot): AsyncGenerator<Entry[]> {
    const { start, end, limit = 0, expectedCount = limit } = range;
    const lt = WATERMARKS.compare(end) < 0 ? WATERMARKS : end;
    const highWaterMarkBytes = range.readAheadBytes ?? READ_AHEAD_BYTES + expectedCount * READ_AHEAD_ROW_BYTES;
    let iterator;
    try {
      iterator = this.db.iterator({ gte: start, lt, snapshot, highWaterMarkBytes });
      for (let left = expectedCount; ;) {
        const rows = await iterator.nextv(left > 0 ? Math.min(left, BATCH_ROWS_MAX) : BATCH_ROWS_MAX);
        if (rows.length === 0) return;
        left -= rows.length;
        yield rows.map(([key, row]) => ({ key: key as Buffer, value: this.verifiedValue(key, row) }));
      }
    } catch (error) {
      throw this.explain(error);
    } finally {
      await iterator?.close();
    }
  }

  /** Returns the space that a range takes in table files. */
  approximateBytes({ start, end }: ForwardRange): Promise<number> {
    return this.db.approximateSize(start, end);
  }

  snapshot(): Snapshot {
    return this.db.snapshot();
  }

  async write(tables: readonly Memtable[]): Promise<void> {
    const batch = this.db.batch();
    let freedBytes = 0;
    for (const table of tables) {
      for (const change of table.latestChanges()) {
        if (change.isRemoval) {
          freedBytes += this.reclaimer.estimate(change.key(), this);
          batch.del(change.key());
        } else batch.put(change.key(), rowOf(change));
      }
    }
    if (this.watermark === 0) batch.put(watermarkKey(0), EMPTY);
    else batch.del(watermarkKey(this.watermark));
    // A restart must not forget the space that waits for a compaction: a full disk would stay full.
    batch.put(watermarkKey(++this.watermark), Buffer.from(String(this.reclaimer.pendingBytes + freedBytes)));
    try {
      // LevelDB may start a new journal file at any write. It syncs neither the old file nor the name of the new file.
      await batch.write({ sync: true });
      await this.disk.syncDirectory('');
    } catch (error) {
      throw this.explain(error);
    }
    void this.reclaimer.reclaim(freedBytes);
  }

  /** Verifies all blocks of the current table files. Yields the size of each verified block. */
  async *checkTables(): AsyncGenerator<number> {
    for (const [, number = ''] of this.db.getProperty('leveldb.sstables').matchAll(/^ (\d+):/gm)) {
      const name = `${number.padStart(6, '0')}.ldb`;
      const file = await readFile(join(this.folder, name)).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw this.explain(error);
      });
      if (file === undefined) continue; // A compaction has replaced the file.
      for (const { offset, size, isIntact } of checkBlocks(file)) {
        if (!isIntact) throw this.corrupt(`the block at offset ${offset} of ${name} has a wrong checksum`);
        yield size;
      }
    }
  }

  async close(): Promise<void> {
    await this.reclaimer.stop();
    await this.db.close();
  }

  private verifiedValue(key: Uint8Array, row: Buffer): Buffer {
    const value = row.subarray(0, -CHECKSUM_BYTES);
    if (row.length >= CHECKSUM_BYTES && row.readUInt32BE(value.length) === crc32(value, crc32(key))) return value;
    throw this.corrupt(`the row with key ${Buffer.from(key).toString('hex', 0, 64)} has a wrong checksum`);
  }

  /** Converts an error of classic-level into a `SynodError`. */
  private explain(error: unknown): SynodError {
    if (error instanceof SynodError) return error;
    const { message } = ((error as Error).cause ?? error) as Error;
    if (message.startsWith('Corruption')) return this.corrupt(message);
    const advice = `check the disk of ${this.folder} and its free space, then start the node again`;
    return new SynodError('unavailable', `${message}; ${advice}`, { cause: error });
  }

  private corrupt(finding: string): SynodError {
    const corruption = new SynodError('corrupt', `store: ${this.folder}: ${finding}`);
    this.onCorruption(corruption);
    return corruption;
  }
}

/** Returns the value of a put, followed by the checksum. The next call overwrites the result. */
function rowOf(change: Change): Buffer {
  return new ByteWriter().raw(change.value()).uint32(crc32(change.keyAndValue())).lend();
}

function watermarkKey(number: number): Buffer {
  const key = Buffer.concat([WATERMARKS], WATERMARKS.length + WATERMARK_BYTES);
  key.writeUIntBE(number, WATERMARKS.length, WATERMARK_BYTES);
  return key;
}
