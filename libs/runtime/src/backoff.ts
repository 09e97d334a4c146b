import { type Call, pause, type WaitPorts } from './call';
import type { Random } from './random';

/**
 * Randomized exponential backoff. The upper bound on the delay doubles with each retry, up to `maxUs`.
 * Source: "full jitter" in Brooker, "Exponential Backoff And Jitter", AWS 2015.
 */
export class Backoff {
  private boundUs: number;

  constructor(
    private readonly ports: WaitPorts & { readonly random: Random },
    minUs: number,
    private readonly maxUs: number,
  ) {
    this.boundUs = minUs;
  }

  /** Waits before the next retry, but not beyond the end of the call. */
  pause(call: Call): Promise<void> {
    const delayUs = 1 + this.ports.random.below(this.boundUs);
    this.boundUs = Math.min(this.maxUs, this.boundUs * 2);
    return pause(this.ports, call, delayUs);
  }
}
