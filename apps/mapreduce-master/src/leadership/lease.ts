import type { Coordination } from '@synod/metadata';
import { Patience, untilNextTick } from '@synod/runtime';
import type { Ports } from '../ports';
import { pause } from '../waiting';

const SECOND_US = 1_000_000;
/** Time after which a standby replaces a silent leader. */
const USUAL_SECONDS = 3;
const SECONDS_MAX = 30;
/** Factor for the extension of a lease. A usual lease grows only after a false alarm, which ends a term, so it grows in larger steps. */
const EXTENSION_FACTOR = 2;
const RENEW_US = 1_000_000;

/** Lease under which a master leads. Its length follows the gaps between renewals. With a fixed length, starved masters depose each other forever. */
export class LeaderLease {
  /** Id of the latest lease. */
  id: bigint | undefined;
  private seconds = USUAL_SECONDS;
  private confirmedAtUs = 0;
  private readonly patience: Patience;

  constructor(private readonly ports: Pick<Ports, 'clock' | 'timers'> & { readonly coordination: Coordination }) {
    this.patience = new Patience(ports.clock, USUAL_SECONDS * SECOND_US, SECONDS_MAX * SECOND_US);
  }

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
    this.patience.recordDelay(nowUs - this.confirmedAtUs);
    this.confirmedAtUs = nowUs;
  }

  private adaptedSeconds(): number {
    return Math.min(SECONDS_MAX, USUAL_SECONDS + Math.ceil((EXTENSION_FACTOR * this.patience.extraUs) / SECOND_US));
  }
}
