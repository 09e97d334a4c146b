import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ForwardRange, openDisk, systemCompression, systemTimers } from '@synod/runtime';
import type { TableSizes } from '../tables/sizes';
import { TableStore, type TableStoreOptions } from '../tables/table-store';
import { SmallDisk } from './small-disk';

export const TABLE_ROWS = 512;
const ROW_BYTES = 128;
export const SIZES: TableSizes = {
  memtableBytes: 16 << 20,
  tableBytes: TABLE_ROWS * ROW_BYTES,
  blockBytes: 512,
  stepBytes: 1 << 20,
  residentBytes: 0,
  cacheBytes: 0,
};

export const keyOf = (index: number): Buffer => Buffer.from(`row/${String(index).padStart(6, '0')}`);
export const valueOf = (index: number): Buffer => Buffer.alloc(ROW_BYTES - 16, `${index} `);
export const rangeOf = (from: number, to: number): ForwardRange => ({ start: keyOf(from), end: keyOf(to) });

/** Store of numbered rows, in a temporary folder. */
export class RowBench {
  readonly root = mkdtempSync(join(tmpdir(), 'synod-tables-'));
  readonly small = new SmallDisk(openDisk(this.root));
  private opened: TableStore | undefined;

  get store(): TableStore {
    return this.opened as TableStore;
  }

  async reopen(more: Partial<TableStoreOptions> = {}): Promise<void> {
    await this.opened?.close();
    const { disk, freeBytes } = this.small;
    this.opened = await TableStore.open({
      disk,
      freeBytes,
      timers: systemTimers,
      compression: systemCompression,
      folder: 't',
      sizes: SIZES,
      ...more,
    });
  }

  /** Writes rows as one run, and waits for the merges. */
  async write(from: number, to: number, step = 1): Promise<void> {
    this.store.transaction((tx) => {
      for (let index = from; index < to; index += step) tx.put(keyOf(index), valueOf(index));
    });
    await this.store.flush();
    await this.store.settle();
  }

  async remove(): Promise<void> {
    await this.opened?.close();
    rmSync(this.root, { recursive: true });
  }
}
