import { hashKey } from '../bloom-filter';
import type { Pacer } from '../pacer';
import { HEADER_BYTES, recordEnd, valueStart } from '../record';
import type { Run } from '../run';
import type { TableSizes } from '../sizes';
import type { Table } from '../table';
import type { BlockCache } from './block-cache';
import { ResidentData } from './resident-data';

// Heat counts the reads that a table would need without memory. The constants give it for each block of the table. At a heat of 1, the reads
// have cost about as much as a load.

/** Heat from which a table may take free memory. One scan stays below it. */
const WARM = 1 / 8;
/** A table replaces others if its heat exceeds theirs by this factor and this margin. Reading every block once stays below the margin. */
const REPLACEMENT = { factor: 2, margin: 2 };
/** Heat, for each block of the budget, after which all tables lose half of theirs. */
const HALF_LIFE = 8;
/** Number of blocks that add as much to the cost of a read as its system call. */
const BLOCKS_PER_READ = 16;
/** Memory for the newest tables, in tables, and the largest part of the budget that hot tables leave to them. */
const NEWEST = { tables: 12, reserve: 1 / 4 };

export interface ResidencyContext {
  readonly sizes: TableSizes;
  /** All open tables. */
  readonly tables: ReadonlySet<Table>;
  readonly cache: BlockCache;
  readonly pacer: Pacer;
  /** Returns the present runs, newest first. */
  runs(): readonly Run[];
  /** Returns all verified records of a table; undefined after a failure. */
  read(table: Table): Promise<Buffer | undefined>;
}

/**
 * Chooses the tables that stay in memory, and loads them one at a time. A table is admitted by the frequency of its reads, because with
 * recency, data beyond the budget would be loaded again and again.
 * Source: Einziger et al., "TinyLFU: A Highly Efficient Cache Admission Policy", 2017.
 */
export class Residency {
  /** Total size of the loads so far. */
  loadedBytes = 0;
  /** Promise that resolves once no table waits for its load. */
  loading: Promise<void> = Promise.resolve();
  /** Memory for the tables that stay after they are written. */
  readonly newestBytesMax: number;
  private readonly hotBytesMax: number;
  /** Tables that their heat keeps in memory, including the one that is being loaded. */
  private readonly hot = new Set<Table>();
  private hotBytes = 0;
  /** Other tables that are still in memory since this process wrote them. */
  private readonly written = new Set<Table>();
  private readonly halfLife: number;
  private recentHeat = 0;

  constructor(private readonly context: ResidencyContext) {
    const { residentBytes, tableBytes, blockBytes } = context.sizes;
    this.newestBytesMax = Math.min(residentBytes, NEWEST.tables * tableBytes);
    this.hotBytesMax = residentBytes - Math.min(this.newestBytesMax, NEWEST.reserve * residentBytes);
    this.halfLife = (HALF_LIFE * Math.max(this.hotBytesMax, tableBytes)) / blockBytes;
  }

  get bytes(): number {
    return [...this.written].reduce((sum, table) => sum + table.memoryBytes, this.hotBytes);
  }

  /** Counts a request's read of so many bytes from a table. */
  touch(table: Table, bytes: number): void {
    const heat = 1 + Math.floor(bytes / (BLOCKS_PER_READ * this.context.sizes.blockBytes));
    table.heat += heat;
    this.recentHeat += heat;
    if (table.heat >= table.reviewHeat) this.review(table);
    if (this.recentHeat >= this.halfLife) this.cool();
  }

  keepWritten(table: Table, data: ResidentData): void {
    table.resident = data;
    this.written.add(table);
  }

  /** Drops the committed tables from memory that are neither hot nor among the newest. */
  trim(): void {
    const kept = new Set<Table>();
    let room = Math.min(this.newestBytesMax, this.context.sizes.residentBytes - this.hotBytes);
    for (const run of this.context.runs()) {
      for (const table of run.tables) {
        if (!this.hot.has(table)) room -= table.memoryBytes;
        if (room < 0) break;
        kept.add(table);
      }
    }
    for (const table of this.written) if (table.holders > 0 && !kept.has(table)) this.drop(table);
  }

  drop(table: Table): void {
    table.resident = undefined;
    this.written.delete(table);
    if (!this.hot.delete(table)) return;
    this.hotBytes -= table.memoryBytes;
    table.reviewHeat = 0;
  }

  private review(table: Table): void {
    table.reviewHeat = WARM * this.blocksIn(table);
    if (table.heat < table.reviewHeat) return;
    table.reviewHeat = Infinity;
    // Without memory for the load, the table is read from the disk as before.
    this.loading = this.loading.then(() => this.admit(table)).catch(() => this.giveUp(table));
  }

  private async admit(table: Table): Promise<void> {
    const victims = this.context.tables.has(table) ? this.victimsFor(table) : undefined;
    if (victims === undefined) {
      table.reviewHeat = table.heat + WARM * (table.heat + this.blocksIn(table));
      return;
    }
    for (const victim of victims) this.drop(victim);
    this.hot.add(table);
    this.hotBytes += table.memoryBytes;
    if (this.written.delete(table)) return;
    this.trim();
    await this.load(table);
  }

  /** Returns the coldest tables that make room for a table; undefined if it is not worth their loss. */
  private victimsFor(table: Table): ReadonlySet<Table> | undefined {
    const victims = new Set<Table>();
    let surplus = table.heat - REPLACEMENT.margin * this.blocksIn(table);
    for (let room = this.hotBytesMax - this.hotBytes; room < table.memoryBytes;) {
      const victim = surplus < 0 ? undefined : this.coldestExcept(victims);
      if (victim === undefined || surplus < REPLACEMENT.factor * victim.heat) return undefined;
      surplus -= REPLACEMENT.factor * victim.heat;
      room += victim.memoryBytes;
      victims.add(victim);
    }
    return victims;
  }

  private coldestExcept(taken: ReadonlySet<Table>): Table | undefined {
    let coldest: Table | undefined;
    for (const table of this.hot) {
      const isColder = coldest === undefined || table.heat / table.memoryBytes < coldest.heat / coldest.memoryBytes;
      if (isColder && !taken.has(table)) coldest = table;
    }
    return coldest;
  }

  private async load(table: Table): Promise<void> {
    const { pacer } = this.context;
    const bytes = await this.context.read(table);
    if (bytes === undefined) return this.giveUp(table);
    this.loadedBytes += bytes.length;
    const hashes: number[] = [];
    for (let at = hashKeys(bytes, 0, hashes, pacer); at < bytes.length; at = hashKeys(bytes, at, hashes, pacer))
      await pacer.pause();
    // A merge may have removed the table meanwhile.
    if (!this.hot.has(table)) return;
    table.resident = new ResidentData(bytes, hashes);
    this.context.cache.forget(table.entry.number, table.blockCount);
  }

  private giveUp(table: Table): void {
    this.drop(table);
    table.reviewHeat = Infinity;
  }

  private cool(): void {
    this.recentHeat = 0;
    for (const table of this.context.tables) {
      table.heat = Math.floor(table.heat / 2);
      table.reviewHeat /= 2;
    }
  }

  private blocksIn(table: Table): number {
    return table.recordBytes / this.context.sizes.blockBytes;
  }
}

/** Adds the hashes of the keys from offset `from` on, until a pause is due. Returns the offset of the next record. */
function hashKeys(bytes: Buffer, from: number, hashes: number[], pacer: Pacer): number {
  let at = from;
  for (let isDue = false; !isDue && at < bytes.length; at = recordEnd(bytes, at)) {
    const keyEnd = valueStart(bytes, at);
    hashes.push(hashKey(bytes, at + HEADER_BYTES, keyEnd));
    isDue = pacer.count(keyEnd - at);
  }
  return at;
}
