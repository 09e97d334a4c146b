import type { Clock } from '@synod/runtime';

/** Time for which a finished sync counts, as a multiple of its duration. An idle node would otherwise keep an old figure for ever. */
const MEMORY = 4;

/** Time that this node's log presently needs to make a record durable. Follows one append at a time. */
export class SyncTime {
  private runningSinceUs: number | undefined;
  private latest = { us: 0, untilUs: 0 };

  constructor(private readonly clock: Clock) {}

  get us(): number {
    const nowUs = this.clock.monotonicUs();
    return Math.max(nowUs - (this.runningSinceUs ?? nowUs), nowUs < this.latest.untilUs ? this.latest.us : 0);
  }

  /** Time for which the append that is being followed has run; 0 if there is none. */
  get runningUs(): number {
    return this.runningSinceUs === undefined ? 0 : this.clock.monotonicUs() - this.runningSinceUs;
  }

  observe(durable: Promise<void>): void {
    if (this.runningSinceUs !== undefined) return;
    this.runningSinceUs = this.clock.monotonicUs();
    durable.then(this.ended, this.ended);
  }

  private readonly ended = (): void => {
    const nowUs = this.clock.monotonicUs();
    const us = nowUs - (this.runningSinceUs ?? nowUs);
    this.latest = { us, untilUs: nowUs + MEMORY * us };
    this.runningSinceUs = undefined;
  };
}
