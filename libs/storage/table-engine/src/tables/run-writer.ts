import { hashKey } from './bloom-filter';
import { ReadAhead } from './disk/read-ahead';
import { MergingCursor } from './merging-cursor';
import { OlderRecords } from './older-records';
import { Pacer } from './pacer';
import { HEADER_BYTES, isRemoval, NONE, recordEnd, type Span, valueStart } from './record';
import { ResidentData } from './memory/resident-data';
import type { Run } from './run';
import type { TableSizes } from './sizes';
import type { Table } from './table';
import type { TableFolder } from './table-folder';
import { TableBuilder } from './table-format';

/** Only one small put in this many is looked up to estimate garbage. The number is prime, so that a pattern of rows does not bias it. */
const PUTS_PER_SAMPLE = 7;
/** Size from which every put is looked up. */
const SAMPLED_BYTES_MAX = 512;
/** Ratio of `stepBytes` to the step of a writer. A request needs several turns of the event loop, and waits for a step in each. */
export const WRITER_STEPS = 2;

export type TableForm = 'plain' | 'compressed';

export interface WriterContext {
  readonly folder: TableFolder;
  readonly sizes: TableSizes;
  /** Lets other work run. May reject to abort the writer. */
  readonly pause: () => Promise<void>;
  /** Waits until the disk has room for a table. May reject to abort the writer. */
  readonly roomFor: (bytes: number) => Promise<void>;
}

/** Writes sorted records into the tables of a new run. The disk writes one table while the next one is built. */
export class RunWriter {
  private readonly tables: Table[] = [];
  private builder: TableBuilder;
  private writing: Promise<void> = Promise.resolve();
  private readonly pacer: Pacer;
  private readonly older: OlderRecords;
  private readonly readAhead: ReadAhead;
  private smallPuts = 0;
  /** Size of the tables that this writer has built, before compression. */
  writtenBytes = 0;

  /**
   * @param older all runs that are older than the records
   * @param expectedBytes probable size of all records
   */
  constructor(
    private readonly context: WriterContext,
    older: readonly Run[],
    private readonly form: TableForm,
    private readonly expectedBytes = 0,
  ) {
    this.older = new OlderRecords(older);
    this.builder = new TableBuilder(context.sizes, expectedBytes);
    this.pacer = new Pacer(context.sizes.stepBytes / WRITER_STEPS, context.pause, context.folder.latency);
    // A fetch takes two turns of the event loop, so it must bring the bytes of several steps.
    this.readAhead = new ReadAhead(context.folder.prefetcher, 2 * context.sizes.stepBytes);
  }

  /** Returns a cursor for `copy` over runs, which are sorted from the newest to the oldest. */
  cursorOver(runs: readonly Run[], span: Span): MergingCursor {
    const owner = { purpose: 'maintenance', readAhead: this.readAhead } as const;
    return new MergingCursor(
      runs.map((run) => run.cursor(span, owner)),
      span,
    );
  }

  /** Copies records until the cursor ends or a table is full. */
  async copy(cursor: MergingCursor): Promise<void> {
    while (cursor.at !== NONE && !this.isFull) {
      if (this.readAhead.isDue) await this.readAhead.wait();
      if (this.step(cursor)) await this.pacer.pause();
    }
    if (this.isFull) await this.endTable();
  }

  /** Adds a table that exists already. */
  async keep(table: Table): Promise<void> {
    await this.endTable();
    await this.writing;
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

  /** Removes the new tables that no commit has named. Rejects if a write has failed. */
  async discard(): Promise<void> {
    await this.writing;
    this.context.folder.discard(this.tables);
  }

  private get isFull(): boolean {
    return this.builder.size >= this.context.sizes.tableBytes;
  }

  /** Copies records like `copy`, but stops early if it has to wait. Returns true if a pause is due. */
  private step(cursor: MergingCursor): boolean {
    const { tableBytes } = this.context.sizes;
    while (cursor.at !== NONE && this.builder.size < tableBytes && !this.readAhead.isDue) {
      const { bytes, at } = cursor;
      const size = recordEnd(bytes, at) - at;
      this.add(bytes, at, size);
      cursor.next();
      if (this.pacer.count(size + cursor.hiddenBytes)) return true;
    }
    return false;
  }

  private add(bytes: Buffer, at: number, size: number): void {
    const hash = hashKey(bytes, at + HEADER_BYTES, valueStart(bytes, at));
    let shadowedBytes = 0;
    if (isRemoval(bytes, at)) {
      // Invariant `removal-outlives-its-key`: a removal is dropped only if no older table can have the key.
      const olderBytes = this.estimateOlder(bytes, at, hash);
      if (olderBytes === 0) return;
      shadowedBytes = olderBytes + size;
    } else if (size >= SAMPLED_BYTES_MAX) shadowedBytes = this.estimateOlder(bytes, at, hash);
    else if (++this.smallPuts % PUTS_PER_SAMPLE === 0)
      shadowedBytes = PUTS_PER_SAMPLE * this.estimateOlder(bytes, at, hash);
    this.builder.add(bytes, at, hash, shadowedBytes);
  }

  /** Estimates the size of the newest older record of a key. Returns 0 only if there is none. */
  private estimateOlder(bytes: Buffer, at: number, hash: number): number {
    this.pacer.count(0);
    return this.older.estimate(bytes, at, hash);
  }

  private async endTable(): Promise<void> {
    if (this.builder.size === 0) return;
    const image = this.builder.finish();
    this.builder = new TableBuilder(this.context.sizes, this.expectedBytes - this.writtenBytes - image.data.length);
    await this.writing;
    const { folder, roomFor } = this.context;
    await roomFor(image.data.length + image.summary.length);
    this.writtenBytes += image.data.length;
    // A merge of a range commits late, and must not keep all its tables in memory until then.
    const stays = 2 * this.writtenBytes <= folder.residency.newestBytesMax || this.tables.length === 0;
    const written =
      this.form === 'compressed'
        ? folder.writeCompressed(image)
        : folder.write(image, stays ? new ResidentData(image.data, image.hashes) : undefined);
    this.writing = written.then((table) => void this.tables.push(table));
    // The next wait for the disk reports a failure.
    this.writing.catch(() => undefined);
  }
}
