import { openTracing, type Tracing } from '@synod/tracing';
import type { MetricSet } from './metric-set';
import type { ServiceLog } from './service-log';

/**
 * Returns the tracer of a node; undefined unless the OTEL_* variables switch tracing on. Adds trace ids to the log, and exports the number
 * of spans as a metric. The caller must close the result.
 */
export function nodeTracing(
  { service, node }: { readonly service: string; readonly node: string },
  log: ServiceLog,
  metrics: MetricSet,
): Tracing | undefined {
  const tracing = openTracing({ service: `synod-${service}`, instance: node, log });
  if (tracing === undefined) return undefined;
  log.addTraceIds(tracing);
  metrics.counter('synod_spans_total', 'Spans that ended, and those that the collector took.', ['state'], () =>
    (['ended', 'exported'] as const).map((state) => ({ labels: { state }, value: tracing.counts[state] })),
  );
  log.info('tracing is on');
  return tracing;
}
