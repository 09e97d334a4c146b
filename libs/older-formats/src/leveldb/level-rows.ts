import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { crc32, type Entry, STORE_KEY_BYTES_MAX, SynodError } from '@synod/runtime';
import type { OlderRows } from '../copy-to-tables';
import type { LevelRecord } from './fields';
import { journalRecords } from './log-file';
import { type LevelTable, readManifest } from './manifest';
import { tableRecords } from './table-file';

const CHECKSUM_BYTES = 4;
/** Length of a watermark's key before its number. It is longer than any other key. */
const WATERMARK_PREFIX_BYTES = STORE_KEY_BYTES_MAX + 1;
const WATERMARK_BYTES = 6;

/**
 * Rows of a storage node in folder formats 2 to 4, read straight from LevelDB's files. Unlike LevelDB, the reader changes no file, and
 * verifies every block. It also takes the newest record of a key from whichever level has it, because LevelDB 1.20 can move a new record
 * below an old one (google/leveldb issue 320).
 *
 * Each value ends with a CRC-32 of its key and value. Each batch wrote a numbered watermark and deleted the one before, except watermark 0.
 * So a lost batch shows as a watermark too many.
 */
export class LevelRows implements OlderRows {
  /** Size of the table files. */
  private readonly totalBytes: number;
  /** Size of the table files that were read so far. */
  private readBytes = 0;
  private readonly tables: readonly LevelTable[];
  private readonly journalNames: readonly string[];

  /** @throws {SynodError} `corrupt` if the manifest is missing or damaged */
  constructor(private readonly folder: string) {
    const name = /^MANIFEST-\d+(?=\n$)/.exec(this.read('CURRENT').toString())?.[0];
    const manifest = name === undefined ? undefined : readManifest(this.read(name));
    if (manifest === undefined) throw this.corrupt(`${name ?? 'CURRENT'} is damaged`);
    this.tables = manifest.tables;
    this.totalBytes = this.tables.reduce((sum, { size }) => sum + size, 0);
    this.journalNames = readdirSync(folder)
      .filter((file) => /^\d+\.log$/.test(file) && parseInt(file, 10) >= manifest.logNumber)
      .sort((a, b) => parseInt(a, 10) - parseInt(b, 10));
  }

  get shareRead(): number {
    return this.readBytes / (this.totalBytes + 1);
  }

  /**
   * Yields all rows in key order.
   * @throws {SynodError} `corrupt` if anything is damaged or missing; the rows so far must then be discarded
   */
  *[Symbol.iterator](): Generator<Entry> {
    const watermarks: number[] = [];
    for (const { key, value: row } of newestRecords(this.sources())) {
      if (row === undefined) continue;
      if (key.length === WATERMARK_PREFIX_BYTES + WATERMARK_BYTES)
        watermarks.push(key.readUIntBE(WATERMARK_PREFIX_BYTES, WATERMARK_BYTES));
      else yield { key, value: this.verifiedValue(key, row) };
    }
    const isComplete = watermarks.length === 0 || (watermarks.length === 2 && watermarks[0] === 0);
    if (!isComplete) throw this.corrupt(`batches before batch ${watermarks.at(-1)} are missing`);
  }

  /** Returns sequences of records, each sorted by key: the journal, each table of level 0, and each other level. */
  private sources(): Iterator<LevelRecord>[] {
    const journal = journalRecords(this.journalNames.map((name) => this.read(name)));
    const levels = new Map<string, LevelTable[]>();
    for (const table of this.tables.toSorted(
      (a, b) => a.firstKey.compare(b.firstKey) || a.lastKey.compare(b.lastKey),
    )) {
      const name = table.level === 0 ? `table ${table.number}` : `level ${table.level}`;
      levels.set(name, [...(levels.get(name) ?? []), table]);
    }
    const sorted = journal.sort((a, b) => a.key.compare(b.key));
    return [sorted.values(), ...Array.from(levels.values(), (tables) => this.recordsOf(tables))];
  }

  private *recordsOf(tables: readonly LevelTable[]): Generator<LevelRecord> {
    for (const { number, size } of tables) {
      const name = `${String(number).padStart(6, '0')}.ldb`;
      const damaged = (offset: number): Error =>
        this.corrupt(`the block at offset ${offset} of ${name} has a wrong checksum`);
      yield* tableRecords(this.read(name).subarray(0, size), damaged);
      this.readBytes += size;
    }
  }

  /** Verifies a row too, because LevelDB's compactions gave damaged blocks new checksums. */
  private verifiedValue(key: Buffer, row: Buffer): Buffer {
    const value = row.subarray(0, -CHECKSUM_BYTES);
    const checksum = crc32(value, crc32(key));
    // Format 2 began with the other byte order.
    const stored = row.length < CHECKSUM_BYTES ? [] : [row.readUInt32BE(value.length), row.readUInt32LE(value.length)];
    if (stored.includes(checksum)) return value;
    throw this.corrupt(`the row with key ${key.toString('hex', 0, 64)} has a wrong checksum`);
  }

  private read(name: string): Buffer {
    try {
      return readFileSync(path.join(this.folder, name));
    } catch (error) {
      throw (error as NodeJS.ErrnoException).code === 'ENOENT' ? this.corrupt(`${name} is missing`) : error;
    }
  }

  private corrupt(finding: string): SynodError {
    return new SynodError(
      'corrupt',
      `store: ${this.folder}: ${finding}; restore this node's data folder, or replace the node`,
    );
  }
}

/** Merges sorted sequences, and yields the record with the highest sequence number for each key. */
function* newestRecords(sources: readonly Iterator<LevelRecord>[]): Generator<LevelRecord> {
  const take = (source: number): LevelRecord | undefined => sources[source]?.next().value as LevelRecord | undefined;
  const heads = sources.map((_, source) => take(source));
  for (let newest: LevelRecord | undefined; ;) {
    let [first, from]: [LevelRecord | undefined, number] = [undefined, 0];
    for (const [source, head] of heads.entries())
      if (head !== undefined && (first === undefined || head.key.compare(first.key) < 0))
        [first, from] = [head, source];
    if (newest !== undefined && first?.key.equals(newest.key) !== true) {
      yield newest;
      newest = undefined;
    }
    if (first === undefined) return;
    if (newest === undefined || first.sequence > newest.sequence) newest = first;
    heads[from] = take(from);
  }
}
