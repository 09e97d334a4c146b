import type { Clock, BlockCodec, Compression, Disk, DiskFile, OpenOptions } from '@synod/runtime';
import { BlockCache } from './memory/block-cache';
import { type Faults, isMissing } from './faults';
import { decodeManifest, encodeManifest, MANIFEST, type RunEntry } from './manifest';
import { Prefetcher } from './disk/prefetcher';
import { Unpacker } from './disk/unpacker';
import { ReadLatency } from './disk/read-latency';
import { Residency } from './memory/residency';
import { Pacer } from './pacer';
import type { ResidentData } from './memory/resident-data';
import { ALL_KEYS, type Bounds } from './record';
import { Run } from './run';
import type { TableSizes } from './sizes';
import { Table, type TableContext, type TableEntry, tableName } from './table';
import { compressTable, type TableImage } from './table-format';

const NEXT_MANIFEST = `${MANIFEST}.next`;
const TABLE_NAME = /^\d+\.table$/;
/** Largest summary that is read without a look at the size of its file. A read allocates its whole length first. */
const USUAL_SUMMARY_BYTES_MAX = 16 << 20;
const POOLED: OpenOptions = { readOnly: true, pooled: true };

/** Way to open a store: create it if it is missing, require it, or require it and never change a file. */
export type OpenMode = 'create' | 'existing' | 'read-only';

/** Runs of a store at one moment. Its tables stay on disk while the version has a holder. */
export interface Version {
  /** Runs, newest first. */
  readonly runs: readonly Run[];
  holders: number;
}

export interface FolderOptions {
  readonly sizes: TableSizes;
  /** Lets other work run. */
  readonly pause: () => Promise<void>;
  readonly clock?: Pick<Clock, 'monotonicUs'> | undefined;
  readonly compression?: Compression | undefined;
  readonly codec?: (() => BlockCodec) | undefined;
}

/**
 * Files of a store: the manifest and the tables.
 * Invariant `manifest-names-durable-tables`: a table is synced before a manifest names it, and removed only after a manifest without it is
 * durable. A crash therefore leaves a whole version, and some stray files that the next start removes.
 */
export class TableFolder implements TableContext {
  private current: Version = { runs: [], holders: 1 };
  /** Versions that only snapshots hold: those of a key range, and those that have outlived a commit. */
  private readonly older = new Set<Version>();
  /** All open tables. */
  private readonly tables = new Set<Table>();
  /** Size of the tables in all versions. Like all sizes here, it counts the bytes on the disk. */
  private heldBytes = 0;
  /** Size of the tables whose files wait for their removal. */
  leavingBytes = 0;
  private removed: Promise<void> = Promise.resolve();
  private committed: Promise<void> = Promise.resolve();
  private lastNumber = 0;
  private readonly codec: FolderOptions['codec'];
  readonly sizes: TableSizes;
  readonly compression: Compression | undefined;
  readonly latency: ReadLatency;
  readonly cache: BlockCache;
  readonly prefetcher: Prefetcher;
  readonly unpacker: Unpacker;
  readonly residency: Residency;

  constructor(
    private readonly disk: Disk,
    private readonly folder: string,
    readonly faults: Faults,
    { sizes, pause, clock, compression, codec }: FolderOptions,
  ) {
    this.sizes = sizes;
    this.compression = compression;
    this.codec = codec;
    this.latency = new ReadLatency(clock);
    this.cache = new BlockCache(sizes.cacheBytes);
    this.prefetcher = new Prefetcher(this.latency, this.cache);
    this.unpacker = new Unpacker(this.latency, this.cache, this.compression);
    this.residency = new Residency({
      sizes,
      tables: this.tables,
      cache: this.cache,
      pacer: new Pacer(2 * sizes.stepBytes, pause),
      runs: () => this.runs,
      read: (table) => this.prefetcher.read(table, { low: 0, high: table.blockCount }, faults),
    });
  }

  /** Present runs, newest first. A reader that outlasts the event-loop turn must `hold` them instead. */
  get runs(): readonly Run[] {
    return this.current.runs;
  }

  /** @throws {SynodError} `corrupt` if the manifest or a table is missing or damaged */
  async open(mode: OpenMode): Promise<void> {
    const names = await this.disk.list(this.folder);
    const tableNames = names.filter((name) => TABLE_NAME.test(name));
    this.lastNumber = tableNames.reduce((last, name) => Math.max(last, parseInt(name, 10)), 0);
    if (mode === 'create' && !names.includes(MANIFEST) && tableNames.length === 0) {
      await this.disk.makeFolder(this.folder);
      await this.writeManifest([]);
    }
    const runs: Run[] = [];
    for (const { from, tables } of await this.readManifest()) {
      const opened: Table[] = [];
      for (const entry of tables) opened.push(await this.openTable(entry));
      runs.push(new Run(opened, from));
    }
    this.install(runs);
    if (this.heldBytes > this.sizes.tableBytes) this.latency.suspect();
    if (mode === 'read-only') return;
    // The previous process may have died before its last manifest was durable.
    await Promise.all([this.disk.syncDirectory(''), this.disk.syncDirectory(this.folder)]);
    const used = new Set(Array.from(this.tables, ({ name }) => name));
    for (const name of tableNames) if (!used.has(name)) await this.disk.remove(this.pathOf(name));
  }

  /** Size of the replaced tables that snapshots keep on disk. */
  get retainedBytes(): number {
    return this.runs.reduce((left, run) => left - run.storedBytes, this.heldBytes);
  }

  /** Keeps the present tables on disk: all of them, or those that reach into a range. */
  hold(within?: Bounds): Version {
    if (within === undefined) {
      this.current.holders++;
      return this.current;
    }
    const version = this.versionOf(this.runs.map((run) => run.within(within)));
    this.older.add(version);
    return version;
  }

  /** Returns true if the version has lost its last holder. */
  release(version: Version): boolean {
    if (--version.holders > 0) return false;
    this.older.delete(version);
    for (const run of version.runs) {
      if (--run.holders > 0) continue;
      for (const table of run.tables) {
        if (--table.holders > 0) continue;
        this.heldBytes -= table.entry.dataBytes;
        this.remove(table);
      }
    }
    return true;
  }

  /** Returns the size of those tables of some runs that long-lived snapshots hold. Replacing them would free nothing. */
  bytesKeptBySnapshots(runs: readonly Run[], within?: Bounds): number {
    if (this.older.size === 0) return 0;
    let bytes = 0;
    for (const run of runs) {
      const { low, high } = run.overlap(within ?? ALL_KEYS);
      const isShared = this.runs.some((present) => present.holders > 1 && present.tables.at(-1) === run.tables.at(-1));
      for (const { holders, entry } of run.tables.slice(low, high))
        if (isShared || holders > 1) bytes += entry.dataBytes;
    }
    return bytes;
  }

  /** Reports whether a table is open. */
  has(table: Table): boolean {
    return this.tables.has(table);
  }

  /**
   * Writes and syncs a new table. The table joins the store with a `commit`.
   * @param resident see `Table.resident`
   */
  async write({ data, summary, seal }: TableImage, resident?: ResidentData): Promise<Table> {
    const entry = { ...seal, number: ++this.lastNumber };
    const path = this.pathOf(tableName(entry.number));
    const file = await this.disk.open(path, { create: true });
    try {
      await file.write(0, data);
      await file.write(data.length, summary);
      await file.sync();
    } finally {
      await file.close();
    }
    const table = new Table(entry, summary, await this.disk.open(path, POOLED), this);
    if (resident !== undefined) this.residency.keepWritten(table, resident);
    this.tables.add(table);
    return table;
  }

  /** Like `write`, but compresses the table first. */
  async writeCompressed(image: TableImage): Promise<Table> {
    return this.write(await compressTable(image, this.compression as Compression, this.codec?.() ?? 'zstd'));
  }

  /** Removes those of some tables that belong to no version. */
  discard(tables: readonly Table[]): void {
    for (const table of tables) if (table.holders === 0) this.remove(table);
  }

  /** Changes the list of runs durably, then shows the change to readers. Commits run one at a time. After one has failed, all fail. */
  commit(change: (runs: readonly Run[]) => readonly Run[]): Promise<void> {
    this.committed = this.committed.then(async () => {
      const runs = change(this.runs).filter(({ tables }) => tables.length > 0);
      await this.writeManifest(runs);
      this.install(runs);
    });
    return this.committed;
  }

  /** @throws {SynodError} `corrupt` if the manifest is missing or damaged */
  async readManifest(): Promise<RunEntry[]> {
    const file = await this.openFile(MANIFEST);
    if (file === undefined) throw this.faults.corrupt(`${MANIFEST} is missing`);
    try {
      return decodeManifest(await this.faults.reading(MANIFEST, file.read(0, await file.size())), this.faults);
    } finally {
      await file.close();
    }
  }

  /** Opens a file for reading. Returns undefined if the file is missing. */
  openFile(name: string, options: OpenOptions = { readOnly: true }): Promise<DiskFile | undefined> {
    return this.disk.open(this.pathOf(name), options).catch((error: unknown) => {
      if (!isMissing(error)) throw this.faults.explainRead(error, name);
      return undefined;
    });
  }

  /** Waits until the files of unused tables are removed. */
  async settle(): Promise<void> {
    await this.removed;
  }

  /** Closes all files. No write or commit may be in progress. */
  async close(): Promise<void> {
    const tables = [...this.tables];
    this.tables.clear();
    await Promise.allSettled([this.removed, ...tables.map(({ file }) => file.close())]);
  }

  private async openTable(entry: TableEntry): Promise<Table> {
    const file = await this.openFile(tableName(entry.number), POOLED);
    if (file === undefined) throw this.faults.corrupt(`${tableName(entry.number)} is missing`);
    try {
      if (entry.summaryBytes > USUAL_SUMMARY_BYTES_MAX && entry.dataBytes + entry.summaryBytes > (await file.size()))
        throw this.faults.corrupt(`${tableName(entry.number)} is shorter than ${MANIFEST} says`);
      const table = new Table(
        entry,
        await this.faults.reading(tableName(entry.number), file.read(entry.dataBytes, entry.summaryBytes)),
        file,
        this,
      );
      this.tables.add(table);
      return table;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  private async writeManifest(runs: readonly Run[]): Promise<void> {
    const bytes = encodeManifest(runs);
    const file = await this.disk.open(this.pathOf(NEXT_MANIFEST), { create: true });
    try {
      // A crash may have left a longer file.
      await Promise.all([file.write(0, bytes), file.truncate(bytes.length)]);
      // The sync of the folder makes the names of new tables durable.
      await Promise.all([file.sync(), this.disk.syncDirectory(this.folder)]);
    } finally {
      await file.close();
    }
    await this.disk.rename(this.pathOf(NEXT_MANIFEST), this.pathOf(MANIFEST));
    await this.disk.syncDirectory(this.folder);
  }

  /** Shows runs to readers. Visits only the tables of the runs that come or go. */
  private install(runs: readonly Run[]): void {
    const replaced = this.current;
    this.current = this.versionOf(runs);
    if (!this.release(replaced)) this.older.add(replaced);
    this.residency.trim();
  }

  private versionOf(runs: readonly Run[]): Version {
    for (const run of runs) {
      if (run.holders++ > 0) continue;
      for (const table of run.tables) if (table.holders++ === 0) this.heldBytes += table.entry.dataBytes;
    }
    return { runs, holders: 1 };
  }

  /** Removes files one at a time. Node has four threads for files, and the write-ahead log must find one of them free. */
  private remove(table: Table): void {
    if (!this.tables.delete(table)) return;
    this.residency.drop(table);
    this.cache.forget(table.entry.number, table.blockCount);
    this.leavingBytes += table.entry.dataBytes;
    this.removed = this.removed
      .then(() => table.file.close())
      .then(() => this.disk.remove(this.pathOf(table.name)))
      // If the removal fails, the next start removes the file.
      .catch(() => undefined)
      .then(() => void (this.leavingBytes -= table.entry.dataBytes));
  }

  private pathOf(name: string): string {
    return `${this.folder}/${name}`;
  }
}

export function tablesOf(runs: readonly Run[]): Table[] {
  return runs.flatMap(({ tables }) => tables);
}
