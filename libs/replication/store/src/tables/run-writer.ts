import { hashKey } from './bloom-filter';
import { Pacer } from './pacer';
import { type Cursor, HEADER_BYTES, isRemoval, keyView, NONE, recordEnd, valueStart } from './record';
import type { Run } from './run';
import type { TableSizes } from './sizes';
import type { Table } from './table';
import type { TableFolder } from './table-folder';
import { TableBuilder } from './table-format';

/** Only one small put in this many is looked up to estimate garbage. The number is prime, so that a pattern of rows does not bias it. */
const PUTS_PER_SAMPLE = 7;
/** Size from which every put is looked up. */
const SAMPLED_BYTES_MAX = 512;

export interface WriterContext {
  readonly folder: TableFolder;
  readonly sizes: TableSizes;
  /** Lets other work run. May reject to abort the writer. */
  readonly pause: () => Promise<void>;
  /** Waits until the disk has room for a table. Absent if the free space is unknown. */
  readonly roomFor: ((bytes: number) => Promise<void>) | undefined;
}

/** Writes sorted records into the tables of a new run. The disk writes one table while the next one is built. */
export class RunWriter {
  private readonly tables: Table[] = [];
  private builder: TableBuilder;
  private writing: Promise<void> = Promise.resolve();
  private readonly pacer: Pacer;
  private smallPuts = 0;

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
    const { builder } = this;
    const hash = hashKey(bytes, at + HEADER_BYTES, valueStart(bytes, at));
    const size = recordEnd(bytes, at) - at;
    if (isRemoval(bytes, at)) {
      // Invariant `removal-outlives-its-key`: a removal is dropped only if no older table can have the key.
      const shadowedBytes = this.estimateOlder(keyView(bytes, at), hash);
      if (shadowedBytes === 0) return;
      builder.shadowedBytes += shadowedBytes + size;
    } else if (size >= SAMPLED_BYTES_MAX) builder.shadowedBytes += this.estimateOlder(keyView(bytes, at), hash);
    else if (++this.smallPuts % PUTS_PER_SAMPLE === 0)
      builder.shadowedBytes += PUTS_PER_SAMPLE * this.estimateOlder(keyView(bytes, at), hash);
    builder.add(bytes, at, hash);
  }

  /** Estimates the size of the newest older record of a key. Returns 0 only if there is none. */
  private estimateOlder(key: Buffer, hash: number): number {
    for (const run of this.older) {
      const bytes = run.tableWith(key)?.estimateRecord(key, hash) ?? 0;
      if (bytes > 0) return bytes;
    }
    return 0;
  }

  private async endTable(): Promise<void> {
    if (this.builder.size === 0) return;
    const image = this.builder.finish();
    this.builder = new TableBuilder(this.context.sizes.blockBytes);
    await this.writing;
    const { folder, roomFor } = this.context;
    if (roomFor !== undefined) await roomFor(image.data.length);
    this.writing = folder.write(image).then((table) => void this.tables.push(table));
    // The next wait for the disk reports a failure.
    this.writing.catch(() => undefined);
  }
}
