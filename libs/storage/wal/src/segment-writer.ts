import type { DiskFile } from '@synod/runtime';
import { SEGMENT_HEADER_BYTES } from './segment';

/** Largest number of zeros that a write puts behind its batch. More gain little, and Linux then counts all of them as written at each sync. */
const ZEROS_BYTES_MAX = 32 << 10;
/** Size from which a batch brings no zeros. Writing every byte twice would then cost more than it saves. */
const LARGE_BATCH_BYTES = 8 << 10;

/**
 * Appends batches to a segment, mostly over zeros that an earlier write has put there. Such a write changes neither the size of the file
 * nor its blocks, so the sync needs no commit of the file system's journal. On ext4 it saves a third to a half of the time. Replay takes the zeros for a
 * torn tail.
 * Source: PostgreSQL's manual, "Write Ahead Log", `wal_init_zero`.
 */
export class SegmentWriter {
  /** Offset of the next batch. Everything before this offset is synced. */
  offset = SEGMENT_HEADER_BYTES;
  private size = SEGMENT_HEADER_BYTES;
  private readonly zerosBytes: number;

  /** @param file segment that has only its header, opened for synchronous writes */
  constructor(
    private readonly file: DiskFile,
    segmentBytes: number,
  ) {
    this.zerosBytes = Math.min(ZEROS_BYTES_MAX, Math.floor(segmentBytes / 4));
  }

  /** Writes a batch and syncs it. The next call must wait for this one. */
  append(batch: Buffer): Promise<void> {
    const { offset } = this;
    const bringsZeros = offset + batch.length > this.size && batch.length < LARGE_BATCH_BYTES;
    const bytes = bringsZeros ? Buffer.concat([batch], batch.length + this.zerosBytes) : batch;
    return this.file.write(offset, bytes).then(() => {
      this.offset = offset + batch.length;
      this.size = Math.max(this.size, offset + bytes.length);
    });
  }

  /** Removes the zeros, durably. Only the last segment of a log may have any. */
  async trim(): Promise<void> {
    if (this.size === this.offset) return;
    await this.file.truncate(this.offset);
    await this.file.sync();
    this.size = this.offset;
  }

  close(): Promise<void> {
    return this.file.close();
  }
}
