import type { Clock } from '@synod/runtime';

/** A read counts as a wait for the disk if it takes this long, plus the time to copy its bytes. The page cache needs a few microseconds. */
const SLOW = { us: 100, bytesPerUs: 256 };
/** A slow read adds `slow` to the score, and a quick one takes 1 away for each read that it stands for. The disk counts as cold above `cold`. */
const SCORE = { slow: 128, cold: 256, max: 1_024 };
/** One read in this many stays synchronous, and so shows whether the disk is still cold. */
const READS_PER_PROBE = 32;

/** Time that the synchronous reads of a store take. Without a clock, they take none. */
export class ReadLatency {
  /** Total time for which reading and decompressing have blocked the event loop. */
  blockedUs = 0;
  private score = 0;
  private offloadCount = 0;
  /** Number of probes that are chosen, but not read yet. */
  private probeCount = 0;

  constructor(private readonly clock: Pick<Clock, 'monotonicUs'> | undefined) {}

  get isCold(): boolean {
    return this.score > SCORE.cold;
  }

  nowUs(): number {
    return this.clock?.monotonicUs() ?? 0;
  }

  /** Counts the disk as cold until the first probes. The page cache may be empty after a start. */
  suspect(): void {
    if (this.clock !== undefined) this.score = SCORE.cold + SCORE.slow;
  }

  noteRead(bytes: number, startUs: number): void {
    const isSlow = this.noteWork(startUs) >= SLOW.us + bytes / SLOW.bytesPerUs;
    const weight = this.probeCount > 0 ? READS_PER_PROBE : 1;
    this.probeCount = Math.max(0, this.probeCount - 1);
    if (isSlow) this.score = Math.min(SCORE.max, this.score + SCORE.slow);
    else this.noteQuickRead(weight);
  }

  noteQuickRead(weight = 1): void {
    this.score = Math.max(0, this.score - weight);
  }

  /** Adds the time since `startUs` to `blockedUs`, and returns that time. */
  noteWork(startUs: number): number {
    const us = this.nowUs() - startUs;
    this.blockedUs += us;
    return us;
  }

  /** Counts a read that could move to another thread. Returns false if it has to be a probe instead. */
  offload(): boolean {
    if (++this.offloadCount % READS_PER_PROBE !== 0) return true;
    this.probeCount++;
    return false;
  }
}
