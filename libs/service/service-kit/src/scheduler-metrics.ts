import type { Scheduler } from '@synod/runtime';
import type { MetricSet } from './metric-set';

const LANES = ['read', 'write', 'long'] as const;

/** Adds the metrics that show an overload. */
export function exposeScheduler(metrics: MetricSet, scheduler: Scheduler): void {
  const { shedding } = scheduler;
  metrics.gauge('synod_overloaded', '1 during an overload, until 5 s after its last refusal.', [], () => [
    { labels: {}, value: Number(shedding.isOverloaded) },
  ]);
  metrics.counter('synod_requests_shed_total', 'Requests that were refused as overloaded.', ['request'], () =>
    [...shedding.totals].map(([request, value]) => ({ labels: { request }, value })),
  );
  metrics.counter(
    'synod_requests_abandoned_total',
    'Requests that were dropped because their callers had left.',
    [],
    () => [{ labels: {}, value: scheduler.abandoned }],
  );
  metrics.gauge('synod_requests_waiting', 'Requests that wait for the processor, by class of work.', ['lane'], () =>
    LANES.map((lane) => ({ labels: { lane }, value: scheduler.waitingIn(lane) })),
  );
}
