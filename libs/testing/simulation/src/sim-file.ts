import type { Draws } from './draw';

/** Number of bytes that a disk writes atomically. */
export const SECTOR_BYTES = 512;

/** Unsynced change of a file. Processes see it; a power cut may lose it. */
type Change =
  | { readonly seq: number; readonly kind: 'write'; readonly offset: number; readonly bytes: Buffer }
  | { readonly seq: number; readonly kind: 'truncate'; readonly size: number };

/** One copy of a simulated file's contents, either in the page cache or on the disk. */
class Content {
  private bytes = Buffer.alloc(0);
  size = 0;

  write(offset: number, data: Uint8Array): void {
    if (data.length === 0) return;
    this.resize(Math.max(this.size, offset + data.length));
    this.bytes.set(data, offset);
  }

  /** Truncates the content, or extends it with zeros. */
  resize(size: number): void {
    if (size > this.bytes.length) {
      const grown = Buffer.alloc(Math.max(size, 2 * this.bytes.length));
      this.bytes.copy(grown, 0, 0, this.size);
      this.bytes = grown;
    }
    if (size < this.size) this.bytes.fill(0, size, this.size);
    this.size = size;
  }

  read(offset: number, length: number): Buffer {
    return Buffer.from(this.bytes.subarray(Math.min(offset, this.size), Math.min(offset + length, this.size)));
  }

  become(other: Content): void {
    this.bytes = Buffer.from(other.bytes.subarray(0, other.size));
    this.size = other.size;
  }
}

/**
 * Pattern that decides which unsynced writes survive a power cut or a failed sync.
 * "All survive" and "none survive" are separate patterns, because these extremes find more bugs.
 */
export type LossPattern = 'keep' | 'drop' | 'torn-tail' | 'each-by-chance';

/** Content of a file. Processes see every change immediately. A power cut or a failed sync can lose or garble only unsynced changes. */
export class SimFile {
  readonly kind = 'file';
  private readonly seen = new Content();
  private readonly durable = new Content();
  private pending: Change[] = [];
  private seq = 0;

  get size(): number {
    return this.seen.size;
  }

  read(offset: number, length: number): Buffer {
    return this.seen.read(offset, length);
  }

  /** Reads from the synced contents of the file, which survive a power cut. */
  readSynced(offset: number, length: number): Buffer {
    return this.durable.read(offset, length);
  }

  write(offset: number, bytes: Buffer): void {
    this.seen.write(offset, bytes);
    this.pending.push({ seq: ++this.seq, kind: 'write', offset, bytes });
  }

  truncate(size: number): void {
    this.seen.resize(size);
    this.pending.push({ seq: ++this.seq, kind: 'truncate', size });
  }

  /** Returns the sequence number of the file's latest change. Called at the start of a sync to determine which changes the sync covers. */
  mark(): number {
    return this.seq;
  }

  synced(mark: number): void {
    let done = 0;
    for (const change of this.pending) {
      if (change.seq > mark) break;
      apply(this.durable, change);
      done++;
    }
    this.pending = this.pending.slice(done);
  }

  /** Simulates a failed sync. Only some of the unsynced changes reach the disk. Later syncs do not retry the rest, as in a real kernel. */
  forget(mark: number, pattern: LossPattern, fate: Draws): void {
    const forgotten = this.pending.filter(({ seq }) => seq <= mark);
    this.pending = this.pending.filter(({ seq }) => seq > mark);
    this.land(forgotten, pattern, fate);
  }

  /** Simulates a power cut. Only some of the unsynced changes survive. */
  crash(pattern: LossPattern, fate: Draws): void {
    const unsynced = this.pending;
    this.pending = [];
    this.land(unsynced, pattern, fate);
    this.seen.become(this.durable);
  }

  /** Flips bits of a durable byte. A sync protects data from crashes, not from bit rot. */
  rot(offset: number): void {
    for (const content of [this.seen, this.durable]) {
      const [byte] = content.read(offset, 1);
      if (byte !== undefined) content.write(offset, Uint8Array.of(byte ^ 0x55));
    }
  }

  /** Simulates the effect of a power cut or failed sync on unsynced changes. The loss pattern determines which of them reach the disk. */
  private land(changes: readonly Change[], pattern: LossPattern, fate: Draws): void {
    if (pattern === 'keep') for (const change of changes) apply(this.durable, change);
    else if (pattern !== 'drop' && changes.length > 0) this.damage(changes, pattern, fate);
  }

  private damage(unsynced: readonly Change[], pattern: LossPattern, fate: Draws): void {
    const pieces = unsynced.flatMap(sectorsOf);
    // Torn tail: all pieces before `tornAt` are complete, the piece at `tornAt` is garbled, and the rest is lost.
    const tornAt = fate.below(pieces.length + 1);
    for (const [index, piece] of pieces.entries()) {
      let lot: number;
      if (pattern === 'torn-tail') lot = index < tornAt ? 0 : index === tornAt ? 2 : 1;
      else lot = fate.below(3);
      if (lot === 0) apply(this.durable, piece);
      else if (lot === 2 && piece.kind === 'write')
        apply(this.durable, { ...piece, bytes: garbled(piece.bytes, fate) });
    }
    // A file system may store the new length before the data. The gap then reads as zeros.
    if (this.durable.size < this.seen.size && fate.chance(1, 4)) {
      this.durable.resize(fate.between(this.durable.size, this.seen.size));
    }
  }
}

function apply(content: Content, change: Change): void {
  if (change.kind === 'write') content.write(change.offset, change.bytes);
  else content.resize(change.size);
}

function sectorsOf(change: Change): Change[] {
  if (change.kind === 'truncate') return [change];
  const pieces: Change[] = [];
  for (let start = 0; start < change.bytes.length;) {
    const offset = change.offset + start;
    const end = Math.min(change.bytes.length, start + SECTOR_BYTES - (offset % SECTOR_BYTES));
    pieces.push({ ...change, offset, bytes: change.bytes.subarray(start, end) });
    start = end;
  }
  return pieces;
}

/** Returns a copy of `bytes` with its tail overwritten by zeros or random data. */
function garbled(bytes: Buffer, fate: Draws): Buffer {
  const good = fate.below(bytes.length);
  const rest = bytes.length - good;
  return Buffer.concat([bytes.subarray(0, good), fate.chance(1, 2) ? Buffer.alloc(rest) : fate.bytes(rest)]);
}
