import type { Disk, DiskFile } from '@synod/runtime';
import { BlockCache } from './block-cache';
import { type Faults, isMissing } from './faults';
import { decodeManifest, encodeManifest, MANIFEST, type RunEntry } from './manifest';
import { Run } from './run';
import type { TableSizes } from './sizes';
import { Table, type TableEntry, tableName } from './table';
import type { TableImage } from './table-format';

const NEXT_MANIFEST = `${MANIFEST}.next`;
const TABLE_NAME = /^\d+\.table$/;

/** Way to open a store: create it if it is missing, require it, or require it and never change a file. */
export type OpenMode = 'create' | 'existing' | 'read-only';

/** Runs of a store at one moment. Its tables stay on disk while the version has a holder. */
export interface Version {
  /** Runs, newest first. */
  readonly runs: readonly Run[];
  holders: number;
}

/**
 * Files of a store: the manifest and the tables.
 * Invariant `manifest-names-durable-tables`: a table is synced before a manifest names it, and removed only after a manifest without it is
 * durable. A crash therefore leaves a whole version, and some stray files that the next start removes.
 */
export class TableFolder {
  private current: Version = { runs: [], holders: 1 };
  /** All open tables, each with the number of versions that contain it. */
  private readonly uses = new Map<Table, number>();
  private readonly removals = new Set<Promise<void>>();
  private committed: Promise<void> = Promise.resolve();
  private lastNumber = 0;
  private readonly cache: BlockCache;

  constructor(
    private readonly disk: Disk,
    private readonly folder: string,
    readonly faults: Faults,
    private readonly sizes: Pick<TableSizes, 'residentBytes' | 'cacheBytes'>,
  ) {
    this.cache = new BlockCache(sizes.cacheBytes);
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
    if (mode === 'read-only') return;
    // The previous process may have died before its last manifest was durable.
    await Promise.all([this.disk.syncDirectory(''), this.disk.syncDirectory(this.folder)]);
    const used = new Set(Array.from(this.uses.keys(), ({ name }) => name));
    for (const name of tableNames) if (!used.has(name)) await this.disk.remove(this.pathOf(name));
  }

  hold(): Version {
    this.current.holders++;
    return this.current;
  }

  release(version: Version): void {
    if (--version.holders > 0) return;
    for (const table of tablesOf(version.runs)) {
      const uses = this.uses.get(table);
      if (uses === 1) this.remove(table);
      else if (uses !== undefined) this.uses.set(table, uses - 1);
    }
  }

  /** Reports whether a table is open. */
  has(table: Table): boolean {
    return this.uses.has(table);
  }

  /** Writes and syncs a new table. The table joins the store with a `commit`. */
  async write({ data, summary, seal }: TableImage): Promise<Table> {
    const entry = { ...seal, number: ++this.lastNumber };
    const file = await this.disk.open(this.pathOf(tableName(entry.number)), { create: true });
    const table = new Table(entry, summary, file, this.faults, this.cache);
    table.resident = data;
    this.uses.set(table, 0);
    await file.write(0, data);
    await file.write(data.length, summary);
    await file.sync();
    return table;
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
      return decodeManifest(await file.read(0, await file.size()), this.faults);
    } finally {
      await file.close();
    }
  }

  /** Opens a file for reading. Returns undefined if the file is missing. */
  openFile(name: string): Promise<DiskFile | undefined> {
    return this.disk.open(this.pathOf(name), { readOnly: true }).catch((error: unknown) => {
      if (!isMissing(error)) throw error;
      return undefined;
    });
  }

  /** Waits until the files of unused tables are removed. */
  async settle(): Promise<void> {
    await Promise.all(this.removals);
  }

  /** Closes all files. No write or commit may be in progress. */
  async close(): Promise<void> {
    const tables = [...this.uses.keys()];
    this.uses.clear();
    await Promise.allSettled([...this.removals, ...tables.map(({ file }) => file.close())]);
  }

  private async openTable(entry: TableEntry): Promise<Table> {
    const file = await this.openFile(tableName(entry.number));
    if (file === undefined) throw this.faults.corrupt(`${tableName(entry.number)} is missing`);
    try {
      const table = new Table(
        entry,
        await file.read(entry.dataBytes, entry.summaryBytes),
        file,
        this.faults,
        this.cache,
      );
      this.uses.set(table, 0);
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

  private install(runs: readonly Run[]): void {
    for (const table of tablesOf(runs)) this.uses.set(table, (this.uses.get(table) ?? 0) + 1);
    const replaced = this.current;
    this.current = { runs, holders: 1 };
    this.evict(replaced.runs);
    this.release(replaced);
  }

  /** Drops all tables from memory except the newest of the present version. */
  private evict(replaced: readonly Run[]): void {
    const present = tablesOf(this.runs);
    let bytes = 0;
    const kept = new Set(
      present.filter(({ resident }) => resident && (bytes += resident.length) <= this.sizes.residentBytes),
    );
    for (const table of [...tablesOf(replaced), ...present]) if (!kept.has(table)) table.resident = undefined;
  }

  private remove(table: Table): void {
    this.uses.delete(table);
    const removal = table.file
      .close()
      .then(() => this.disk.remove(this.pathOf(table.name)))
      // If the removal fails, the next start removes the file.
      .catch(() => undefined)
      .then(() => void this.removals.delete(removal));
    this.removals.add(removal);
  }

  private pathOf(name: string): string {
    return `${this.folder}/${name}`;
  }
}

export function tablesOf(runs: readonly Run[]): Table[] {
  return runs.flatMap(({ tables }) => tables);
}
