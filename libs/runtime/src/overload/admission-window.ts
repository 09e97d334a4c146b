import type { Call } from '../call';
import { ServiceTime } from './service-time';

/** Number of calls, running or waiting, below which late calls are no sign of an overload. */
const CROWD = 4;
/** Share of its time limit that work should take once it runs. */
const TARGET_SHARE = 1 / 4;
/** Least factor by which a refusal shrinks the window. */
const REFUSAL_SLOWNESS = 2;

/** Sizes of a window, in calls or in bytes. */
export interface WindowBounds {
  readonly min: number;
  readonly max: number;
  /** Returns the growth after one quick piece of work. */
  readonly growth: (size: number) => number;
}

/** Call or batch that has left its queue, and has now ended. */
export interface EndedWork {
  readonly call: Call;
  readonly startUs: number;
  /** Size of the window under which the work has run, or of its used part. */
  readonly load: number;
  /** Size of a batch. */
  readonly bytes?: number;
  /** Number of calls that run or wait beside a single call, with that call. */
  readonly callCount?: number;
  /** Whether a node has answered `overloaded`. */
  readonly wasRefused?: boolean;
}

/**
 * The admission rule of a client's queues: the amount of work that a queue lets out at once.
 *
 * In an overload, the window shrinks until work takes a quarter of its time limit. It grows while work takes less than an eighth. Calls
 * beyond the window wait in order, and are refused once they can no longer finish.
 *
 * An overload begins with a refusal, or with a slow batch that could be smaller. A single call may be slow because it waits for a lock,
 * so it counts only if it misses its deadline in a crowd.
 * Source: Chiu & Jain, "Analysis of the Increase and Decrease Algorithms for Congestion Avoidance in Computer Networks", 1989.
 */
export class AdmissionWindow {
  size: number;
  private readonly serviceTime = new ServiceTime();

  constructor(
    private readonly bounds: WindowBounds,
    /** Time at which work last ended before its deadline. If none does, the cause is an outage, and a smaller window would not help. */
    private readonly progress = { atUs: -Infinity },
  ) {
    this.size = bounds.max;
  }

  record({ call, startUs, load, bytes = 0, callCount = 0, wasRefused = false }: EndedWork, nowUs: number): void {
    const { min, max, growth } = this.bounds;
    const slowness = Math.max((nowUs - startUs) / (TARGET_SHARE * call.timeoutUs), wasRefused ? REFUSAL_SLOWNESS : 0);
    const isLate = nowUs >= call.deadlineUs;
    const isCrowdedOut = isLate && callCount >= CROWD && this.progress.atUs > startUs - 4 * call.timeoutUs;
    if (!isLate) this.progress.atUs = nowUs;
    if (slowness > 1 && (wasRefused || bytes > min || isCrowdedOut || this.size < max))
      this.size = Math.max(min, Math.min(this.size, Math.floor(load / slowness)));
    else if (!isLate && slowness < 1 / 2) this.size = Math.min(max, this.size + growth(this.size));
    this.serviceTime.record(nowUs - startUs);
  }

  narrow(): void {
    this.size = Math.max(this.bounds.min, this.size - 1);
  }

  /** Reports whether to refuse a waiting call. The last one displaces nobody, so it may always try. */
  refuses(call: Call, followerCount: number, nowUs: number): boolean {
    return followerCount > 0 && this.serviceTime.isTooLate(call, nowUs);
  }

  /** Makes the window whole, because no call is left. */
  reset(): void {
    this.size = this.bounds.max;
  }
}
