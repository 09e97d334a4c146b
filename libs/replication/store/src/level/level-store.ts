import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import {
  type ForwardRange,
  type Log,
  openDisk,
  type PointSnapshot,
  type PointStore,
  type PointTransaction,
  STORE_KEY_BYTES_MAX,
  successor,
  SynodError,
} from '@synod/runtime';
import type { Memtable } from '../memtable';
import { lookUp, WriteBuffer } from '../write-buffer';
import { cutJournal } from './journal';
import { LevelEngine } from './level-engine';
import { mergedRange } from './merged-range';

/** Amount of data that one scrub step verifies, in bytes. A step takes a few milliseconds. */
const SCRUB_STEP_BYTES = 1 << 20;
/** Overhead added to each row's size when measuring the work of a scrub, in bytes. */
const SCRUB_ROW_BYTES = 1 << 10;
const AFTER_ALL_KEYS = Buffer.alloc(STORE_KEY_BYTES_MAX + 1, 0xff);

export interface LevelStoreOptions {
  /** Folder for LevelDB's files. Created if it is missing. The caller must make sure that no other process uses the folder. */
  readonly folder: string;
  readonly log?: Log;
  /** Called whenever a read, a write or a scrub finds corrupt data. The operation then fails. */
  readonly onCorruption?: (corruption: SynodError) => void;
}

/** `PointStore` that keeps recent changes in memtables and all other data in LevelDB. */
export class LevelStore implements PointStore {
  private readonly buffer: WriteBuffer;

  private constructor(private readonly engine: LevelEngine) {
    this.buffer = new WriteBuffer(engine);
  }

  /**
   * Opens the store in a folder. Creates the store if it is missing.
   * @throws {SynodError} `corrupt` if files or batches are missing; `unavailable` if the disk fails or is full
   */
  static async open({ folder, log, onCorruption = () => undefined }: LevelStoreOptions): Promise<LevelStore> {
    await mkdir(folder, { recursive: true });
    await openDisk(dirname(folder)).syncDirectory('');
    const disk = openDisk(folder);
    const names = await disk.list('');
    // Without CURRENT, LevelDB would create an empty database and delete all tables.
    if (!names.includes('CURRENT') && names.some((name) => name.endsWith('.ldb'))) {
      throw new SynodError('corrupt', `store: ${folder}: the file CURRENT is missing`);
    }
    const cut = await cutJournal(disk);
    if (cut !== undefined)
      log?.warn('the last writes to the store are incomplete; applying them again from the log', { ...cut });
    const engine = new LevelEngine(folder, onCorruption);
    await engine.open();
    await disk.syncDirectory('');
    return new LevelStore(engine);
  }

  get pendingBytes(): number {
    return this.buffer.pendingBytes;
  }

  get(key: Uint8Array): Buffer | undefined {
    return this.buffer.get(key);
  }

  transaction<T>(work: (transaction: PointTransaction) => T): T {
    return this.buffer.transaction(work);
  }

  snapshot(): PointSnapshot {
    const { buffer, engine } = this;
    let frozen: Memtable[] | undefined = buffer.freeze();
    const snapshot = engine.snapshot();
    const stored = { get: (key: Uint8Array) => engine.get(key, snapshot) };
    const tables = (): Memtable[] => {
      buffer.checkUsable();
      if (frozen === undefined) throw new SynodError('failed-precondition', 'the snapshot is released');
      return frozen;
    };
    return {
      get: (key) => lookUp(key, tables(), stored),
      range: (range) => mergedRange(tables(), engine.range(range, snapshot), range),
      release: () => {
        frozen = undefined;
        void snapshot.close();
      },
    };
  }

  /**
   * Verifies every block and every row on disk, while the store stays in use.
   * @param pause awaited after every few milliseconds of work; may reject to abort the scrub
   * @throws {SynodError} `corrupt`, with the location of the damage
   */
  async scrub(pause: () => Promise<void>): Promise<void> {
    let bytes = 0;
    for await (const size of this.engine.checkTables()) {
      for (bytes += size; bytes >= SCRUB_STEP_BYTES; bytes -= SCRUB_STEP_BYTES) await pause();
    }
    for (let next = await this.checkRows(Buffer.alloc(0)); next !== undefined; next = await this.checkRows(next))
      await pause();
  }

  approximateBytes(range: ForwardRange): Promise<number> {
    return this.engine.approximateBytes(range);
  }

  flush(): Promise<void> {
    return this.buffer.flush();
  }

  close(): Promise<void> {
    return this.buffer.close();
  }

  /** Reads one batch of rows to detect corruption. Returns the start key of the next batch; undefined after the last row. */
  private async checkRows(start: Buffer): Promise<Buffer | undefined> {
    let bytes = 0;
    for await (const batch of this.engine.range({ start, end: AFTER_ALL_KEYS })) {
      for (const { key, value } of batch) {
        bytes += SCRUB_ROW_BYTES + value.length;
        if (bytes >= SCRUB_STEP_BYTES) return successor(key);
      }
    }
    return undefined;
  }
}
