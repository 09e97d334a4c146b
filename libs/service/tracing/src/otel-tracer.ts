import { AsyncLocalStorage } from 'node:async_hooks';
import * as otel from '@opentelemetry/api';
import { parseTraceParent } from '@opentelemetry/core';
import { failureName, type Span, type SpanAttributes, type SpanKind, type Traced } from '@synod/runtime';
import type { SpanCounts, Tracing } from './tracing';

const KINDS = { client: otel.SpanKind.CLIENT, server: otel.SpanKind.SERVER, internal: otel.SpanKind.INTERNAL };

/**
 * Implementation of `Tracer` on top of OpenTelemetry. It tracks the active span separately from the application's context. Otherwise a
 * client's background work would be attributed to the application span that was active during `connect`.
 */
export class OtelTracer implements Tracing {
  /**
   * Active span. `AsyncLocalStorage` starts tracking promises only at its first `run`, so it costs nothing before the first sampled
   * request.
   */
  private readonly current = new AsyncLocalStorage<OtelSpan | undefined>();

  constructor(
    private readonly tracer: otel.Tracer,
    readonly counts: SpanCounts,
    private readonly flush: () => Promise<void>,
  ) {}

  active(): OtelSpan | undefined {
    const span = this.current.getStore();
    return span?.isOpen === true ? span : undefined;
  }

  begin(name: string, attributes: SpanAttributes): Span | undefined {
    const context = otel.context.active();
    // Without a context manager of the application, a call inside a transaction still belongs to that transaction.
    const parent = otel.trace.getSpan(context) === undefined ? (this.active()?.context ?? context) : context;
    const span = this.start(parent, name, attributes, 'client');
    return span.isOpen ? span : undefined;
  }

  resume(
    traceparent: string | undefined,
    name: string,
    attributes?: SpanAttributes,
    kind?: SpanKind,
  ): Span | undefined {
    const remote = traceparent === undefined ? null : parseTraceParent(traceparent);
    if (remote === null || (remote.traceFlags & otel.TraceFlags.SAMPLED) === 0) return undefined;
    const parent = otel.trace.setSpanContext(otel.ROOT_CONTEXT, { ...remote, isRemote: true });
    const span = this.start(parent, name, attributes, kind);
    return span.isOpen ? span : undefined;
  }

  within<T>(span: Span | undefined, work: () => T): T {
    return this.current.run(span as OtelSpan | undefined, work);
  }

  shared<T>(callers: readonly Traced[], work: () => T): T {
    let first: OtelSpan | undefined;
    for (const { span } of callers) {
      if (!(span instanceof OtelSpan) || !span.isOpen || span === first) continue;
      if (first === undefined) first = span;
      else span.link(first);
    }
    return this.within(first, work);
  }

  close(): Promise<void> {
    this.current.disable();
    return this.flush();
  }

  start(parent: otel.Context, name: string, attributes: SpanAttributes = {}, kind?: SpanKind): OtelSpan {
    const span = this.tracer.startSpan(name, { attributes, kind: KINDS[kind ?? 'internal'] }, parent);
    return new OtelSpan(this, span, otel.trace.setSpan(parent, span));
  }
}

class OtelSpan implements Span {
  constructor(
    private readonly tracer: OtelTracer,
    private readonly span: otel.Span,
    readonly context: otel.Context,
  ) {}

  /** Whether the span is sampled and has not ended. */
  get isOpen(): boolean {
    return this.span.isRecording();
  }

  get traceId(): string {
    return this.span.spanContext().traceId;
  }

  get traceparent(): string {
    const { traceId, spanId, traceFlags } = this.span.spanContext();
    return `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, '0')}`;
  }

  child(name: string, attributes?: SpanAttributes, kind?: SpanKind): Span {
    return this.tracer.start(this.context, name, attributes, kind);
  }

  link(other: OtelSpan): void {
    this.span.addLink({ context: other.span.spanContext() });
  }

  async during<T>(work: () => Promise<T>): Promise<T> {
    try {
      // The application's context gets the span too, so that the application's spans inside a transaction are children of the transaction.
      return await otel.context.with(this.context, () => this.tracer.within(this, work));
    } catch (error) {
      this.end(failureName(error));
      throw error;
    } finally {
      this.end();
    }
  }

  end(failure?: string, attributes?: SpanAttributes): void {
    if (!this.isOpen) return;
    if (attributes !== undefined) this.span.setAttributes(attributes);
    if (failure !== undefined)
      this.span.setAttribute('error.type', failure).setStatus({ code: otel.SpanStatusCode.ERROR, message: failure });
    this.span.end();
    this.tracer.counts.ended++;
  }
}
