import type { Disk, DiskFile, OpenOptions } from '@synod/runtime';

/**
 * Reports whether a piece of unsynced data survives a simulated power cut.
 * @param piece index of the piece
 */
export type Survival = (piece: number) => boolean;

interface Contents {
  live: Buffer;
  durable: Buffer;
  /** Written ranges that the next sync makes durable. A failed sync clears the list, as in a real kernel. */
  dirty: { readonly start: number; readonly end: number }[];
}

/** Granularity of simulated torn writes, in bytes. */
const PIECE_BYTES = 16;

/**
 * In-memory disk for tests. A test can fail individual calls, or cut the power after any byte. A power cut may tear unsynced writes and
 * lose unsynced directory entries. Folders are implicit in file paths.
 */
export class FaultyDisk implements Disk {
  private live = new Map<string, Contents>();
  private durable = new Map<string, Contents>();
  private cut = false;
  bytesWritten = 0;
  writes = 0;
  syncs = 0;
  /** Number of bytes to write before the simulated power failure. Later bytes and later calls are ignored. */
  powerFailsAtByte = Infinity;
  calls = 0;
  /** Number of disk calls until the simulated power cut. The power cut may lose parts of unsynced writes. */
  powerFailsAtCall = Infinity;
  /** Injected fault: the disk operation to fail and the error code to report. Undefined while the disk is healthy. */
  failing: { readonly call: 'write' | 'sync' | 'syncDirectory'; readonly code: string } | undefined;

  /**
   * Returns a disk with the contents that remain after a power cut.
   * @param survives decides which unsynced data is kept
   */
  afterPowerCut(survives: Survival): FaultyDisk {
    const next = new FaultyDisk();
    let piece = 0;
    for (const name of new Set([...this.live.keys(), ...this.durable.keys()])) {
      // If the folder was not synced, a creation, deletion or rename may be lost. In that case, the name still refers to the earlier file.
      const [now, before] = [this.live.get(name), this.durable.get(name)];
      const contents = now === before || survives(piece++) ? now : before;
      if (contents === undefined) continue;
      const isCut = contents.live.length < contents.durable.length && survives(piece++);
      const left = Buffer.alloc(isCut ? contents.live.length : Math.max(contents.live.length, contents.durable.length));
      left.set(contents.durable.subarray(0, left.length));
      let size = contents.durable.length;
      for (let at = 0; at < left.length; at += PIECE_BYTES) {
        const now = contents.live.subarray(at, at + PIECE_BYTES);
        // After a failed sync, the kernel treats the data as written, although it is only in the page cache. A later sync does not write
        // it.
        if (!contents.dirty.some(({ start, end }) => start < at + PIECE_BYTES && end > at)) continue;
        if (now.equals(contents.durable.subarray(at, at + PIECE_BYTES)) || !survives(piece++)) continue;
        left.set(now, at);
        size = Math.max(size, at + now.length);
      }
      const kept = left.subarray(0, size);
      next.put(name, kept);
    }
    return next;
  }

  names(): string[] {
    return [...this.live.keys()].sort();
  }

  contents(name: string): Buffer {
    return Buffer.from(this.find(name).live);
  }

  /** Sets the contents of a file. They are durable immediately, without a sync. */
  put(name: string, bytes: Uint8Array): void {
    const contents: Contents = { live: Buffer.from(bytes), durable: Buffer.from(bytes), dirty: [] };
    this.live.set(name, contents);
    this.durable.set(name, contents);
  }

  delete(name: string): void {
    this.live.delete(name);
    this.durable.delete(name);
  }

  /** Returns another disk with the same contents. */
  copy(): FaultyDisk {
    const next = new FaultyDisk();
    for (const name of this.live.keys()) next.put(name, this.contents(name));
    return next;
  }

  async open(name: string, options: OpenOptions = {}): Promise<DiskFile> {
    await this.power();
    if (options.create === true && !this.live.has(name)) {
      this.live.set(name, { live: Buffer.alloc(0), durable: Buffer.alloc(0), dirty: [] });
    }
    return this.file(this.find(name), options.durable === true);
  }

  async list(folder: string): Promise<string[]> {
    await this.power();
    return this.names().flatMap((name) => (name.startsWith(`${folder}/`) ? [name.slice(folder.length + 1)] : []));
  }

  makeFolder(): Promise<void> {
    return this.power();
  }

  async remove(name: string): Promise<void> {
    await this.power();
    this.live.delete(name);
  }

  async rename(from: string, to: string): Promise<void> {
    await this.power();
    this.live.set(to, this.find(from));
    this.live.delete(from);
  }

  async syncDirectory(folder: string): Promise<void> {
    await this.power();
    this.failIfAsked('syncDirectory');
    const inside = (name: string): boolean => name.startsWith(`${folder}/`);
    for (const name of this.durable.keys()) if (inside(name)) this.durable.delete(name);
    for (const [name, contents] of this.live) if (inside(name)) this.durable.set(name, contents);
  }

  private file(contents: Contents, durable: boolean): DiskFile {
    const sync = async (): Promise<void> => {
      await this.power();
      const { live, dirty } = contents;
      contents.dirty = []; // A failed sync marks the data as clean too, like a kernel that reports the error only once.
      this.failIfAsked('sync');
      this.syncs += 1;
      const durable = Buffer.alloc(live.length);
      contents.durable.copy(durable);
      for (const { start, end } of dirty) live.copy(durable, start, start, end);
      contents.durable = durable;
    };
    return {
      size: async () => {
        await this.power();
        return contents.live.length;
      },
      read: async (offset, length) => {
        await this.power();
        return Buffer.from(contents.live.subarray(offset, offset + length));
      },
      readInto: (offset, target) => contents.live.subarray(offset).copy(target),
      write: async (offset, bytes) => {
        await this.power();
        this.failIfAsked('write');
        this.writes += 1;
        const room = Math.min(bytes.length, this.powerFailsAtByte - this.bytesWritten);
        const grown = Buffer.alloc(Math.max(contents.live.length, offset + room));
        grown.set(contents.live);
        grown.set(bytes.subarray(0, room), offset);
        contents.live = grown;
        contents.dirty.push({ start: offset, end: offset + room });
        this.bytesWritten += room;
        if (room < bytes.length) this.cut = true;
        await this.power();
        if (durable) await sync();
      },
      truncate: async (size) => {
        await this.power();
        const cut = Buffer.alloc(size);
        cut.set(contents.live.subarray(0, size));
        contents.live = cut;
      },
      sync,
      close: () => this.power(),
    };
  }

  private find(name: string): Contents {
    const contents = this.live.get(name);
    if (contents === undefined) throw Object.assign(new Error(`no such file: ${name}`), { code: 'ENOENT' });
    return contents;
  }

  /** Rejects if the power has failed. */
  private async power(): Promise<void> {
    await Promise.resolve();
    this.calls += 1;
    if (this.calls > this.powerFailsAtCall) this.cut = true;
    if (this.cut) throw new Error('the power is out');
  }

  private failIfAsked(call: 'write' | 'sync' | 'syncDirectory'): void {
    if (this.failing?.call !== call) return;
    throw Object.assign(new Error(`${this.failing.code}: ${call} failed`), { code: this.failing.code });
  }
}
