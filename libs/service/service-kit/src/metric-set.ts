import { Counter, Gauge, type Registry } from 'prom-client';
import { Durations, registerHistogram } from './durations';

/** Value of a metric for one set of labels. */
export interface Reading<L extends string> {
  readonly labels: Readonly<Record<L, string>>;
  readonly value: number;
}

/** Returns the current values of a metric, one for each set of labels. */
export type ReadMetric<L extends string> = () => readonly Reading<L>[] | Promise<readonly Reading<L>[]>;

const DURATION_BUCKETS = [0.0001, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1];

/** Set of metrics in a Prometheus registry. Gauges and counters are sampled on each scrape. */
export class MetricSet {
  constructor(protected readonly registry: Registry) {}

  gauge<L extends string>(name: string, help: string, labelNames: readonly L[], read: ReadMetric<L>): void {
    const gauge: Gauge = new Gauge({
      name,
      help,
      labelNames,
      registers: [this.registry],
      collect: async () => {
        const readings = await read();
        gauge.reset();
        for (const { labels, value } of readings) gauge.set(labels, value);
      },
    });
  }

  /** Adds a counter. The values that `read` returns must never decrease. */
  counter<L extends string>(name: string, help: string, labelNames: readonly L[], read: ReadMetric<L>): void {
    const counter: Counter = new Counter({
      name,
      help,
      labelNames,
      registers: [this.registry],
      collect: async () => {
        const readings = await read();
        counter.reset();
        for (const { labels, value } of readings) counter.inc(labels, value);
      },
    });
  }

  /**
   * Adds a histogram of durations. `observe` takes a duration in seconds.
   * @param buckets upper limits of the buckets, in seconds
   */
  histogram(name: string, help: string, buckets = DURATION_BUCKETS): { observe(seconds: number): void } {
    const durations = new Durations(buckets);
    registerHistogram(this.registry, name, help, () => durations.samples(name));
    return durations;
  }
}
