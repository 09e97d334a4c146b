import type { ServiceHandlers } from '@synod/rpc';
import { type RefusalLog, SynodError, systemClock, systemRandom } from '@synod/runtime';
import { openCollector, SpanTracer, StepBook } from '@synod/tracing';
import type { MetricSet } from './metric-set';
import type { ServiceLog } from './service-log';

/**
 * Returns the tracer of a node. It logs the steps of calls with a trace id, and exports spans if the OTEL_* variables ask for that. The
 * caller must close the result.
 */
export function nodeTracer(
  { service, node }: { readonly service: string; readonly node: string },
  log: ServiceLog,
  metrics: MetricSet,
): SpanTracer {
  const collector = openCollector({ service: `synod-${service}`, instance: node, log });
  const tracer = new SpanTracer(new StepBook({ clock: systemClock, random: systemRandom, log: log.steps }), collector);
  log.addTraceIds(tracer);
  if (collector === undefined) return tracer;
  metrics.counter('synod_spans_total', 'Spans that ended, and those that the collector took.', ['state'], () =>
    (['ended', 'exported'] as const).map((state) => ({ labels: { state }, value: collector.counts[state] })),
  );
  log.info('tracing is on');
  return tracer;
}

/**
 * Returns the handlers of the gRPC service `TraceSteps`.
 * @param refusals log of refused calls in a secure cluster, which admits only consensus members; undefined to admit everybody
 */
export function stepsService(
  book: StepBook,
  refusals: Pick<RefusalLog, 'note'> | undefined,
): ServiceHandlers<'synod.trace.v1.TraceSteps'> {
  return {
    GetSteps: ({ traceId }, { node, method, peer }) => {
      if (refusals === undefined || node?.role === 'consensus') return book.stepsOf(traceId);
      refusals.note('permission-denied', { method, peer });
      throw new SynodError('permission-denied', 'only consensus members may read steps; call Trace/GetStory there');
    },
  };
}
