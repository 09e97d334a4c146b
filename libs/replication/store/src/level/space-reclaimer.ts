import { statfs } from 'node:fs/promises';
import type { ClassicLevel } from 'classic-level';
import type { PointReader } from '@synod/runtime';

/**
 * Sampling interval: the size of every Nth deleted row is measured. N is prime, so that a repeating pattern of rows does not bias the
 * sample.
 */
const REMOVALS_PER_SAMPLE = 17;
/** Minimum size of deleted data that justifies a compaction, in bytes. */
const DEAD_BYTES_MIN = 4 << 20;
/**
 * Threshold of deleted data that triggers a compaction, as a fraction of the store's size or of the free disk space, whichever is smaller.
 */
const DEAD_SHARE = 1 / 8;
/**
 * Amount of data that one compaction step covers, in bytes. LevelDB also rewrites about ten table files outside each step's key range, so
 * small steps waste work. Large steps delay closing the store, which waits for the current step.
 */
const STEP_BYTES = 128 << 20;
/** Length of the key prefixes that mark the start and end of a compaction step, in bytes. */
const BOUND_BYTES = 24;
const LAST_BOUND = (1n << BigInt(8 * BOUND_BYTES)) - 1n;

/**
 * Frees the disk space of deleted rows by forcing compactions. LevelDB itself compacts only when a level grows too large. Deletion markers
 * are tiny, so they might never trigger a compaction.
 */
export class SpaceReclaimer {
  /** Estimated size of the rows that were removed since the last compaction began. */
  private deadBytes = 0;
  /** Estimated number of bytes that the running compaction will free. */
  private compactingBytes = 0;
  private removals = 0;
  private running: Promise<void> | undefined;
  private stopped = false;

  /** @param unusedKey key that is never stored; it must lie within the key range of every written batch */
  constructor(
    private readonly db: ClassicLevel<Uint8Array, Buffer>,
    private readonly unusedKey: Uint8Array,
    private readonly stepBytes = STEP_BYTES,
  ) {}

  /** Estimated size of the removed rows that are still on disk. Pass this number to `reclaim` after a restart. */
  get pendingBytes(): number {
    return this.deadBytes + this.compactingBytes;
  }

  /** Estimates the space that a removal frees. Call this method before the removal is written. */
  estimate(key: Uint8Array, rows: PointReader): number {
    if (this.removals++ % REMOVALS_PER_SAMPLE !== 0) return 0;
    return REMOVALS_PER_SAMPLE * (2 * key.length + (rows.get(key)?.length ?? 0));
  }

  /** Records the size of deleted data, and compacts the store if that would free enough space. Resolves once no compaction is running. */
  async reclaim(freedBytes: number): Promise<void> {
    this.deadBytes += freedBytes;
    if (freedBytes > 0) this.running ??= this.run().finally(() => (this.running = undefined));
    await this.running;
  }

  async stop(): Promise<void> {
    this.stopped = true;
    await this.running;
  }

  private async run(): Promise<void> {
    try {
      while (!this.stopped && (await this.isWorthwhile())) {
        [this.compactingBytes, this.deadBytes] = [this.deadBytes, 0];
        await this.compact();
        this.compactingBytes = 0;
      }
    } catch {
      // A failure of the disk also fails the next write, and the write reports the cause.
    }
  }

  private async isWorthwhile(): Promise<boolean> {
    if (this.deadBytes < DEAD_BYTES_MIN) return false;
    const [storeBytes, { bavail, bsize }] = await Promise.all([this.sizeOf(0n, LAST_BOUND), statfs(this.db.location)]);
    return this.deadBytes >= DEAD_SHARE * Math.min(storeBytes, bavail * bsize);
  }

  private async compact(): Promise<void> {
    if ((await this.sizeOf(0n, LAST_BOUND)) === 0) {
      // LevelDB drops rows only while it merges tables. Write the first table, then a change that overlaps the table.
      await this.db.compactRange(this.unusedKey, this.unusedKey);
      await this.db.del(this.unusedKey, { sync: true });
      return this.db.compactRange(this.unusedKey, this.unusedKey);
    }
    for (let start = 0n; start < LAST_BOUND && !this.stopped;) {
      const end = await this.endOfStep(start);
      await this.db.compactRange(keyOf(start), keyOf(end));
      start = end;
    }
  }

  /** Finds the end of the next key range to compact, by binary search. */
  private async endOfStep(start: bigint): Promise<bigint> {
    let [low, high] = [start, LAST_BOUND];
    while (high - low > 1n && (await this.sizeOf(start, high)) > 2 * this.stepBytes) {
      const middle = (low + high) / 2n;
      if ((await this.sizeOf(start, middle)) < this.stepBytes) low = middle;
      else high = middle;
    }
    return high;
  }

  private sizeOf(start: bigint, end: bigint): Promise<number> {
    return this.db.approximateSize(keyOf(start), keyOf(end));
  }
}

function keyOf(bound: bigint): Buffer {
  return Buffer.from(bound.toString(16).padStart(2 * BOUND_BYTES, '0'), 'hex');
}
