import type { Metric, Registry } from 'prom-client';

/** Line of a histogram in Prometheus's format. */
interface Sample {
  readonly metricName: string;
  readonly labels: object;
  readonly value: number;
}

/** Histogram of durations in plain numbers. Updating a prom-client histogram is too slow for the path of a request. */
export class Durations {
  /** Number of durations in each bucket, without those of the lower buckets. The last bucket has no upper limit. */
  private readonly counts: Float64Array;
  private seconds = 0;

  /** @param limits upper limits of the buckets, in seconds, ascending */
  constructor(private readonly limits: readonly number[]) {
    this.counts = new Float64Array(limits.length + 1);
  }

  observe(seconds: number): void {
    const { limits } = this;
    let bucket = 0;
    while (bucket < limits.length && seconds > (limits[bucket] as number)) bucket++;
    (this.counts[bucket] as number)++;
    this.seconds += seconds;
  }

  samples(name: string, labels: object = {}): Sample[] {
    let count = 0;
    const cumulative = Array.from(this.counts, (inBucket, index) => ({
      metricName: `${name}_bucket`,
      labels: { ...labels, le: this.limits[index] ?? '+Inf' },
      value: (count += inBucket),
    }));
    return [
      ...cumulative,
      { metricName: `${name}_sum`, labels, value: this.seconds },
      { metricName: `${name}_count`, labels, value: count },
    ];
  }
}

/** Adds a histogram whose samples are built when Prometheus scrapes them. */
export function registerHistogram(registry: Registry, name: string, help: string, samples: () => Sample[]): void {
  const histogram = { name, help, type: 'histogram' };
  registry.registerMetric({ ...histogram, get: () => ({ ...histogram, values: samples() }) } as unknown as Metric);
}
