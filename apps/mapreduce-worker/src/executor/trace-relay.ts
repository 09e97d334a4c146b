import type { Span, Tracer } from '@synod/runtime';

/**
 * Tracer of an executor. It records nothing, and only puts the trace context of the running attempt on the requests to the store. The spans
 * of the storage nodes then lie directly below the attempt's span. An exporter would need the collector's credentials, which user code
 * must not see.
 */
export class TraceRelay implements Tracer {
  private attempt: Span | undefined;

  /** Sets the trace context of the running attempt; undefined if the attempt is not traced. */
  follow(traceparent: string | undefined): void {
    this.attempt = traceparent === undefined ? undefined : unrecorded(traceparent);
  }

  active(): Span | undefined {
    return this.attempt;
  }

  resume(): undefined {
    return undefined;
  }

  within<T>(_span: unknown, work: () => T): T {
    return work();
  }

  shared<T>(_callers: unknown, work: () => T): T {
    return work();
  }
}

function unrecorded(traceparent: string): Span {
  const [, traceId = ''] = traceparent.split('-');
  const span: Span = { traceId, traceparent, child: () => span, during: (work) => work(), end: () => undefined };
  return span;
}
