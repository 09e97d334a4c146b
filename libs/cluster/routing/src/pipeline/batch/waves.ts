import { BatchSpacing, type Clock, type Timers, type Tracer } from '@synod/runtime';

/**
 * Maximum time that a wave (batch) of requests waits for the previous wave. The limit keeps an unavailable shard from blocking requests to
 * other shards.
 */
const WAVE_US_MAX = 50_000;
/**
 * Maximum number of request batches (waves) that may be sent while a costly request, such as a commit, waits. A delay of two batches lets
 * newer transactions reach their commit too, so the commits are sent together. The waves in flight share this number, so it shrinks with
 * the distance.
 */
const SKIPS_MAX = 2;

/** Number of unfinished calls from which a client sends in waves. Below it, there is too little to share. */
export const BUSY_CALLS = 8;

/** Cost class of a request. Normal requests are sent first. Costly requests are delayed, so that they form larger batches. */
export type Cost = 'normal' | 'costly';

/**
 * Sends requests in batches, called waves. New requests wait until the current wave is answered, and then form the next wave. Servers can
 * handle a whole wave with one round of messages and one disk sync. Far from the servers, waves overlap (`BatchSpacing`).
 */
export class Waves {
  private readonly waiting: Record<Cost, (() => Promise<void>)[]> = { normal: [], costly: [] };
  private skips = 0;
  private running = false;
  private readonly timers: Timers;
  private readonly spacing: BatchSpacing;

  constructor(
    { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
    roundTripUs: () => number,
    private readonly tracer?: Tracer,
  ) {
    this.timers = timers;
    this.spacing = new BatchSpacing(clock, roundTripUs, WAVE_US_MAX);
  }

  /** Calls `send` when its wave (batch of requests) starts, and returns the result of `send`. */
  join<T>(send: () => Promise<T>, cost: Cost = 'normal'): Promise<T> {
    if (this.tracer?.isTracing === true) send = inCallersTrace(this.tracer, send);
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
    const skipsMax = Math.floor(SKIPS_MAX / this.spacing.depth);
    const skip = normal.length > 0 && costly.length > 0 && this.skips < skipsMax;
    this.skips = skip ? this.skips + 1 : 0;
    return normal.splice(0).concat(skip ? [] : costly.splice(0));
  }

  private sendWave(): Promise<void> {
    return new Promise((resolve) => {
      const startUs = this.spacing.started();
      const cancel = this.timers.after(this.spacing.waitUs, resolve);
      const answered = Promise.all(this.takeWave().map((send) => send()));
      void answered.then(() => {
        this.spacing.ended(startUs);
        cancel();
        resolve();
      });
    });
  }
}

/**
 * Binds `send` to the active span. Otherwise, all requests of a batch (wave) would appear in the trace of the caller that started the
 * batch.
 */
function inCallersTrace<T>(tracer: Tracer, send: () => T): () => T {
  const span = tracer.active();
  return () => tracer.within(span, send);
}
