import type { Timers } from '@synod/runtime';

/** Maximum time for which a wave delays the next wave. A shard that is down must not stop the other shards. */
const WAVE_US_MAX = 50_000;
/** Maximum number of waves that a costly request skips. A new transaction needs two waves to reach its commit. */
const SKIPS_MAX = 2;

/** Kind of request. Costly requests let normal ones go first, so that more costly requests leave together. */
export type Cost = 'normal' | 'costly';

/**
 * Starts requests in waves. Requests that arrive during a wave start together when the wave has been answered. The servers then handle all
 * of them with one round of messages and one disk sync.
 */
export class Waves {
  private readonly waiting: Record<Cost, (() => Promise<void>)[]> = { normal: [], costly: [] };
  private skips = 0;
  private running = false;

  constructor(private readonly timers: Timers) {}

  /** Calls `send` at the start of a wave, and returns its result. */
  join<T>(send: () => Promise<T>, cost: Cost = 'normal'): Promise<T> {
    return new Promise((resolve, reject) => {
      this.waiting[cost].push(() => send().then(resolve, reject));
      if (!this.running) void this.run();
    });
  }

  private async run(): Promise<void> {
    this.running = true;
    while (this.waiting.normal.length + this.waiting.costly.length > 0) {
      // Let the callers that were just answered make their next calls.
      await new Promise<void>((resolve) => this.timers.after(0, resolve));
      await this.sendWave();
    }
    this.running = false;
  }

  private takeWave(): (() => Promise<void>)[] {
    const { normal, costly } = this.waiting;
    const skip = normal.length > 0 && costly.length > 0 && this.skips < SKIPS_MAX;
    this.skips = skip ? this.skips + 1 : 0;
    return normal.splice(0).concat(skip ? [] : costly.splice(0));
  }

  private sendWave(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.timers.after(WAVE_US_MAX, resolve);
      const answered = Promise.all(this.takeWave().map((send) => send()));
      void answered.then(cancel).then(resolve);
    });
  }
}
