import * as otel from '@opentelemetry/api';
import { parseTraceParent } from '@opentelemetry/core';
import type { SpanAttributes, SpanKind } from '@synod/runtime';
import type { CollectedSpan, Collector, SpanCounts } from './collector';

const KINDS = { client: otel.SpanKind.CLIENT, server: otel.SpanKind.SERVER, internal: otel.SpanKind.INTERNAL };

/** Implementation of `Collector` on top of OpenTelemetry. */
export class OtelCollector implements Collector {
  constructor(
    private readonly tracer: otel.Tracer,
    readonly counts: SpanCounts,
    readonly close: () => Promise<void>,
  ) {}

  begin(name: string, attributes: SpanAttributes, parent: CollectedSpan | undefined): CollectedSpan | undefined {
    const context = otel.context.active();
    // Without a context manager of the application, a call inside a transaction still belongs to that transaction.
    if (parent !== undefined && otel.trace.getSpan(context) === undefined)
      return parent.child(name, attributes, 'client');
    return this.start(context, name, attributes, 'client');
  }

  resume(traceparent: string, name: string, attributes: SpanAttributes, kind?: SpanKind): CollectedSpan | undefined {
    const remote = parseTraceParent(traceparent);
    if (remote === null || (remote.traceFlags & otel.TraceFlags.SAMPLED) === 0) return undefined;
    const parent = otel.trace.setSpanContext(otel.ROOT_CONTEXT, { ...remote, isRemote: true });
    return this.start(parent, name, attributes, kind);
  }

  start(parent: otel.Context, name: string, attributes: SpanAttributes, kind?: SpanKind): CollectedSpan | undefined {
    const span = this.tracer.startSpan(name, { attributes, kind: KINDS[kind ?? 'internal'] }, parent);
    return span.isRecording() ? new OtelSpan(this, span, otel.trace.setSpan(parent, span)) : undefined;
  }
}

class OtelSpan implements CollectedSpan {
  constructor(
    private readonly collector: OtelCollector,
    private readonly span: otel.Span,
    private readonly context: otel.Context,
  ) {}

  get traceId(): string {
    return this.span.spanContext().traceId;
  }

  get traceparent(): string {
    const { traceId, spanId, traceFlags } = this.span.spanContext();
    return `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, '0')}`;
  }

  child(name: string, attributes: SpanAttributes, kind?: SpanKind): CollectedSpan | undefined {
    return this.collector.start(this.context, name, attributes, kind);
  }

  set(attributes: SpanAttributes): void {
    this.span.setAttributes(attributes);
  }

  link(other: CollectedSpan): void {
    this.span.addLink({ context: (other as OtelSpan).span.spanContext() });
  }

  around<T>(work: () => T): T {
    return otel.context.with(this.context, work);
  }

  end(failure?: string): void {
    if (failure !== undefined)
      this.span.setAttribute('error.type', failure).setStatus({ code: otel.SpanStatusCode.ERROR, message: failure });
    this.span.end();
    this.collector.counts.ended++;
  }
}
