import { RECONNECT_MS, type WorkerId } from '@synod/mapreduce';
import { type Clock, Patience } from '@synod/runtime';

/** Longest wait for a worker without a session. A worker whose process has ended is found sooner, because its port refuses. */
const ABSENCE_US_MAX = 8_000_000;
/** Number of missing workers that are remembered. A dead worker never returns under its id. */
const MISSING_MAX = 256;

/** Time limits after which a master takes a worker for dead. All workers share the limits, because slowness is rarely that of one process. */
export class WorkerPatience {
  /** Limit for a worker that has a session and sends nothing. */
  readonly silence: Patience;
  /** Limit for a worker that has to register, after a broken stream or with a new leader. */
  readonly absence: Patience;
  private readonly missing = new Map<WorkerId, { readonly limit: Patience; readonly sinceUs: number }>();

  constructor(
    private readonly clock: Clock,
    sessionTimeoutMs: number,
  ) {
    this.silence = new Patience(clock, sessionTimeoutMs * 1_000);
    this.absence = new Patience(clock, RECONNECT_MS * 1_000, ABSENCE_US_MAX);
  }

  /** Records that a worker has lost its session, after it was silent for `silentUs`. */
  recordMissing(worker: WorkerId, cause: 'silence' | 'absence', silentUs = 0): void {
    this.missing.set(worker, { limit: this[cause], sinceUs: this.clock.monotonicUs() - silentUs });
    const [oldest] = this.missing.keys();
    if (oldest !== undefined && this.missing.size > MISSING_MAX) this.missing.delete(oldest);
  }

  /** Records a registration. A missing worker that returns was only slow. */
  recordReturn(worker: WorkerId): void {
    const missing = this.missing.get(worker);
    this.missing.delete(worker);
    missing?.limit.recordDelay(this.clock.monotonicUs() - missing.sinceUs);
  }
}
