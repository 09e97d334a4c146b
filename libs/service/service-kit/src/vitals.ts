import { statfs } from 'node:fs/promises';
import type { nodeV1 } from '@synod/messages';
import { type Cancel, type Clock, spaceOf, systemClock, systemTimers, type Timers } from '@synod/runtime';
import { LoopDelay } from './loop-delay';

/** Length of the period that one sample covers. */
const PERIOD_MS = 5_000;
/** Number of samples that a node keeps: one hour. */
const SAMPLES_MAX = 720;
/** Maximum time by which a timer may fire before its wall-clock deadline. */
const EARLY_MS_MAX = 50;
/** Number of latency buckets for each doubling of the latency. */
const BUCKETS_PER_DOUBLING = 4;
/** Number of latency buckets. The last one ends at about two minutes. */
const BUCKET_COUNT = 27 * BUCKETS_PER_DOUBLING + 1;

export type WorkKind = 'read' | 'write' | 'commit' | 'coordination';

/**
 * Last hour of a node's memory, event-loop delay, rates and latencies. The node keeps this history itself, so that nothing has to watch the
 * node until an operator looks (decision 0051).
 */
export class Vitals {
  readonly loop = new LoopDelay();
  private readonly startedMs: number;
  private readonly samples: (nodeV1.Sample & { timeMs: number })[] = [];
  /** Number of operations in each latency bucket, for the current period. */
  private readonly current = new Map<WorkKind, Uint32Array>();
  /** Longest delay of the event loop in the current period. */
  private loopDelayUs = 0;
  private cancel: Cancel = () => undefined;

  /** Starts to take samples. The caller must call `stop`. */
  constructor(
    private readonly dataDir: string,
    private readonly time: { readonly clock: Clock; readonly timers: Timers } = {
      clock: systemClock,
      timers: systemTimers,
    },
  ) {
    this.startedMs = Math.round(time.clock.wallMs());
    this.loop.onSample((delayUs) => (this.loopDelayUs = Math.max(this.loopDelayUs, delayUs)));
    this.sampleLater();
  }

  /** Records the latency of a finished request. `count` is the number of operations in the request. */
  record(kind: WorkKind, elapsedUs: number, count = 1): void {
    let buckets = this.current.get(kind);
    if (buckets === undefined) this.current.set(kind, (buckets = new Uint32Array(BUCKET_COUNT)));
    const index = Math.min(Math.ceil(BUCKETS_PER_DOUBLING * Math.log2(Math.max(1, elapsedUs))), BUCKET_COUNT - 1);
    buckets[index] = (buckets[index] ?? 0) + count;
  }

  /** Returns the current readings, and the samples after the given time. */
  async report(afterMs: number): Promise<nodeV1.GetVitalsResponse> {
    const disk = await statfs(this.dataDir).then(spaceOf, () => undefined);
    return {
      nowMs: Math.round(this.time.clock.wallMs()),
      startedMs: this.startedMs,
      memoryBytes: process.memoryUsage.rss(),
      ...(disk && { diskFreeBytes: disk.freeBytes, diskTotalBytes: disk.totalBytes }),
      samples: this.samples.filter(({ timeMs }) => timeMs > afterMs),
    };
  }

  stop(): void {
    this.cancel();
    this.loop.stop();
  }

  /** Schedules the next sample for a wall-clock multiple of `PERIOD_MS`, so that the samples of all nodes cover the same periods. */
  private sampleLater(): void {
    const leftMs = PERIOD_MS - (this.time.clock.wallMs() % PERIOD_MS);
    // A timer may fire slightly early. The same period must not end twice.
    const waitMs = leftMs < EARLY_MS_MAX ? leftMs + PERIOD_MS : leftMs;
    this.cancel = this.time.timers.after(waitMs * 1_000, () => {
      this.sample();
      this.sampleLater();
    });
  }

  private sample(): void {
    this.samples.push({
      timeMs: Math.round(this.time.clock.wallMs()),
      memoryBytes: process.memoryUsage.rss(),
      loopDelayMs: Math.round(this.loopDelayUs / 1_000),
      work: [...this.current].map(([kind, buckets]) => workOf(kind, buckets)),
    });
    if (this.samples.length > SAMPLES_MAX) this.samples.shift();
    this.current.clear();
    this.loopDelayUs = 0;
  }
}

function workOf(kind: WorkKind, buckets: Uint32Array): nodeV1.Work {
  const used = [...buckets.keys()].filter((index) => buckets[index] !== 0);
  const latencyCounts = used.map((index) => buckets[index] ?? 0);
  return {
    kind,
    count: latencyCounts.reduce((sum, count) => sum + count, 0),
    latencyBoundsUs: used.map((index) => Math.ceil(2 ** (index / BUCKETS_PER_DOUBLING))),
    latencyCounts,
  };
}
