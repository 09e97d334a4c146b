import type { Clock } from '@synod/runtime';
import type { Table } from './table';

/** Time from which the read of a block counts as a wait for the disk. The page cache answers in a few microseconds. */
const SLOW_US = 100;
/** Size above which a block takes that long even from memory. */
const TIMED_BYTES_MAX = 16 << 10;
/** A slow read adds `slow` to the score, and a quick one takes 1 away. The disk counts as cold above `cold`. */
const SCORE = { slow: 128, cold: 1_024, max: 4_096 };
/** One block in this many is not prefetched, so that its read shows whether the disk is still cold. */
const BLOCKS_PER_PROBE = 32;
/** Number of reads at a time. Node has four threads for files, and the write-ahead log must find one of them free. */
const LANES = 2;
/** Number of waiting blocks from which further ones are left to their synchronous reads. */
const WAITING_MAX = 1 << 16;

export interface BlockAddress {
  readonly table: Table;
  readonly block: number;
}

/**
 * Reads blocks into the page cache on other threads, so that the synchronous reads of a transaction do not wait for the disk. That reads
 * each block twice, so it is done only while reads are seen to be slow.
 */
export class Prefetcher {
  private readonly lanes: Promise<unknown>[] = Array.from({ length: LANES }, () => Promise.resolve());
  private score = 0;
  private blockCount = 0;
  private waitingCount = 0;

  constructor(private readonly clock: Pick<Clock, 'monotonicUs'> | undefined) {}

  get isNeeded(): boolean {
    return this.score > SCORE.cold && this.waitingCount < WAITING_MAX;
  }

  /** Runs the synchronous read of one block, and notes whether it was slow. */
  timed(read: () => Buffer): Buffer {
    if (this.clock === undefined) return read();
    const startUs = this.clock.monotonicUs();
    const bytes = read();
    const isSlow = bytes.length <= TIMED_BYTES_MAX && this.clock.monotonicUs() - startUs >= SLOW_US;
    this.score = isSlow ? Math.min(SCORE.max, this.score + SCORE.slow) : Math.max(0, this.score - 1);
    return bytes;
  }

  /** Waits until these blocks and all earlier ones are read. Never rejects: the read that needs a block reports its failure. */
  async fetch(blocks: readonly BlockAddress[]): Promise<void> {
    const seen = new Set<string>();
    for (const { table, block } of blocks) {
      const id = `${table.entry.number}/${block}`;
      if (seen.has(id)) continue;
      seen.add(id);
      if (++this.blockCount % BLOCKS_PER_PROBE === 0) continue;
      const read = (): Promise<Buffer> =>
        table.file.read(table.startOf(block), table.bytesOf({ low: block, high: block + 1 }));
      const done = (): number => this.waitingCount--;
      const lane = this.blockCount % LANES;
      this.waitingCount++;
      this.lanes[lane] = (this.lanes[lane] as Promise<unknown>).then(read).then(done, done);
    }
    await Promise.all(this.lanes);
  }
}
