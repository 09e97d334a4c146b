import type { Timers } from '@synod/runtime';

/** Maximum time for which a wave delays the next wave. A shard that is down must not stop the other shards. */
const WAVE_US_MAX = 50_000;

/**
 * Starts requests in waves. Requests that arrive during a wave start together when the wave has been answered. The servers then handle all
 * of them with one round of messages and one disk sync.
 */
export class Waves {
  private waiting: (() => Promise<void>)[] = [];
  private running = false;

  constructor(private readonly timers: Timers) {}

  /** Calls `send` at the start of the next wave, and returns its result. */
  join<T>(send: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.waiting.push(() => send().then(resolve, reject));
      if (!this.running) void this.run();
    });
  }

  private async run(): Promise<void> {
    this.running = true;
    while (this.waiting.length > 0) {
      // Let the callers that were just answered make their next calls.
      await new Promise<void>((resolve) => this.timers.after(0, resolve));
      await this.sendWave();
    }
    this.running = false;
  }

  private sendWave(): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.timers.after(WAVE_US_MAX, resolve);
      const answered = Promise.all(this.waiting.splice(0).map((send) => send()));
      void answered.then(cancel).then(resolve);
    });
  }
}
