import { Change } from './change';

/** Size of each shared buffer that stores keys and values, in bytes. A larger change gets a buffer of its own. */
const BLOCK_BYTES = 32 * 1024;
const NO_BLOCK = Buffer.alloc(0);

// Columns of a change's row.
const BLOCK = 0;
const KEY_START = 1;
const VALUE_START = 2;
const END = 3;
const IS_REMOVAL = 4;
const COLUMNS = 5;

/**
 * Changes of a memtable, oldest first. Each change is stored as a few integers in a typed array, not as an object. This saves work for
 * JavaScript's garbage collector.
 */
export class ChangeList {
  private rows = new Int32Array(64 * COLUMNS);
  private readonly blocks: Buffer[] = [];
  /** Buffer that receives the next change. */
  private block = NO_BLOCK;
  private blockUsedBytes = 0;
  /** Total size of the buffers for keys and values, in bytes. */
  blockBytes = 0;
  /** Number of changes in the list. Assigning a lower number drops the newest changes. */
  length = 0;

  /**
   * Copies a change to the end of the list, and returns its index.
   * @param value undefined for a removal
   */
  add(key: Uint8Array, value: Uint8Array | undefined): number {
    const keyBytes = key.length;
    const size = keyBytes + (value?.length ?? 0);
    const keyStart = this.reserve(size);
    this.block.set(key, keyStart);
    if (value !== undefined) this.block.set(value, keyStart + keyBytes);

    const row = this.length * COLUMNS;
    if (row === this.rows.length) this.growRows();
    const { rows } = this;
    rows[row + BLOCK] = this.blocks.length - 1;
    rows[row + KEY_START] = keyStart;
    rows[row + VALUE_START] = keyStart + keyBytes;
    rows[row + END] = keyStart + size;
    rows[row + IS_REMOVAL] = value === undefined ? 1 : 0;
    return this.length++;
  }

  at(index: number): Change {
    return new Change(
      this.blockOf(index),
      this.cell(index, KEY_START),
      this.cell(index, VALUE_START),
      this.cell(index, END),
      this.cell(index, IS_REMOVAL) === 1,
    );
  }

  /** Returns the size of a change's key and value, in bytes. */
  sizeOf(index: number): number {
    return this.cell(index, END) - this.cell(index, KEY_START);
  }

  /** Compares the key of a change with `key`. The result is negative if the change's key sorts first, and 0 if the keys are equal. */
  compareKey(index: number, key: Uint8Array): number {
    const block = this.blockOf(index);
    const start = this.cell(index, KEY_START);
    const keyBytes = this.cell(index, VALUE_START) - start;
    for (let i = 0, common = Math.min(keyBytes, key.length); i < common; i += 1) {
      const difference = (block[start + i] as number) - (key[i] as number);
      if (difference !== 0) return difference;
    }
    return keyBytes - key.length;
  }

  private cell(index: number, column: number): number {
    return this.rows[index * COLUMNS + column] as number;
  }

  private blockOf(index: number): Buffer {
    return this.blocks[this.cell(index, BLOCK)] as Buffer;
  }

  private growRows(): void {
    const rows = new Int32Array(4 * this.rows.length);
    rows.set(this.rows);
    this.rows = rows;
  }

  /** Reserves `size` bytes in the current block, or in a new block if they do not fit. Returns their offset. */
  private reserve(size: number): number {
    if (this.blockUsedBytes + size > this.block.length) {
      this.block = Buffer.allocUnsafeSlow(Math.max(size, BLOCK_BYTES));
      this.blocks.push(this.block);
      this.blockUsedBytes = 0;
      this.blockBytes += this.block.length;
    }
    this.blockUsedBytes += size;
    return this.blockUsedBytes - size;
  }
}
