import type { Cancel } from '@synod/runtime';
import type { CallOptions } from '../api/options';
import { timeOf } from '../store/time';
import type { QueuePorts, Store } from './ports';

/** Time for which a reading is extrapolated. The cluster's clock can jump, or run at half speed. */
const READING_LIFE_MS = 1_000;
/** Longest wait of an alarm before it reads the clock again. */
const WAIT_MS_MAX = 60_000;
const RETRY_MS = 500;

/** The cluster's time, as one client knows it from timestamps. */
export class ClusterClock {
  /** Time that the cluster has certainly reached. Invariant `never-early`: only this field decides whether something is due. */
  reachedMs = 0;
  /** Estimated difference between the cluster's time and the monotonic clock. */
  private offsetMs = -Infinity;
  private readAtMs = -Infinity;

  constructor(
    private readonly store: Store,
    private readonly ports: QueuePorts,
  ) {}

  observe(timestamp: bigint): void {
    const timeMs = timeOf(timestamp);
    this.reachedMs = Math.max(this.reachedMs, timeMs);
    this.offsetMs = Math.max(this.offsetMs, timeMs - this.localMs());
  }

  /** Asks the cluster for its time. */
  async read(options?: CallOptions): Promise<number> {
    const timestamp = await this.store.snapshot((now) => Promise.resolve(now.timestamp), options);
    this.offsetMs = -Infinity;
    this.readAtMs = this.localMs();
    this.observe(timestamp);
    return timeOf(timestamp);
  }

  /** Returns an estimate that is good enough to order messages; undefined if the last reading is too old. */
  recentMs(): number | undefined {
    const localMs = this.localMs();
    return localMs - this.readAtMs < READING_LIFE_MS ? Math.floor(localMs + this.offsetMs) : undefined;
  }

  /** Returns the estimated wait until a time. */
  untilMs(timeMs: number): number {
    return this.offsetMs === -Infinity ? 0 : Math.max(0, timeMs - this.localMs() - this.offsetMs);
  }

  private localMs(): number {
    return this.ports.clock.monotonicUs() / 1_000;
  }
}

/** Timer on the cluster's clock. It may ring early, always after a new reading; its owner then sets it again. */
export class Alarm {
  private atMs = Infinity;
  private cancel: Cancel | undefined;

  constructor(
    private readonly clock: ClusterClock,
    private readonly ports: QueuePorts,
    private readonly ring: () => void,
  ) {}

  /** @param atMs time of the cluster; Infinity turns the alarm off */
  set(atMs: number): void {
    if (atMs === this.atMs) return;
    this.cancel?.();
    this.atMs = atMs;
    if (atMs !== Infinity) this.wait(Math.min(WAIT_MS_MAX, this.clock.untilMs(atMs)));
  }

  private wait(delayMs: number): void {
    let isSet = true;
    const cancel = this.ports.timers.after(Math.ceil(delayMs * 1_000), () => {
      this.clock.read().then(
        () => {
          if (!isSet) return;
          this.set(Infinity);
          this.ring();
        },
        () => isSet && this.wait(RETRY_MS),
      );
    });
    this.cancel = () => {
      isSet = false;
      cancel();
    };
  }
}
