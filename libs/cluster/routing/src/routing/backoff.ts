import type { Random, Timers } from '@synod/runtime';

/**
 * Randomized exponential backoff. The upper bound on the delay doubles with each retry, up to `maxUs`.
 * Source: "full jitter" in Brooker, "Exponential Backoff And Jitter", AWS 2015.
 */
export class Backoff {
  private boundUs: number;

  constructor(
    private readonly ports: { readonly timers: Timers; readonly random: Random },
    minUs: number,
    private readonly maxUs: number,
  ) {
    this.boundUs = minUs;
  }

  /**
   * Waits before the next retry.
   * @param atMostUs maximum length of the pause, in microseconds
   */
  pause(atMostUs: number): Promise<void> {
    const us = Math.min(1 + this.ports.random.below(this.boundUs), Math.max(0, atMostUs));
    this.boundUs = Math.min(this.maxUs, this.boundUs * 2);
    return new Promise((resolve) => {
      this.ports.timers.after(us, resolve);
    });
  }
}
