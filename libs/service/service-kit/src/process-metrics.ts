import { createHistogram, type Histogram } from 'node:perf_hooks';
import { collectDefaultMetrics, Gauge, type Registry } from 'prom-client';

/** Sampling period that keeps prom-client's own monitor of the event loop asleep, which has no switch: about 24 days. */
const NEVER_MS = 2 ** 31 - 1;

/** Statistics of the event loop's delay, under the names that prom-client gives them. */
const STATISTICS: Readonly<Record<string, (delays: Histogram) => number>> = {
  min: ({ min }) => min,
  max: ({ max }) => max,
  mean: ({ mean }) => mean,
  stddev: ({ stddev }) => stddev,
  p50: (delays) => delays.percentile(50),
  p90: (delays) => delays.percentile(90),
  p99: (delays) => delays.percentile(99),
};

/**
 * Registers the usual metrics of a Node.js process. The statistics of the event loop's delay cover the time since the last scrape.
 * @returns function that records a delay of the event loop, in microseconds
 */
export function exposeProcess(registry: Registry): (delayUs: number) => void {
  collectDefaultMetrics({ register: registry, eventLoopMonitoringPrecision: NEVER_MS });
  const histogram = createHistogram();
  // The first gauge sets all of them, so that they describe the same samples.
  const collect = (): void => {
    if (histogram.count === 0) return;
    for (const { gauge, read } of gauges) gauge.set(read(histogram) / 1e6);
    histogram.reset();
  };
  const gauges = Object.entries(STATISTICS).map(([statistic, read], index) => {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    const help = `Delay of the event loop since the last scrape: ${statistic}.`;
    registry.removeSingleMetric(name);
    return { read, gauge: new Gauge({ name, help, registers: [registry], ...(index === 0 && { collect }) }) };
  });
  return (delayUs) => histogram.record(Math.max(1, delayUs));
}
