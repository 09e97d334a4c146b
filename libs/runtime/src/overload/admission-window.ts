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
  /** Growth after a whole window of quick work. */
  readonly step: number;
}

/** Call or batch that has left its queue, and has now ended. */
export interface EndedWork {
  readonly call: Call;
  readonly startUs: number;
  /** Part of the window that this work has used. */
  readonly weight: number;
  /** Part of the window that was in use at `startUs`, with `weight`. */
  readonly load: number;
  /** Number of calls that run or wait. */
  readonly callCount: number;
  /** Whether a node has answered `overloaded`. */
  readonly wasRefused?: boolean;
}

/**
 * The admission rule of a client's queues: the amount of work that a queue lets out at once.
 *
 * An overload begins when a node refuses work, or when a call in a crowd misses its deadline. The window then shrinks until work takes a
 * quarter of its time limit, and grows while work takes less than an eighth. It is whole again when no call is left. Calls beyond the
 * window wait in order, and are refused once they can no longer finish.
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

  record({ call, startUs, weight, load, callCount, wasRefused = false }: EndedWork, nowUs: number): void {
    const { min, max, step } = this.bounds;
    const slowness = Math.max((nowUs - startUs) / (TARGET_SHARE * call.timeoutUs), wasRefused ? REFUSAL_SLOWNESS : 0);
    const isLate = nowUs >= call.deadlineUs;
    const isCrowdedOut = isLate && callCount >= CROWD && this.progress.atUs > startUs - 4 * call.timeoutUs;
    if (!isLate) this.progress.atUs = nowUs;
    if (slowness > 1 && (wasRefused || isCrowdedOut || this.size < max))
      this.size = Math.max(min, Math.min(this.size, Math.floor(load / slowness)));
    else if (!isLate && slowness < 1 / 2) this.size = Math.min(max, this.size + (step * weight) / this.size);
    this.serviceTime.record(nowUs - startUs);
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
