import type { Coordination } from '@synod/metadata';
import { untilNextTick } from '@synod/runtime';
import type { Ports } from '../ports';
import { pause } from '../waiting';

const SECOND_US = 1_000_000;
/** Time after which a standby replaces a silent leader. */
const USUAL_SECONDS = 3;
const SECONDS_MAX = 30;
const RENEW_US = 1_000_000;
/** Gap between two confirmed renewals from which the master counts as slow. */
const LATE_US = 2 * RENEW_US;
/** Length of a long lease, as a multiple of the longest gap. */
const GAPS_PER_LEASE = 3;
/** Time without a late renewal after which the master no longer counts as slow. */
const CALM_US = 60_000_000;

/**
 * Lease under which a master leads. Its length adapts, as the timeout of an eventually perfect failure detector does (Chandra & Toueg,
 * "Unreliable Failure Detectors for Reliable Distributed Systems", 1996). With a fixed length, starved masters depose each other forever.
 */
export class LeaderLease {
  /** Id of the latest lease. */
  id: bigint | undefined;
  private seconds = USUAL_SECONDS;
  private confirmedAtUs = 0;
  /** Time of the latest late renewal, and the longest gap since the master became slow. */
  private late = { atUs: -Infinity, gapUs: 0 };

  constructor(private readonly ports: Pick<Ports, 'clock' | 'timers'> & { readonly coordination: Coordination }) {}

  get isLong(): boolean {
    return this.seconds > USUAL_SECONDS;
  }

  get lengthUs(): number {
    return this.seconds * SECOND_US;
  }

  /** Replaces the lease. An `adapted` lease is long if this master has been slow lately. */
  async grant(length: 'usual' | 'adapted'): Promise<bigint> {
    const seconds = length === 'usual' ? USUAL_SECONDS : this.adaptedSeconds();
    this.id = await this.ports.coordination.grantLease(seconds);
    this.seconds = seconds;
    this.confirmedAtUs = this.ports.clock.monotonicUs();
    return this.id;
  }

  /**
   * Renews the lease until the term ends, or until the lease must be replaced: it has expired, or it is long and its length no longer
   * fits. A renewal does not wait for the answer to the one before, so slow answers do not let the lease expire.
   * @throws {SynodError} if the coordination store is unreachable; clients must then use another master
   */
  async keep(ended: AbortSignal): Promise<void> {
    const { clock, coordination, timers } = this.ports;
    const over = new AbortController();
    let failure: Error | undefined;
    const renew = async (): Promise<void> => {
      const sentAtUs = clock.monotonicUs();
      try {
        const secondsLeft = await coordination.keepLeaseAlive(this.id ?? 0n);
        if (over.signal.aborted) return;
        this.noteGap();
        if (secondsLeft <= 0 || (this.isLong && this.adaptedSeconds() !== this.seconds)) over.abort();
      } catch (error) {
        const mayLast = this.isLong && clock.monotonicUs() < this.confirmedAtUs + this.lengthUs;
        if (over.signal.aborted || mayLast || this.confirmedAtUs > sentAtUs) return;
        failure = error as Error;
        over.abort();
      }
    };
    for (;;) {
      await pause(timers, untilNextTick(clock, RENEW_US), ended, over.signal);
      if (ended.aborted || over.signal.aborted) break;
      void renew();
    }
    over.abort();
    this.noteGap();
    if (failure !== undefined) throw failure;
  }

  /** Records the time since the last confirmed renewal, and begins the next gap. */
  private noteGap(): void {
    const nowUs = this.ports.clock.monotonicUs();
    const gapUs = nowUs - this.confirmedAtUs;
    if (gapUs >= LATE_US) this.late = { atUs: nowUs, gapUs: Math.max(gapUs, this.longestGapUs()) };
    this.confirmedAtUs = nowUs;
  }

  private longestGapUs(): number {
    return this.ports.clock.monotonicUs() - this.late.atUs < CALM_US ? this.late.gapUs : 0;
  }

  private adaptedSeconds(): number {
    const wanted = Math.ceil((GAPS_PER_LEASE * this.longestGapUs()) / SECOND_US);
    return Math.min(SECONDS_MAX, Math.max(USUAL_SECONDS, wanted));
  }
}
