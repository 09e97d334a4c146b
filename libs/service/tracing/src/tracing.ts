import type { Log, Span, SpanAttributes, Tracer } from '@synod/runtime';

export interface TracingOptions {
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

/** Tracer, with the methods that only its owner needs. */
export interface Tracing extends Tracer {
  readonly counts: Readonly<SpanCounts>;
  /**
   * Starts the span of a call from the application. The application's active span is the parent. Without one, the span starts a trace.
   * @returns undefined if the trace is not sampled
   */
  begin(name: string, attributes: SpanAttributes): Span | undefined;
  /** Exports the remaining spans. Never rejects, and does not wait long for a dead collector. */
  close(): Promise<void>;
}
