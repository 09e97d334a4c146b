import path from 'node:path';
import { setImmediate } from 'node:timers/promises';
import type { Entry } from '@synod/runtime';
import type { OlderRows } from '../copy-to-tables';
import { checkFreePages } from './free-pages';
import { LmdbFile } from './lmdb-file';
import { currentHead } from './store-file';
import { type KeyOrder, TreeReader } from './tree-reader';

/** Name of the store file in its folder. */
const STORE_FILE = 'data.mdb';
/** Number of bytes per read. */
const READ_AHEAD_BYTES = 4 << 20;

/**
 * Rows of an LMDB store, read straight from the newest version in its file. The reader changes no file.
 *
 * LMDB has no checksums. The reader finds missing, misplaced and inconsistent pages. A changed byte in a key or a value may remain
 * undetected.
 */
export class LmdbRows implements OlderRows {
  shareRead = 0;

  private constructor(
    private readonly name: string,
    private readonly order: KeyOrder,
  ) {}

  /**
   * Reads the store file of a folder once from start to end. The pages of a tree lie in no order, so a cold disk would seek for each.
   * @throws {SynodError} `corrupt` if the file is missing
   */
  static async open(folder: string, order: KeyOrder): Promise<LmdbRows> {
    const file = LmdbFile.open(path.join(folder, STORE_FILE));
    try {
      const chunk = Buffer.alloc(READ_AHEAD_BYTES);
      for (let offset = 0; file.read(chunk, offset) === chunk.length; offset += chunk.length) await setImmediate();
    } finally {
      file.close();
    }
    return new LmdbRows(file.name, order);
  }

  /**
   * Yields all rows in the order of their keys.
   * @throws {SynodError} `corrupt`, with file and offset; the rows so far must then be discarded. `failed-precondition` if another variant
   * of LMDB wrote the file.
   */
  *[Symbol.iterator](): Generator<Entry> {
    const file = LmdbFile.open(this.name);
    try {
      yield* this.rowsOf(file);
    } finally {
      file.close();
    }
  }

  private *rowsOf(file: LmdbFile): Generator<Entry> {
    const head = currentHead(file);
    const version = { file, head, used: new Uint8Array(head.lastPage + 1) };
    let count = 0;
    for (const row of new TreeReader(version, head.data, this.order).rows()) {
      count++;
      this.shareRead = count / head.data.entries;
      yield row;
    }
    // A damaged page number can lead to an old version of a page, which looks valid. Only the lists of free pages show that.
    const freeLists = [...new TreeReader(version, head.free, 'ascending').rows()];
    for (const { value } of freeLists) checkFreePages(value, version);
  }
}
