import {
  compareBytes,
  type Disk,
  type DiskFile,
  diskFolderParts,
  diskNameParts,
  type OpenOptions,
} from '@synod/runtime';
import type { Draws } from './draw';
import type { Owner } from './event-heap';
import { asError } from './failure';
import type { CrashKind, Incarnation } from './incarnation';
import { SimFile, type LossPattern } from './sim-file';
import { Folder, FolderTree } from './sim-folders';
import type { VirtualTime } from './virtual-time';

/** Kind of disk operation. The simulator gives each kind its own latency. */
export type DiskWork = 'read' | 'write' | 'sync';

/** Pending disk operation. If its process dies, the operation may or may not take effect. */
interface Call {
  readonly work: DiskWork;
  readonly effect: () => void;
}

/** Callback that drops some of a file's unsynced changes after a failed sync. */
type Forget = (pattern: LossPattern, fate: Draws) => void;

const LOSS_PATTERNS: readonly LossPattern[] = ['keep', 'drop', 'torn-tail', 'each-by-chance'];

/**
 * Simulated disk of one machine, which survives the processes on it. Each call completes after a random time, so
 * concurrent calls finish in any order.
 *
 * After a kill, the page cache remains. After a power cut, any subset of the unsynced 512-byte sectors remains, and
 * some of them are garbled. Data covered by a completed sync always survives.
 */
export class SimDisk {
  private tree = new FolderTree();
  private readonly inFlight = new Set<Call>();
  private readonly owner: Owner;
  private readonly times: Draws;
  private readonly fate: Draws;
  private readonly failures = new Map<
    DiskWork,
    { readonly code: string; readonly failed: (isForgotten: boolean, removed?: string) => void }
  >();
  /** Mean extra sync latency during a slow-disk fault; otherwise 0. */
  private slowUs = 0;
  /** Bounds of a further, evenly distributed sync latency. */
  private delay: readonly [number, number] | undefined;
  /** Operations that became due while the disk was stopped; undefined while the disk works. */
  private stalled: Map<Call, () => void> | undefined;

  constructor(
    private readonly time: VirtualTime,
    id: number,
    private readonly name: string,
  ) {
    this.owner = { id, node: name, state: 'running' };
    this.times = time.draws('disk', name);
    this.fate = time.draws('disk-fate', name);
  }

  /** Adds a random delay with mean `meanUs` to every sync. Pass 0 to disable it. */
  slow(meanUs: number): void {
    this.slowUs = meanUs;
  }

  /** Makes every sync take between `minUs` and `maxUs` longer. With 0 for both, the disk is quick again. */
  delaySyncs(minUs: number, maxUs: number): void {
    this.delay = maxUs === 0 ? undefined : [minUs, maxUs];
  }

  get stopped(): boolean {
    return this.stalled !== undefined;
  }

  /** Makes all file operations hang until `resume` or the next crash. A crash discards the operations that hang. */
  stop(): void {
    this.stalled ??= new Map();
  }

  /** Completes the operations that hang, and lets the disk work again. */
  resume(): void {
    for (const complete of this.stalled?.values() ?? []) this.time.schedule(0, this.owner, complete);
    this.stalled = undefined;
  }

  /**
   * Makes the next disk operation of the given kind fail.
   * @param code OS error code, such as `ENOSPC` or `EIO`
   * @param failed called on the failure; `isForgotten` is true if a failed sync may have dropped data that no later sync will write, and
   * `removed` names the file if the operation was a removal
   */
  failNext(
    work: DiskWork,
    code: string,
    failed: (isForgotten: boolean, removed?: string) => void = () => undefined,
  ): void {
    this.failures.set(work, { code, failed });
  }

  /** Cancels failures that have not happened yet. */
  mend(): void {
    this.failures.clear();
  }

  /** Returns the disk interface of one process. The interface stops working when the process dies. */
  port(inc: Incarnation): Disk {
    return new DiskPort(this, inc);
  }

  crash(kind: CrashKind): void {
    for (const call of this.stalled?.keys() ?? []) this.inFlight.delete(call);
    this.stalled = undefined;
    // The kernel finishes the calls that it has started, even though the process is gone.
    for (const call of this.inFlight) if (this.fate.chance(1, 2)) attempt(call.effect);
    this.inFlight.clear();
    if (kind === 'process') return;
    this.tree.crash(this.fate.pick(LOSS_PATTERNS), this.fate, () => this.fate.pick(LOSS_PATTERNS));
  }

  /** Replaces the disk by an empty one. */
  replace(): void {
    this.tree = new FolderTree();
    this.inFlight.clear();
    this.mend();
  }

  /**
   * Runs a disk operation after a random delay. The promise never settles if the process dies first.
   * @param forget callback that discards the unsynced writes after a failed file sync
   * @param removed name of the file that the operation removes
   */
  call<T>(inc: Incarnation, work: DiskWork, effect: () => T, forget?: Forget, removed?: string): Promise<T> {
    if (inc.state === 'dead') return new Promise(() => undefined);
    return new Promise((resolve, reject) => {
      const call: Call = { work, effect: () => void effect() };
      this.inFlight.add(call);
      const complete = (): void => {
        if (this.stalled !== undefined) {
          this.stalled.set(call, complete);
          return;
        }
        if (!this.inFlight.delete(call)) return;
        const failure = this.failures.get(work);
        this.failures.delete(work);
        try {
          if (failure !== undefined) {
            const isForgotten = forget !== undefined && this.fate.chance(3, 4);
            if (isForgotten) forget(this.fate.pick(LOSS_PATTERNS), this.fate);
            failure.failed(isForgotten, removed);
            throw errno(failure.code, `${work} on ${this.name}`);
          }
          const result = effect();
          inc.deliver(() => resolve(result));
        } catch (error) {
          inc.deliver(() => reject(asError(error)));
        }
      };
      this.time.schedule(this.drawTimeUs(work), this.owner, complete);
    });
  }

  get folders(): FolderTree {
    return this.tree;
  }

  /** Returns a random duration for a disk call. */
  drawTimeUs(work: DiskWork): number {
    const { readMeanUs, writeMeanUs, syncMinUs, syncMeanUs } = this.time.shape.disk;
    if (work === 'read') return 1 + this.times.exponential(readMeanUs);
    if (work === 'write') return 1 + this.times.exponential(writeMeanUs);
    const slowUs = this.slowUs === 0 ? 0 : this.times.exponential(this.slowUs);
    const delayUs = this.delay === undefined ? 0 : this.times.between(...this.delay);
    return 1 + syncMinUs + this.times.exponential(syncMeanUs) + slowUs + delayUs;
  }
}

/** Interface to the simulated disk for one process. */
class DiskPort implements Disk {
  constructor(
    private readonly disk: SimDisk,
    private readonly inc: Incarnation,
  ) {}

  async open(name: string, options: OpenOptions = {}): Promise<DiskFile> {
    const { parts, leaf } = splitName(name);
    const { create = false, durable = false } = options;
    return this.disk.call(this.inc, create || durable ? 'write' : 'read', () => {
      const folder = this.folderOf(parts, name);
      const entry = folder.seen.get(leaf);
      if (entry instanceof Folder) throw errno('EISDIR', name);
      if (entry !== undefined) return new OpenFile(this.disk, this.inc, entry, durable);
      if (!create) throw errno('ENOENT', name);
      const file = new SimFile();
      this.disk.folders.change([{ folder, name: leaf, entry: file }]);
      return new OpenFile(this.disk, this.inc, file, durable);
    });
  }

  async list(folder: string): Promise<string[]> {
    const parts = diskFolderParts(folder);
    return this.disk.call(this.inc, 'read', () => {
      const names = [...(this.disk.folders.folder(parts)?.seen.keys() ?? [])];
      return names.sort((a, b) => compareBytes(Buffer.from(a), Buffer.from(b)));
    });
  }

  async makeFolder(folder: string): Promise<void> {
    const parts = diskFolderParts(folder);
    return this.disk.call(this.inc, 'write', () => {
      let parent = this.disk.folders.root;
      for (const name of parts) {
        let entry = parent.seen.get(name);
        if (entry === undefined) {
          entry = new Folder();
          this.disk.folders.change([{ folder: parent, name, entry }]);
        }
        if (!(entry instanceof Folder)) throw errno('EEXIST', folder);
        parent = entry;
      }
    });
  }

  async remove(name: string): Promise<void> {
    const { parts, leaf } = splitName(name);
    const remove = (): void => {
      const folder = this.folderOf(parts, name);
      const entry = folder.seen.get(leaf);
      if (entry === undefined) throw errno('ENOENT', name);
      if (entry instanceof Folder) throw errno('EISDIR', name);
      this.disk.folders.change([{ folder, name: leaf, entry: undefined }]);
    };
    return this.disk.call(this.inc, 'write', remove, undefined, name);
  }

  async rename(from: string, to: string): Promise<void> {
    const [source, target] = [splitName(from), splitName(to)];
    return this.disk.call(this.inc, 'write', () => {
      const [before, after] = [this.folderOf(source.parts, from), this.folderOf(target.parts, to)];
      const entry = before.seen.get(source.leaf);
      if (entry === undefined) throw errno('ENOENT', from);
      if (entry instanceof Folder || after.seen.get(target.leaf) instanceof Folder) throw errno('EISDIR', from);
      if (before === after && source.leaf === target.leaf) return;
      this.disk.folders.change([
        { folder: before, name: source.leaf, entry: undefined },
        { folder: after, name: target.leaf, entry },
      ]);
    });
  }

  async syncDirectory(folder: string): Promise<void> {
    const parts = diskFolderParts(folder);
    const mark = this.disk.folders.mark();
    return this.disk.call(this.inc, 'sync', () => {
      const synced = this.disk.folders.folder(parts);
      if (synced === undefined) throw errno('ENOENT', folder);
      this.disk.folders.synced(synced, mark);
    });
  }

  private folderOf(parts: readonly string[], name: string): Folder {
    const folder = this.disk.folders.folder(parts);
    if (folder === undefined) throw errno('ENOENT', name);
    return folder;
  }
}

/** File opened by one process. */
class OpenFile implements DiskFile {
  private open = true;

  constructor(
    private readonly disk: SimDisk,
    private readonly inc: Incarnation,
    private readonly file: SimFile,
    private readonly durable: boolean,
  ) {}

  size(): Promise<number> {
    return this.call('read', () => this.file.size);
  }

  read(offset: number, length: number): Promise<Buffer> {
    return this.call('read', () => this.file.read(offset, length));
  }

  readInto(offset: number, target: Uint8Array): number {
    if (!this.open) throw errno('EBADF', 'the file is closed');
    return this.file.read(offset, target.length).copy(target);
  }

  async write(offset: number, bytes: Uint8Array): Promise<void> {
    const copy = Buffer.from(bytes);
    await this.call('write', () => {
      if (copy.length > 0) this.file.write(offset, copy);
    });
    if (this.durable) await this.sync();
  }

  truncate(size: number): Promise<void> {
    return this.call('write', () => this.file.truncate(size));
  }

  sync(): Promise<void> {
    const mark = this.file.mark();
    const forget: Forget = (pattern, fate) => this.file.forget(mark, pattern, fate);
    return this.call('sync', () => this.file.synced(mark), forget);
  }

  close(): Promise<void> {
    return this.call('read', () => {
      this.open = false;
    });
  }

  private call<T>(work: DiskWork, effect: () => T, forget?: Forget): Promise<T> {
    if (!this.open) return Promise.reject(errno('EBADF', 'the file is closed'));
    return this.disk.call(this.inc, work, effect, forget);
  }
}

function splitName(name: string): { readonly parts: string[]; readonly leaf: string } {
  const parts = diskNameParts(name);
  return { leaf: parts[parts.length - 1] as string, parts: parts.slice(0, -1) };
}

function errno(code: string, what: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`${code}: ${what}`), { code });
}

/** Completes a disk operation that was in flight when its process died. Ignores errors. */
function attempt(effect: () => void): void {
  try {
    effect();
  } catch {
    // No process receives the error.
  }
}
