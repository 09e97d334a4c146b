import { invariant } from '@synod/invariant';
import {
  type Clock,
  type BlockCodec,
  type Compression,
  type Disk,
  type Entry,
  type ForwardRange,
  type KeyRange,
  type ReadPurpose,
  type Scheduler,
  type Store,
  type StoreSnapshot,
  type StoreTransaction,
  SynodError,
  type Timers,
} from '@synod/runtime';
import { MemtableTransaction } from './memtable-transaction';
import { Faults } from './faults';
import { Gaps } from './gaps';
import { Compactor, isDamage } from './merges/compactor';
import { garbageOf } from './merges/garbage-policy';
import { Pacer } from './pacer';
import { RangeRead, type ReadContext } from './range-read';
import { ALL_KEYS, type Bounds, boundsOf, copyKey, copyOf, isRemoval, NONE, noValue, recordEnd } from './record';
import { Run } from './run';
import { RunWriter, type WriterContext } from './run-writer';
import { scrubFiles } from './scrub';
import { DEFAULT_SIZES, type TableSizes } from './sizes';
import { SkipList } from './skip-list';
import { type OpenMode, TableFolder } from './table-folder';
import { type SnapshotContext, TableSnapshot } from './table-snapshot';
import { lookUp, View } from './view';

/** Ratio of a compaction's step to the step of range reads. A reader does much more work for each record. */
const READ_STEPS = 4;
/** Number of range reads after which the store checks whether they have made a compaction worth its cost. */
const RANGES_PER_CHECK = 1_024;
/** Size of a block for each key of the smallest gap. A jump enters a block in every run, so it must save many keys. */
const BLOCK_BYTES_PER_GAP_KEY = 256;

export interface TableStoreOptions {
  readonly disk: Disk;
  readonly timers: Timers;
  /** Scheduler of the node, from which long range reads take their slices. Without it, each read gets a slice in every turn. */
  readonly scheduler?: Pick<Scheduler, 'pause' | 'awaitDisk'> | undefined;
  /** Clock with which the store notices a slow disk. Without it, `prefetch` does nothing. */
  readonly clock?: Pick<Clock, 'monotonicUs'>;
  /** Without it, a store that has compressed tables cannot be opened. */
  readonly compression?: Compression;
  /** Whether merges may compress tables, which needs `compression`. Default: false. */
  readonly mayCompress?: boolean;
  /** Returns the codec for the next compressed table. Default: `zstd`. */
  readonly codec?: () => BlockCodec;
  /** Folder on the disk. The caller must make sure that no other process writes to it. */
  readonly folder: string;
  /** Name of the folder in error messages. Default: `folder`. */
  readonly location?: string;
  /** Default: `create`. A `read-only` store keeps all transactions in memory. */
  readonly mode?: OpenMode;
  /**
   * Returns the free space on the disk. The less there is, the sooner the store frees the space of removed keys. If almost none is
   * left, flushes wait.
   */
  readonly freeBytes?: () => Promise<number>;
  /** Free space that the owner needs in order to accept writes. Neither garbage nor snapshots take it. Default: 0. */
  readonly reserveBytes?: number;
  /** Called whenever a read, a compaction or a scrub finds damaged data. */
  readonly onCorruption?: (corruption: SynodError) => void;
  readonly sizes?: TableSizes;
}

/** Use of memory and disk by a store. */
export interface StoreUsage {
  /** Memory for tables and blocks, and its limit. */
  readonly cacheBytes: number;
  readonly cacheBytesMax: number;
  /** Total size of the tables that were loaded into memory. */
  readonly loadedBytes: number;
  /** Total time for which reads have blocked the event loop. */
  readonly blockedUs: number;
  /** Size of the records in the present tables, before and after compression. */
  readonly recordBytes: number;
  readonly storedBytes: number;
}

/**
 * Store of a node: a log-structured merge tree of checksummed tables. A read returns the right answer, or throws `corrupt`.
 * Source: O'Neil et al., "The Log-Structured Merge-Tree", 1996; Chang et al., "Bigtable", OSDI 2006, §5.3 and §5.4.
 *
 * Differs from LevelDB in two ways. The store has no journal, because the node's write-ahead log is one: a flush writes a table. And a run
 * has one record for each key, because a snapshot holds on to files instead of old records.
 *
 * Invariant `store-is-a-prefix`: memtables hold whole transactions, and join the store atomically, oldest first.
 */
export class TableStore implements Store {
  /** Memtables, newest first. Transactions write to the first one. The others wait for the disk. The list is replaced, never changed. */
  private memtables: readonly SkipList[] = [new SkipList()];
  /** Promise that resolves once all sealed memtables are written. After a failed write, this promise and all later ones reject. */
  private written: Promise<void> = Promise.resolve();
  private readonly context: WriterContext;
  private readonly compactor: Compactor;
  /** Pacer of all range reads together, because a caller may chain many short reads. */
  private readonly readPacer: Pacer;
  private readonly awaitDisk: ReadContext['awaitDisk'];
  private readonly isReadOnly: boolean;
  private failure: SynodError | undefined;
  /** Context of range reads, for each `timeOf` with which they omit deletions. */
  private readonly readContexts: (ReadContext & { readonly timeOf: unknown })[] = [];
  /** Moment of the last view that may show the writes of an aborted transaction. */
  private abortedMoment = 0;
  private dropped: Promise<unknown> = Promise.resolve();
  private latestView = new View([], []);
  /** Whether any read has found a gap. Until then, a put has none to split. */
  private hasGaps = false;
  private commitCount = 0;
  private rangeCount = 0;
  private inTransaction = false;
  private isClosed = false;
  private readonly found = noValue();
  private readonly snapshotContext: SnapshotContext = {
    found: this.found,
    checkUsable: () => this.checkUsable(),
    read: (range, held, purpose) => this.read(range, held, purpose),
    prefetch: (view, keys) => {
      const { prefetcher } = this.folder;
      return prefetcher.isNeeded ? prefetcher.fetch(view.blocksOf(keys())) : undefined;
    },
    release: (version) => {
      if (this.folder.release(version) && !this.isReadOnly) this.compactor.released();
    },
  };

  private constructor(
    private readonly folder: TableFolder,
    { timers, scheduler, mode, freeBytes, mayCompress, reserveBytes = 0, sizes = DEFAULT_SIZES }: TableStoreOptions,
  ) {
    const pause = (): Promise<void> => nextTurn(timers);
    this.context = { folder, sizes, pause, roomFor: (bytes) => this.compactor.waitForSpace(bytes) };
    this.compactor = new Compactor({
      ...this.context,
      timers,
      reserveBytes,
      freeBytes: freeBytes ?? (() => Promise.resolve(Infinity)),
      mayCompress: folder.compression !== undefined && (mayCompress ?? false),
      failed: (error) => void this.fail(error),
    });
    this.readPacer = new Pacer(sizes.stepBytes / READ_STEPS, scheduler?.pause ?? pause, folder.latency);
    this.awaitDisk = scheduler?.awaitDisk ?? ((read) => read);
    this.isReadOnly = mode === 'read-only';
  }

  /** @throws {SynodError} `corrupt` if the manifest or an index is damaged, or a file is missing; `unavailable` if the disk fails */
  static async open(options: TableStoreOptions): Promise<TableStore> {
    const faults = new Faults(options.location ?? options.folder, options.onCorruption ?? (() => undefined));
    const folder = new TableFolder(options.disk, options.folder, faults, {
      ...options,
      sizes: options.sizes ?? DEFAULT_SIZES,
      pause: () => nextTurn(options.timers),
    });
    try {
      await folder.open(options.mode ?? 'create');
    } catch (error) {
      await folder.close();
      throw faults.explain(error);
    }
    const store = new TableStore(folder, options);
    if (!store.isReadOnly) store.compactor.added(garbageOf(folder.runs));
    return store;
  }

  get pendingBytes(): number {
    return this.memtables.reduce((sum, memtable) => sum + memtable.memoryBytes, 0);
  }

  get usage(): StoreUsage {
    const { residency, cache, sizes, latency, runs } = this.folder;
    return {
      cacheBytes: residency.bytes + cache.bytes,
      cacheBytesMax: sizes.residentBytes + sizes.cacheBytes,
      loadedBytes: residency.loadedBytes,
      blockedUs: latency.blockedUs,
      recordBytes: runs.reduce((sum, run) => sum + run.bytes, 0),
      storedBytes: runs.reduce((sum, run) => sum + run.storedBytes, 0),
    };
  }

  private get active(): SkipList {
    return this.memtables[0] as SkipList;
  }

  /** Present contents. The object stays the same until they change. */
  private get view(): View {
    const { latestView: view, memtables } = this;
    const { runs } = this.folder;
    if (view.memtables === memtables && view.runs === runs && view.mark === this.active.mark) return view;
    return (this.latestView = new View(memtables, runs, view.moment + 1));
  }

  get(key: Uint8Array): Buffer | undefined {
    this.checkUsable();
    // Inside a transaction, `view` would be a new object after each write.
    const { memtables, found } = this;
    const exists = lookUp(memtables, (memtables[0] as SkipList).mark, this.folder.runs, key, found);
    return exists ? copyOf(found.bytes, found.start, found.end) : undefined;
  }

  prefetch(keys: () => readonly Uint8Array[]): Promise<void> | undefined {
    return this.snapshotContext.prefetch(this.view, keys);
  }

  range(range: KeyRange): Iterable<Entry> {
    return {
      [Symbol.iterator]: () => {
        const { view, commitCount } = this;
        const held = (): View => {
          this.checkUsable();
          invariant(this.commitCount === commitCount && this.folder.runs === view.runs, 'range-reads-one-version');
          return view;
        };
        return this.read(range, held)[Symbol.iterator]();
      },
    };
  }

  transaction<T>(work: (transaction: StoreTransaction) => T): T {
    this.checkIdle();
    const { active } = this;
    const { mark } = active;
    const { moment } = this.latestView;
    const set = (key: Uint8Array, value: Uint8Array | undefined): void => {
      active.set(key, value);
      if (this.hasGaps && value !== undefined) for (const { gaps } of this.readContexts) gaps.put(key);
    };
    const transaction: MemtableTransaction = new MemtableTransaction({ set }, this, (range) =>
      this.read(range, () => {
        transaction.checkOpen();
        return this.view;
      }),
    );
    this.inTransaction = true;
    let result: T;
    try {
      result = work(transaction);
    } catch (error) {
      if (active.mark !== mark) this.undo(mark, moment);
      throw error;
    } finally {
      transaction.end();
      this.inTransaction = false;
    }
    this.commitCount++;
    if (active.memoryBytes >= this.context.sizes.memtableBytes) void this.seal();
    return result;
  }

  /** Returns a view of the present data. Writes nothing and copies nothing. */
  snapshot(within?: ForwardRange, purpose: ReadPurpose = 'request'): StoreSnapshot {
    this.checkIdle();
    const bounds = within && boundsOf(within);
    const version = this.folder.hold(bounds);
    const view = bounds === undefined ? this.view : new View(this.memtables, version.runs, this.view.moment);
    return new TableSnapshot(this.snapshotContext, view, version, bounds, { purpose }, this.folder.unpacker);
  }

  /** Drops the tables inside a range, and writes those at its edges again. A few keys get tombstones instead. */
  dropRange(range: ForwardRange): Promise<void> {
    const bounds = boundsOf(range);
    const dropped = this.dropped.then(() => this.drop(bounds));
    this.dropped = dropped.catch(() => undefined);
    return dropped;
  }

  async approximateBytes(range: KeyRange): Promise<number> {
    return this.folder.runs.reduce((sum, run) => sum + run.bytesIn(range), 0);
  }

  /**
   * Verifies every byte on disk, while the store stays in use.
   * @param pause awaited after every few milliseconds of work; may reject to abort the scrub
   * @throws {SynodError} `corrupt`, with the location of the damage
   */
  scrub(pause: () => Promise<void>): Promise<void> {
    return scrubFiles({ ...this.context, pause });
  }

  /** Waits until no compaction or load is running or needed, and the files of replaced tables are gone. */
  async settle(): Promise<void> {
    await this.compactor.settle();
    await this.folder.settle();
    await this.folder.residency.loading;
  }

  async flush(): Promise<void> {
    this.checkUsable();
    await this.seal();
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    const stopped = this.compactor.stop();
    try {
      await this.seal();
    } finally {
      await stopped;
      await this.dropped;
      await this.folder.close();
    }
  }

  private read(range: KeyRange, held: () => View, purpose: ReadPurpose = 'request'): RangeRead {
    held();
    if (++this.rangeCount % RANGES_PER_CHECK === 0 && !this.isReadOnly) this.compactor.wake();
    const timeOf = range.omit?.timeOf;
    return new RangeRead(
      range,
      held,
      this.readContexts.find((each) => each.timeOf === timeOf) ?? this.addReadContext(timeOf),
      purpose,
    );
  }

  private addReadContext(timeOf: unknown): ReadContext {
    const gaps = new Gaps();
    const context: ReadContext = {
      gaps,
      pacer: this.readPacer,
      prefetcher: this.folder.prefetcher,
      awaitDisk: this.awaitDisk,
      gapKeysMin: Math.ceil(this.context.sizes.blockBytes / BLOCK_BYTES_PER_GAP_KEY),
      foundGap: (bounds, { memtables, mark, moment }, time) => {
        // Invariant `gaps-are-empty`: the memtables must still have all writes after the view.
        const age = this.memtables.indexOf(memtables[0] as SkipList);
        if (age < 0 || moment <= this.abortedMoment) return;
        this.hasGaps = true;
        gaps.add(bounds, { moment, time });
        for (const [index, memtable] of this.memtables.slice(0, age + 1).entries())
          for (const key of memtable.keysPut(bounds, index === age ? mark : 0)) gaps.put(key);
      },
      foundTombstones: (bounds, count) => {
        if (!this.isReadOnly) this.compactor.foundTombstones(bounds, count);
      },
    };
    this.readContexts.push({ ...context, timeOf });
    return context;
  }

  /** Undoes the writes of a transaction, and forgets what its reads have found. */
  private undo(mark: number, moment: number): void {
    this.active.undo(mark);
    for (const { gaps } of this.readContexts) gaps.forgetAfter(moment);
    this.abortedMoment = this.latestView.moment;
    this.latestView = new View([], [], this.abortedMoment);
  }

  private async drop(bounds: Bounds): Promise<void> {
    this.checkUsable();
    const keys = this.fewKeysIn(bounds);
    if (keys !== undefined) return this.transaction((transaction) => keys.forEach((key) => transaction.remove(key)));
    if (this.isReadOnly) throw new SynodError('failed-precondition', 'a read-only store cannot drop a range');
    // Invariant `store-is-a-prefix`: earlier transactions become durable first.
    await this.seal();
    await this.compactor.drop(bounds).catch((error: unknown) => {
      throw isDamage(error) ? error : this.fail(error);
    });
  }

  /** Returns the keys of a range; undefined if reading them takes more than a step. */
  private fewKeysIn(bounds: Bounds): Buffer[] | undefined {
    const pacer = new Pacer(this.context.sizes.stepBytes / READ_STEPS, this.context.pause);
    const keys: Buffer[] = [];
    for (const cursor = this.view.cursor(bounds); cursor.at !== NONE; cursor.next()) {
      const { bytes, at, hiddenBytes } = cursor;
      if (pacer.count(recordEnd(bytes, at) - at + hiddenBytes)) return undefined;
      if (!isRemoval(bytes, at)) keys.push(copyKey(bytes, at));
    }
    return keys;
  }

  /** Starts a new memtable. The promise resolves once all earlier memtables are written. */
  private seal(): Promise<void> {
    if (this.active.mark === 0 || this.isReadOnly) return this.written;
    const sealed = this.active;
    this.memtables = [
      new SkipList(Math.min(sealed.mark, this.context.sizes.memtableBytes), sealed.nodeCount),
      ...this.memtables,
    ];
    this.written = this.written.then(() => (this.memtables.includes(sealed) ? this.writeSealed() : undefined));
    // Every flush and every later call report a failure.
    this.written.catch(() => undefined);
    return this.written;
  }

  /** Writes all sealed memtables as one new run. */
  private async writeSealed(): Promise<void> {
    await this.compactor.waitForMerges();
    const sealed = this.memtables.slice(1);
    const writer = new RunWriter(
      this.context,
      this.folder.runs,
      'plain',
      sealed.reduce((sum, { mark }) => sum + mark, 0),
    );
    let run: Run;
    try {
      const cursor = new View(sealed, []).cursor(ALL_KEYS);
      while (cursor.at !== NONE) await writer.copy(cursor);
      run = new Run(await writer.finish());
      await this.folder.commit((runs) => [run, ...runs]);
    } catch (error) {
      await writer.settle();
      throw this.fail(error);
    }
    this.memtables = this.memtables.slice(0, -sealed.length);
    this.compactor.added(run.shadowedBytes, run.bytes);
  }

  /** Stops the store for good, because the state of the disk is unknown after a failed write. */
  private fail(cause: unknown): SynodError {
    const message = `the store cannot be written: ${this.folder.faults.explain(cause).message}`;
    return (this.failure ??= new SynodError('outcome-unknown', message, { cause }));
  }

  private checkUsable(): void {
    if (this.isClosed) throw new SynodError('unavailable', 'the store is closed');
    if (this.failure !== undefined) throw this.failure;
  }

  private checkIdle(): void {
    this.checkUsable();
    if (this.inTransaction) throw new SynodError('failed-precondition', 'a transaction of the store is in progress');
  }
}

function nextTurn(timers: Timers): Promise<void> {
  return new Promise((resolve) => timers.after(0, resolve));
}
