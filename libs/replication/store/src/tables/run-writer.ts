import { hashKey } from './bloom-filter';
import { Pacer } from './pacer';
import { type Cursor, isRemoval, keyView, NONE, recordEnd } from './record';
import type { Run } from './run';
import type { TableSizes } from './sizes';
import type { Table } from './table';
import type { TableFolder } from './table-folder';
import { TableBuilder } from './table-format';

export interface WriterContext {
  readonly folder: TableFolder;
  readonly sizes: TableSizes;
  /** Lets other work run. May reject to abort the writer. */
  readonly pause: () => Promise<void>;
}

/** Writes sorted records into the tables of a new run. The disk writes one table while the next one is built. */
export class RunWriter {
  private readonly tables: Table[] = [];
  private builder: TableBuilder;
  private writing: Promise<void> = Promise.resolve();
  private readonly pacer: Pacer;

  /** @param older all runs that are older than the records */
  constructor(
    private readonly context: WriterContext,
    private readonly older: readonly Run[],
  ) {
    this.builder = new TableBuilder(context.sizes.blockBytes);
    this.pacer = new Pacer(context.sizes.stepBytes, context.pause);
  }

  /** Copies records until the cursor ends or a table is full. */
  async copy(cursor: Cursor): Promise<void> {
    while (cursor.at !== NONE && !this.isFull) if (this.step(cursor)) await this.pacer.pause();
    if (this.isFull) await this.endTable();
  }

  /** Adds a table that exists already. */
  async keep(table: Table): Promise<void> {
    await this.finish();
    this.tables.push(table);
  }

  /** Waits until all records are durable, and returns all tables so far. */
  async finish(): Promise<Table[]> {
    await this.endTable();
    await this.writing;
    return [...this.tables];
  }

  /** Waits until no write is in progress. Never rejects. */
  async settle(): Promise<void> {
    await this.writing.catch(() => undefined);
  }

  private get isFull(): boolean {
    return this.builder.size >= this.context.sizes.tableBytes;
  }

  /** Copies records like `copy`, but stops early and returns true if a pause is due. */
  private step(cursor: Cursor): boolean {
    while (cursor.at !== NONE && !this.isFull) {
      const { bytes, at } = cursor;
      this.add(bytes, at);
      cursor.next();
      if (this.pacer.count(recordEnd(bytes, at) - at)) return true;
    }
    return false;
  }

  private add(bytes: Buffer, at: number): void {
    if (isRemoval(bytes, at)) {
      // Invariant `removal-outlives-its-key`: a removal is dropped only if no older table can have the key.
      const shadowedBytes = this.estimateOlder(keyView(bytes, at));
      if (shadowedBytes === 0) return;
      this.builder.shadowedBytes += shadowedBytes;
    }
    this.builder.add(bytes, at);
  }

  private estimateOlder(key: Buffer): number {
    const hash = hashKey(key, 0, key.length);
    let bytes = 0;
    for (const run of this.older) bytes += run.tableWith(key)?.estimateRecord(key, hash) ?? 0;
    return bytes;
  }

  private async endTable(): Promise<void> {
    if (this.builder.size === 0) return;
    const image = this.builder.finish();
    this.builder = new TableBuilder(this.context.sizes.blockBytes);
    await this.writing;
    this.writing = this.context.folder.write(image).then((table) => void this.tables.push(table));
    // The next wait for the disk reports a failure.
    this.writing.catch(() => undefined);
  }
}
