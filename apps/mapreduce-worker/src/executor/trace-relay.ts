import type { Span, Tracer } from '@synod/runtime';

/**
 * Tracer for an executor process. It only adds the running attempt's trace context to store requests, so the storage nodes' spans become
 * children of the attempt's span. It records no spans itself: exporting them would need the trace collector's credentials, which user code
 * must not see.
 */
export class TraceRelay implements Tracer {
  private attempt: Span | undefined;

  /** Sets the trace context of the running attempt; undefined if the attempt is not traced. */
  follow(traceparent: string | undefined): void {
    this.attempt = traceparent ? unrecorded(traceparent) : undefined;
  }

  get isTracing(): boolean {
    return this.attempt !== undefined;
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
  const ignore = (): void => undefined;
  const span: Span = {
    traceId: '',
    traceparent,
    child: () => span,
    during: (work) => work(),
    set: ignore,
    identify: ignore,
    end: ignore,
  };
  return span;
}
