import type { Clock } from '@synod/runtime';

/** Time for which a finished sync counts, as a multiple of its duration. An idle node would otherwise keep an old figure for ever. */
const MEMORY = 4;

/** Time that this node's log presently needs to make a record durable. Follows one append at a time. */
export class SyncTime {
  private runningSinceUs: number | undefined;
  private latest = { us: 0, untilUs: 0 };
  private longest = { us: 0, untilUs: 0 };
  private begunCount = 0;
  private endedCount = 0;
  private followedIndex = 0;
  /** Time at which the latest append ended, or at which the idle log got work. */
  private progressUs = 0;

  constructor(private readonly clock: Clock) {}

  get us(): number {
    const nowUs = this.clock.monotonicUs();
    return Math.max(nowUs - (this.runningSinceUs ?? nowUs), nowUs < this.latest.untilUs ? this.latest.us : 0);
  }

  /** Duration of the longest sync that still counts. A slow disk has some quick syncs too. */
  get longestUs(): number {
    return Math.max(this.us, this.clock.monotonicUs() < this.longest.untilUs ? this.longest.us : 0);
  }

  /**
   * Time for which appends have waited while none has ended; 0 if none waits. The age of an append would make a slow disk look hung,
   * because an append waits for the running sync and then for its own (invariant `leadership-moves-where-it-helps`).
   */
  get stalledUs(): number {
    return this.endedCount === this.begunCount ? 0 : this.clock.monotonicUs() - this.progressUs;
  }

  /** Counts an append. Appends must end in the order of these calls. */
  observe(durable: Promise<void>): void {
    if (this.runningSinceUs === undefined) {
      this.runningSinceUs = this.clock.monotonicUs();
      this.followedIndex = this.begunCount;
      if (this.endedCount === this.begunCount) this.progressUs = this.runningSinceUs;
    }
    this.begunCount++;
    durable.then(this.ended, this.ended);
  }

  private readonly ended = (): void => {
    const nowUs = this.clock.monotonicUs();
    this.progressUs = nowUs;
    if (this.endedCount++ !== this.followedIndex) return;
    const us = nowUs - (this.runningSinceUs ?? nowUs);
    this.latest = { us, untilUs: nowUs + MEMORY * us };
    if (this.latest.untilUs > this.longest.untilUs) this.longest = this.latest;
    this.runningSinceUs = undefined;
  };
}
