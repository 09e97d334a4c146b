import type { Log, SpanAttributes, SpanKind } from '@synod/runtime';

export interface CollectorOptions {
  /** Default of `service.name`. OTEL_SERVICE_NAME wins. */
  readonly service?: string;
  /** Default of `service.instance.id`. */
  readonly instance?: string;
  /** Whether to send spans to the tracer provider that the application has registered, instead of exporting them. */
  readonly usesApplicationProvider?: boolean;
  readonly log: Pick<Log, 'info' | 'warn'>;
}

/** Span counts since startup. Spans that have ended but are not exported are either waiting for the next export or were dropped. */
export interface SpanCounts {
  ended: number;
  exported: number;
}

/** Destination of the spans of sampled OpenTelemetry traces. Its methods return undefined for a span that is not sampled. */
export interface Collector {
  readonly counts: Readonly<SpanCounts>;
  /** Starts the span of a call from the application, below the application's active span, or else below `parent`. */
  begin(name: string, attributes: SpanAttributes, parent: CollectedSpan | undefined): CollectedSpan | undefined;
  /** Starts a span below a span of another process. */
  resume(traceparent: string, name: string, attributes: SpanAttributes, kind?: SpanKind): CollectedSpan | undefined;
  /** Exports the remaining spans. Never rejects, and does not wait long for a dead collector. */
  close(): Promise<void>;
}

/** Span as OpenTelemetry records it. */
export interface CollectedSpan {
  readonly traceId: string;
  /** W3C `traceparent` for the children of this span. */
  readonly traceparent: string;
  child(name: string, attributes: SpanAttributes, kind?: SpanKind): CollectedSpan | undefined;
  set(attributes: SpanAttributes): void;
  link(other: CollectedSpan): void;
  /** Calls `work` with this span as the parent of the application's own spans. */
  around<T>(work: () => T): T;
  end(failure?: string): void;
}
