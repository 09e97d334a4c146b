import { compareBytes, type Entry, type KeyRange, type ReadPurpose, successor } from '@synod/runtime';
import type { Prefetcher } from './disk/prefetcher';
import { ReadAhead } from './disk/read-ahead';
import type { EntryCursor } from './entry-cursor';
import type { Gaps } from './gaps';
import type { MergingCursor } from './merging-cursor';
import type { Pacer } from './pacer';
import {
  type Bounds,
  copyKey,
  copyOf,
  HEADER_BYTES,
  isRemoval,
  keyView,
  NONE,
  recordEnd,
  type Span,
  valueStart,
} from './record';
import { READ_BYTES_MAX } from './run-cursor';
import type { View } from './view';

/** Number of deleted keys after which a long streak is recorded, so that other reads profit before this one ends. */
const STREAK_KEYS_MAX = 8_192;
const NO_BYTES = Buffer.alloc(0);
/** Constructor that `subarray` calls. */
const BufferView = Reflect.get(Buffer, Symbol.species) as new (
  buffer: ArrayBufferLike,
  offset: number,
  length: number,
) => Buffer;

/** Parts of the store that a range read uses. */
export interface ReadContext {
  readonly pacer: Pacer;
  readonly prefetcher: Prefetcher;
  /** See `Scheduler.awaitDisk`. */
  readonly awaitDisk: (read: Promise<void>) => Promise<void>;
  /** Gaps for the kind of deletions that the read omits. */
  readonly gaps: Gaps;
  /** Number of consecutive deleted keys that cost as much as a jump. */
  readonly gapKeysMin: number;
  /** Reports a range in which a view has only keys that were deleted up to `time`. */
  foundGap(bounds: Bounds, view: View, time: bigint): void;
  /** Reports a range in which a read has passed more tombstones than entries. */
  foundTombstones(bounds: Bounds, count: number): void;
}

/** Entries of a range. `for … of` reads them without a break. `for await` lets other work run now and then. */
export class RangeRead implements Iterable<Entry>, AsyncIterable<Entry> {
  private readonly range: Range;

  /** @param held returns the view, or throws if its files may be gone. A transaction has a new view after each write. */
  constructor(
    { start, end, reverse = false, limit = Infinity, omit, expectedCount = limit }: KeyRange,
    private readonly held: () => View,
    private readonly context: ReadContext,
    purpose: ReadPurpose,
  ) {
    // The caller may reuse its buffers while the read lasts.
    this.range = { start: Buffer.from(start), end: Buffer.from(end), reverse, limit, omit, expectedCount, purpose };
  }

  [Symbol.iterator](): Iterator<Entry> {
    const walk = new Walk(this.range, this.held, this.context);
    const next = (): IteratorResult<Entry> => {
      while (walk.step()) if (walk.isAtEntry) return { done: false, value: walk.entry() };
      return walk.end();
    };
    return { next, return: () => walk.end() };
  }

  // An async generator would cost several promises for each entry.
  [Symbol.asyncIterator](): AsyncIterator<Entry> {
    const walk = new Walk(this.range, this.held, this.context);
    const next = async (): Promise<IteratorResult<Entry>> => {
      const moved = walk.next();
      return moved === true || (await moved) ? { done: false, value: walk.entry() } : walk.end();
    };
    return { next, return: () => Promise.resolve(walk.end()) };
  }

  cursor(): EntryCursor {
    return new Walk(this.range, this.held, this.context);
  }
}

interface Range extends Bounds {
  readonly reverse: boolean;
  readonly limit: number;
  readonly expectedCount: number;
  readonly omit: KeyRange['omit'];
  readonly purpose: ReadPurpose;
}

/** Consecutive deleted keys that a walk has passed. */
interface Streak {
  /** Bound at which the streak begins, in the direction of the walk. */
  readonly from: Uint8Array;
  count: number;
  /** Time of the latest deletion. */
  time: bigint;
}

/** One pass over a range. It jumps over the known gaps, and reports the new ones. */
class Walk implements EntryCursor {
  /** Whether the latest step has found an entry, and no tombstone. */
  isAtEntry = false;
  keyStart = 0;
  valueStart = 0;
  valueEnd = 0;
  /** Size of the records that the latest step has read. */
  private stepBytes = 0;
  private view!: View;
  private cursor: MergingCursor | undefined;
  /** Bound at which the cursor began. */
  private origin: Uint8Array;
  /** Latest record that the cursor has shown. */
  bytes: Buffer = NO_BYTES;
  private at = NONE;
  /** Location of the latest `bytes` of which a view was made. Asking a buffer for it costs as much as the view. */
  private memory: { readonly bytes: Buffer; readonly buffer: ArrayBufferLike; readonly offset: number } | undefined;
  private streak: Streak | undefined;
  private entryCount = 0;
  private tombstoneCount = 0;
  private hasEnded = false;
  /** Undefined in a synchronous read, which calls only `step`. */
  private readAhead: ReadAhead | undefined;

  constructor(
    private readonly range: Range,
    private readonly held: () => View,
    private readonly context: ReadContext,
  ) {
    this.origin = range.reverse ? range.end : range.start;
  }

  entry(): Entry {
    return { key: copyKey(this.bytes, this.at), value: copyOf(this.bytes, this.valueStart, this.valueEnd) };
  }

  keyFrom(offset: number): Buffer {
    return this.viewOf(this.keyStart + offset, this.valueStart);
  }

  valueFrom(offset: number): Buffer {
    return this.viewOf(this.valueStart + offset, this.valueEnd);
  }

  next(): boolean | Promise<boolean> {
    const { readAhead } = this;
    if (readAhead === undefined) return this.nextAfter(this.open());
    const { pacer } = this.context;
    while (this.entryCount < this.range.limit) {
      if (readAhead.isDue) return this.nextAfter(this.context.awaitDisk(readAhead.wait()));
      if (!this.step()) break;
      if (pacer.count(this.stepBytes)) return this.pause();
      if (this.isAtEntry) return true;
    }
    this.end();
    return false;
  }

  /** Moves to the next key. Returns false at the end. */
  step(): boolean {
    if (this.hasEnded || this.entryCount >= this.range.limit) return false;
    const cursor = this.advance();
    const { bytes, at } = cursor;
    if (at === NONE) return false;
    this.isAtEntry = !isRemoval(bytes, at);
    this.keyStart = at + HEADER_BYTES;
    this.valueStart = valueStart(bytes, at);
    this.valueEnd = recordEnd(bytes, at);
    const { omit } = this.range;
    const deletedAt = this.isAtEntry
      ? (omit?.timeOf(bytes, this.valueStart, this.valueEnd) ??
        omit?.impliedTimeOf?.(bytes, this.keyStart, this.valueStart, this.valueEnd))
      : 0n;
    if (deletedAt !== undefined || this.streak !== undefined) this.followStreak(deletedAt);
    this.bytes = bytes;
    this.at = at;
    this.stepBytes = cursor.hiddenBytes + this.valueEnd - this.valueStart;
    if (this.isAtEntry) this.entryCount++;
    else this.tombstoneCount++;
    return true;
  }

  end(): IteratorReturnResult<undefined> {
    const { range, context, tombstoneCount } = this;
    this.endStreak(context.gapKeysMin);
    if (!this.hasEnded && tombstoneCount >= Math.max(context.gapKeysMin, this.entryCount))
      context.foundTombstones(this.passedSince(range.reverse ? range.end : range.start), tombstoneCount);
    this.hasEnded = true;
    return { done: true, value: undefined };
  }

  // A closure in `next` would cost an allocation for each row.
  private nextAfter(wait: Promise<void> | undefined): boolean | Promise<boolean> {
    return wait?.then(() => this.next()) ?? this.next();
  }

  private pause(): Promise<boolean> {
    return this.context.pacer.pause().then(() => this.isAtEntry || this.next());
  }

  /** Prepares an asynchronous read. Returns a promise if the first blocks come from a cold disk. */
  private open(): Promise<void> | undefined {
    const { prefetcher } = this.context;
    this.readAhead = new ReadAhead(prefetcher, READ_BYTES_MAX);
    if (!prefetcher.isNeeded) return undefined;
    const fetching = prefetcher.fetch(this.held().runs.flatMap((run) => run.firstBlockOf(this.range) ?? []));
    return fetching && this.context.awaitDisk(fetching);
  }

  private viewOf(start: number, end: number): Buffer {
    const { bytes } = this;
    if (this.memory?.bytes !== bytes) this.memory = { bytes, buffer: bytes.buffer, offset: bytes.byteOffset };
    return new BufferView(this.memory.buffer, this.memory.offset + start, end - start);
  }

  private advance(): MergingCursor {
    const { cursor } = this;
    const view = this.held();
    if (cursor === undefined || view !== this.view || this.streak !== undefined) return this.advanceOrSeek(view);
    cursor.next();
    return cursor;
  }

  private advanceOrSeek(view: View): MergingCursor {
    const { cursor, view: earlier } = this;
    if (view !== earlier) this.endStreak(this.context.gapKeysMin);
    this.view = view;
    if (cursor === undefined || (view !== earlier && earlier.isOutdatedIn(this.restFrom(this.position()))))
      return this.seek(this.beyondGaps() ?? this.position());
    if (this.streak !== undefined && this.streak.count % this.context.gapKeysMin === 0) {
      const beyond = this.beyondGaps();
      if (beyond !== undefined || this.streak.count >= STREAK_KEYS_MAX) this.endStreak(1);
      if (beyond !== undefined) return this.seek(beyond);
    }
    cursor.next();
    return cursor;
  }

  private seek(bound: Uint8Array): MergingCursor {
    const { start, end, purpose, expectedCount } = this.range;
    this.origin = compareBytes(bound, start) < 0 ? start : compareBytes(bound, end) > 0 ? end : bound;
    this.at = NONE;
    const owner = { purpose, readAhead: this.readAhead, expectedCount: expectedCount - this.entryCount };
    return (this.cursor = this.view.cursor(this.restFrom(this.origin), owner));
  }

  private beyondGaps(): Uint8Array | undefined {
    const { reverse, omit } = this.range;
    const reader = { moment: this.view.moment, time: omit?.through ?? 0n };
    return this.context.gaps.skip(this.position(), reverse ? -1 : 1, reader);
  }

  private followStreak(deletedAt: bigint | undefined): void {
    if (deletedAt === undefined || deletedAt > (this.range.omit?.through ?? 0n))
      return this.endStreak(this.context.gapKeysMin);
    const streak = (this.streak ??= { from: this.position(), count: 0, time: 0n });
    streak.count++;
    if (deletedAt > streak.time) streak.time = deletedAt;
  }

  private endStreak(countMin: number): void {
    const { streak } = this;
    if (streak === undefined) return;
    this.streak = undefined;
    if (streak.count >= countMin) this.context.foundGap(this.passedSince(streak.from), this.view, streak.time);
  }

  /** Returns the bound between the keys that are passed and those that are left. */
  private position(): Uint8Array {
    if (this.at === NONE) return this.origin;
    return this.range.reverse ? copyKey(this.bytes, this.at) : successor(keyView(this.bytes, this.at));
  }

  private passedSince(from: Uint8Array): Bounds {
    return this.range.reverse ? { start: this.position(), end: from } : { start: from, end: this.position() };
  }

  private restFrom(bound: Uint8Array): Span {
    const { start, end, reverse } = this.range;
    return reverse ? { start, end: bound, reverse } : { start: bound, end, reverse };
  }
}
