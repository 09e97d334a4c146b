import { invariant } from '@synod/invariant';
import { type Disk, type DiskFile, SynodError } from '@synod/runtime';
import { BatchBuilder } from './batch';
import { deferred } from './deferred';
import type { ReplayedRecord, WalRecord } from './record';
import { replay, type ReplayEnd } from './replay';
import {
  createSegment,
  SEGMENT_FORMAT,
  SEGMENT_HEADER_BYTES,
  segmentName,
  segmentNumbers,
  type SegmentHeader,
} from './segment';
import { SegmentWriter } from './segment-writer';
import { rewriteLastBatch } from './last-batch';

export interface WalOptions {
  readonly disk: Disk;
  /** Folder of the log, relative to the data folder. Created if it is missing. No other code may write to this folder. */
  readonly folder: string;
  /** Maximum size of a segment, in bytes. A larger batch gets a segment of its own. */
  readonly segmentBytes?: number;
  /** Release name to record in the log, at most 32 characters. Another release that cannot read the log shows this name in its error. */
  readonly release?: string;
  /** Record kinds that this release can read. `open` fails if the log contains any other kind. If absent, all kinds are accepted. */
  readonly knownKinds?: readonly number[];
  /**
   * Called for every record in the log, in order, before `open` resolves.
   * @param segment number of the segment from which the record was read
   */
  readonly onRecord: (record: ReplayedRecord, segment: number) => void;
  /** Called once if a write or a sync fails. All waiting appends then reject. The caller must end the process. */
  readonly onFailure?: (error: SynodError) => void;
}

/**
 * Default size of a segment, in bytes. Reading one segment at startup takes about a second. Smaller segments need more syncs, and larger
 * ones keep old records for longer.
 */
const SEGMENT_BYTES = 64 << 20;

/**
 * Write-ahead log with group commit: one sync makes the records of many callers durable. A node has one log for all its Paxos groups.
 *
 * Source: DeWitt et al., "Implementation Techniques for Main Memory Database Systems", SIGMOD 1984, §5.2 (group commit); Mohan et al.,
 * "ARIES", TODS 1992 (write-ahead logging). Differs from the literature: the log uses no timer to collect a batch. All records that arrive
 * during a sync form the next batch.
 *
 * Invariant `synced-before-acknowledged`: an append resolves only after its records and all earlier ones are synced.
 */
export class Wal {
  private sequence: number;
  /** Sequence number of the last synced batch. */
  private syncedSequence = 0;
  private readonly segmentBytes: number;
  private writer: SegmentWriter;

  /** Oldest segment still needed for replay. Its number is recorded in the next segment's header. */
  private oldest: number;
  /** Segment number below which all segments are deleted or scheduled for deletion. */
  private deletedBefore: number;
  /** Promise that resolves when no segments are being deleted. Never rejects. */
  private deleting: Promise<void> = Promise.resolve();

  /**
   * Batch that collects new records while the previous batch is being written. Its `durable` promise resolves once the new records are on
   * disk.
   */
  private filling = { batch: new BatchBuilder(), durable: deferred<number>() };
  private writing = { batch: new BatchBuilder(), durable: deferred<number>() };
  /** Promise that resolves once all batches are written. Undefined if nothing is being written. Never rejects. */
  private drained: Promise<void> | undefined;
  private failure: SynodError | undefined;
  private closing: Promise<void> | undefined;

  private constructor(
    private readonly options: WalOptions,
    file: DiskFile,
    private segment: number,
    { nextSequence, oldestSegment }: ReplayEnd,
  ) {
    this.segmentBytes = options.segmentBytes ?? SEGMENT_BYTES;
    this.writer = new SegmentWriter(file, this.segmentBytes);
    this.sequence = nextSequence;
    this.oldest = this.deletedBefore = oldestSegment;
  }

  /**
   * Opens the log and replays its records. Then writes the last batch again, because it may not be durable (`rewriteLastBatch`), and starts
   * a new segment.
   * @throws {SynodError} `corrupt` if the log is corrupt (see `replay`); `failed-precondition` if a later release wrote it
   */
  static async open(options: WalOptions): Promise<Wal> {
    const { disk, folder } = options;
    await disk.makeFolder(folder);
    await disk.syncDirectory(parentOf(folder));
    const replayed = await replay(options);
    const { oldestSegment: oldest, nextSequence } = replayed;
    const headerOf = (number: number, firstSequence: number): SegmentHeader =>
      headerFor(options, { oldest, number, firstSequence });
    const number = await rewriteLastBatch(disk, folder, replayed, headerOf);
    const file = await createSegment(disk, folder, headerOf(number, nextSequence));
    const leftOver = (await segmentNumbers(disk, folder)).filter((each) => each < oldest);
    if (leftOver.length > 0) await deleteSegments(disk, folder, leftOver);
    return new Wal(options, file, number, replayed);
  }

  /** Number of the segment that receives new records. Earlier segments are immutable. */
  get currentSegment(): number {
    return this.segment;
  }

  /** Number of the oldest segment that is still part of the log. `truncateBefore` advances it. */
  get oldestSegment(): number {
    return this.oldest;
  }

  /**
   * Deletes all segments before `oldest` in the background. These segments may contain records that crash recovery still needs.
   * The caller must first append those records again and wait until they are durable.
   */
  truncateBefore(oldest: number): void {
    this.oldest = Math.max(this.oldest, Math.min(oldest, this.segment));
    if (this.closing === undefined && this.failure === undefined) this.drained ??= this.drain();
  }

  /**
   * Total size of the records that are not durable yet, in bytes. The log sets no limit, so the caller must stop appending if the size
   * grows too large.
   */
  get pendingBytes(): number {
    return this.filling.batch.contentBytes + this.writing.batch.contentBytes;
  }

  /**
   * Appends records in order and copies their payloads. The promise resolves once these and all earlier records are durable. If `records`
   * is empty, the promise waits for the earlier records only.
   * @returns number of the segment that contains the records
   * @throws {SynodError} `outcome-unknown` if the log fails before the records are durable; after the next start, the log may or may not
   * contain the records. `invalid-argument` if a record does not fit the format; in that case, nothing is appended
   */
  append(records: readonly WalRecord[]): Promise<number> {
    if (this.failure !== undefined) return Promise.reject(this.failure);
    if (this.closing !== undefined)
      return Promise.reject(new SynodError('unavailable', 'the write-ahead log is closed'));
    if (records.length > 0) {
      try {
        this.filling.batch.add(records);
      } catch (error) {
        return Promise.reject(error instanceof Error ? error : new Error(String(error)));
      }
      this.drained ??= this.drain();
    }
    if (!this.filling.batch.isEmpty) return this.filling.durable.promise;
    return this.drained === undefined ? Promise.resolve(this.segment) : this.writing.durable.promise;
  }

  /** Waits until all appended records are durable, then closes the log. */
  close(): Promise<void> {
    this.closing ??= this.finish();
    return this.closing;
  }

  /** Writes all waiting batches. Then deletes the segments that are no longer needed. */
  private async drain(): Promise<void> {
    for (;;) {
      // Wait briefly, so that other callers in this event-loop turn can add records to the same batch.
      await Promise.resolve();
      const idle = this.filling.batch.isEmpty;
      if (this.failure !== undefined || (idle && this.oldest === this.deletedBefore)) break;
      try {
        if (idle) {
          await this.beginSegment();
          continue;
        }
        [this.filling, this.writing] = [this.writing, this.filling];
        this.filling.durable = deferred<number>();
        await this.write(this.writing.batch);
      } catch (cause) {
        this.fail(cause);
        break;
      }
      const { sequence, syncedSequence } = this;
      invariant(
        syncedSequence + 1 === sequence,
        'synced-before-acknowledged',
        () => `${syncedSequence} of ${sequence}`,
      );
      this.writing.batch.reset();
      this.writing.durable.resolve(this.segment);
    }
    this.drained = undefined;
  }

  private async write(batch: BatchBuilder): Promise<void> {
    const isFull = this.writer.offset + batch.size > this.segmentBytes;
    if (isFull && this.writer.offset > SEGMENT_HEADER_BYTES) await this.beginSegment();
    const { segment, sequence, writer } = this;
    const { offset } = writer;
    // The log writes only one batch at a time, so everything before this offset is synced.
    const bytes = batch.seal({ segment, offset }, { sequence, syncedOffset: offset });
    await writer.append(bytes).then(() => (this.syncedSequence = sequence));
    this.sequence += 1;
  }

  private async beginSegment(): Promise<void> {
    const { disk, folder } = this.options;
    const { oldest, sequence: firstSequence } = this;
    const header = headerFor(this.options, { oldest, number: this.segment + 1, firstSequence });
    await this.writer.trim();
    const file = await createSegment(disk, folder, header);
    await this.writer.close();
    this.writer = new SegmentWriter(file, this.segmentBytes);
    this.segment += 1;
    this.deleteBefore(oldest);
  }

  /**
   * Deletes all segments before `oldest` in the background, without blocking appends. The newest segment's header must already record
   * `oldest` as the start of the log.
   */
  private deleteBefore(oldest: number): void {
    const { disk, folder } = this.options;
    const numbers = Array.from({ length: oldest - this.deletedBefore }, (_, index) => this.deletedBefore + index);
    if (numbers.length === 0) return;
    this.deletedBefore = oldest;
    this.deleting = this.deleting
      .then(() => deleteSegments(disk, folder, numbers))
      .catch((cause: unknown) => this.fail(cause));
  }

  /**
   * Stops the log after a failed write or sync. The log must not retry a failed sync: the kernel reports the error only once and may have
   * discarded the data, so a later success proves nothing.
   */
  private fail(cause: unknown): void {
    if (this.failure !== undefined) return;
    const where = `${segmentName(this.options.folder, this.segment)} at offset ${this.writer.offset}`;
    const why = cause instanceof Error ? cause.message : String(cause);
    this.failure = new SynodError('outcome-unknown', `write-ahead log: cannot write ${where}: ${why}`, { cause });
    this.writing.durable.reject(this.failure);
    this.filling.durable.reject(this.failure);
    this.options.onFailure?.(this.failure);
  }

  private async finish(): Promise<void> {
    await this.drained;
    try {
      // Write an empty batch at the end. It shows that all batches before it were synced. A later replay therefore reports any damage in
      // them as corruption, not as an incomplete batch.
      if (this.failure === undefined) await this.write(new BatchBuilder()).then(() => this.writer.trim());
    } finally {
      await this.deleting;
      await this.writer.close();
    }
  }
}

function headerFor(
  { release = '' }: WalOptions,
  place: Pick<SegmentHeader, 'oldest' | 'number' | 'firstSequence'>,
): SegmentHeader {
  return { format: SEGMENT_FORMAT, release, ...place };
}

/** Deletes segments, oldest first. If a crash interrupts the deletion, the next start completes it. */
async function deleteSegments(disk: Disk, folder: string, numbers: readonly number[]): Promise<void> {
  for (const number of numbers) await disk.remove(segmentName(folder, number));
  await disk.syncDirectory(folder);
}

function parentOf(folder: string): string {
  return folder.includes('/') ? folder.slice(0, folder.lastIndexOf('/')) : '';
}
