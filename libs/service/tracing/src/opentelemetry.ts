// Entry point of the bundle opentelemetry.js, which only a process with tracing loads.
import { trace } from '@opentelemetry/api';
import { ExportResultCode } from '@opentelemetry/core';
import { OTLPTraceExporter } from '@opentelemetry/exporter-trace-otlp-proto';
import {
  defaultResource,
  detectResources,
  resourceAttributesEnvDetector,
  resourceFromAttributes,
  serviceNameEnvDetector,
} from '@opentelemetry/resources';
import { BatchSpanProcessor, type SpanExporter, TracerProvider } from '@opentelemetry/sdk-trace';
import { RELEASE } from '@synod/runtime';
import { OtelCollector } from './otel-collector';
import type { SpanCounts, Collector, CollectorOptions } from './collector';
import { batchingOfVariables, samplerOfVariables, spanLimitsOfVariables } from './trace-variables';

/** Name of the instrumentation scope. */
const SCOPE = 'synod';
/** Maximum time for the last export. A node must stop within 4 s, also if the collector is dead. */
const CLOSE_MS = 500;

/** Returns a collector whose spans go to the application's own provider. The application exports them. */
export function applicationCollector(): Collector {
  return new OtelCollector(trace.getTracer(SCOPE, RELEASE), { ended: 0, exported: 0 }, () => Promise.resolve());
}

/**
 * Returns a collector that exports its spans over OTLP. The standard variables set the address, the sampler and the size of the queue. The
 * provider is not registered globally, because one process may run several services, each under its own name.
 */
export function exportingCollector({ service, instance, log }: CollectorOptions): Collector {
  const counts = { ended: 0, exported: 0 };
  const own = service === undefined ? {} : { 'service.name': service, 'service.version': RELEASE };
  const exporter = reporting(new OTLPTraceExporter(), counts, log);
  const provider = new TracerProvider({
    resource: defaultResource()
      .merge(resourceFromAttributes({ ...own, ...(instance && { 'service.instance.id': instance }) }))
      .merge(detectResources({ detectors: [resourceAttributesEnvDetector, serviceNameEnvDetector] })),
    sampler: samplerOfVariables(),
    spanLimits: spanLimitsOfVariables(),
    spanProcessors: [new BatchSpanProcessor({ ...batchingOfVariables(), exporter })],
  });
  return new OtelCollector(provider.getTracer(SCOPE, RELEASE), counts, () => within(CLOSE_MS, provider.shutdown()));
}

/** Wraps an exporter so that it counts the exported spans, and logs the start and the end of an outage once. */
function reporting(exporter: SpanExporter, counts: SpanCounts, log: CollectorOptions['log']): SpanExporter {
  let failing = false;
  return {
    export: (spans, done) =>
      exporter.export(spans, (result) => {
        const failed = result.code !== ExportResultCode.SUCCESS;
        if (!failed) counts.exported += spans.length;
        if (failed && !failing)
          log.warn('the collector takes no spans, so they are dropped; check OTEL_EXPORTER_OTLP_ENDPOINT', {
            error: String(result.error),
          });
        if (!failed && failing) log.info('the collector takes spans again');
        failing = failed;
        done(result);
      }),
    shutdown: () => exporter.shutdown(),
  };
}

/** Waits until a promise settles, at most `ms` milliseconds. */
function within(ms: number, promise: Promise<void>): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    const settled = (): void => {
      clearTimeout(timer);
      resolve();
    };
    promise.then(settled, settled);
  });
}
