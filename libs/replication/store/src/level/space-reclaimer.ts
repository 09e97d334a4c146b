import { statfs } from 'node:fs/promises';
import type { ClassicLevel } from 'classic-level';
import type { PointReader } from '@synod/runtime';

/** Number of removals for each removal whose row is measured. A prime, so that a repeating pattern of rows does not bias the sample. */
const REMOVALS_PER_SAMPLE = 17;
/** Amount of removed data below which a compaction is never worth its fixed cost. */
const DEAD_BYTES_MIN = 4 << 20;
/** Amount of removed data that starts a compaction, as a share of the store or of the free disk space, whichever is smaller. */
const DEAD_SHARE = 1 / 5;
/** Share of the store that one step compacts. A step needs disk space for a copy of its rows. */
const STEP_SHARE = 1 / 8;
/** Limits for the size of a step. Closing the store waits for the current step. */
const STEP_BYTES_MIN = 8 << 20;
const STEP_BYTES_MAX = 128 << 20;
/** Number of leading key bytes that determine the bounds of a step. */
const BOUND_BYTES = 24;
const LAST_BOUND = (1n << BigInt(8 * BOUND_BYTES)) - 1n;

/**
 * Returns the space of removed rows to the file system. By itself, LevelDB compacts only when a level outgrows its limit. A removal is
 * tiny, so the removed row could stay on disk forever.
 */
export class SpaceReclaimer {
  /** Estimated size of the rows that were removed since the last compaction began. */
  private deadBytes = 0;
  private removals = 0;
  private running: Promise<void> | undefined;
  private stopped = false;

  /** @param unusedKey key that no row has, and that lies within the key range of every written batch */
  constructor(
    private readonly db: ClassicLevel<Uint8Array, Buffer>,
    private readonly unusedKey: Uint8Array,
    private readonly stepBytesMax = STEP_BYTES_MAX,
  ) {}

  /** Estimates the space that a removal frees. Call this method before the removal is written. */
  estimate(key: Uint8Array, rows: PointReader): number {
    if (this.removals++ % REMOVALS_PER_SAMPLE !== 0) return 0;
    return REMOVALS_PER_SAMPLE * (2 * key.length + (rows.get(key)?.length ?? 0));
  }

  /** Counts written removals, and compacts the store if they are worth it. Resolves when no compaction runs. */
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
      while (!this.stopped && (await this.isWorthwhile())) await this.compact();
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
    this.deadBytes = 0;
    const storeBytes = await this.sizeOf(0n, LAST_BOUND);
    if (storeBytes === 0) {
      // LevelDB drops rows only while it merges tables. Write the first table, then a change that overlaps the table.
      await this.db.compactRange(this.unusedKey, this.unusedKey);
      await this.db.del(this.unusedKey, { sync: true });
      return this.db.compactRange(this.unusedKey, this.unusedKey);
    }
    const stepBytes = Math.min(Math.max(STEP_SHARE * storeBytes, STEP_BYTES_MIN), this.stepBytesMax);
    for (let start = 0n; start < LAST_BOUND && !this.stopped;) {
      const end = await this.endOfStep(start, stepBytes);
      await this.db.compactRange(keyOf(start), keyOf(end));
      start = end;
    }
  }

  /** Finds the end of a step by bisecting the key space. */
  private async endOfStep(start: bigint, stepBytes: number): Promise<bigint> {
    let [low, high] = [start, LAST_BOUND];
    while (high - low > 1n && (await this.sizeOf(start, high)) > 2 * stepBytes) {
      const middle = (low + high) / 2n;
      if ((await this.sizeOf(start, middle)) < stepBytes) low = middle;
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
