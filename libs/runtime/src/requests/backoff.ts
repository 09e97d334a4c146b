import { type Call, pause, type WaitPorts } from '../call';
import type { SynodError } from '../errors';
import type { Random } from '../random/random';

/** Bounds of the pauses of every call to the cluster. With longer pauses, clients would notice a new leader too late. */
const PAUSE_MIN_US = 8_000;
const PAUSE_MAX_US = 256_000;
/** Factor by which a pause is longer after `overloaded`. */
const OVERLOADED_FACTOR = 4;

/**
 * Randomized exponential backoff. The upper bound on the delay doubles with each retry, up to `maxUs`.
 * Source: "full jitter" in Brooker, "Exponential Backoff And Jitter", AWS 2015.
 */
export class Backoff {
  constructor(
    private readonly ports: WaitPorts & { readonly random: Random },
    private boundUs = PAUSE_MIN_US,
    private readonly maxUs = PAUSE_MAX_US,
  ) {}

  /** Waits before the next retry, but not beyond the end of the call. */
  pause(call: Call, cause?: SynodError): Promise<void> {
    return pause(this.ports, call, this.nextUs() * (cause?.kind === 'overloaded' ? OVERLOADED_FACTOR : 1));
  }

  /** Returns the length of the next pause. */
  nextUs(): number {
    const delayUs = 1 + this.ports.random.below(this.boundUs);
    this.boundUs = Math.min(this.maxUs, this.boundUs * 2);
    return delayUs;
  }
}
