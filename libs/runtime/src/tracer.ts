/** Attributes of a span. They may contain ids and numbers, but never secrets, keys or values. */
export type SpanAttributes = Readonly<Record<string, string | number | undefined>>;

/** Role of a span in a call between processes. A span without a kind describes work inside one process. */
export type SpanKind = 'client' | 'server';

/** Timed step of a sampled trace. */
export interface Span {
  readonly traceId: string;
  /** W3C `traceparent` that makes the spans of another process children of this span. */
  readonly traceparent: string;
  child(name: string, attributes?: SpanAttributes, kind?: SpanKind): Span;
  /** Calls `work` with this span as the active span, and ends the span when the result settles. */
  during<T>(work: () => Promise<T>): Promise<T>;
  /**
   * Ends the span. Repeated calls do nothing.
   * @param failure short name of the failure, such as an error kind; absent after a success
   */
  end(failure?: string, attributes?: SpanAttributes): void;
}

/**
 * Interface for recording traces. A tracer exists only if tracing is on, and never in a simulation. Callers write
 * `tracer?.active()?.child(…)`, so that untraced work does not even evaluate the span's name and attributes.
 */
export interface Tracer {
  /**
   * Returns the span of the running work; undefined if the work is not traced. A span that has ended is never active. A timer or a
   * connection that outlives its first request therefore adds nothing to that request's trace.
   */
  active(): Span | undefined;
  /** Starts a span below a span of another process. Returns undefined if `traceparent` is absent, invalid or not sampled. */
  resume(traceparent: string | undefined, name: string, attributes?: SpanAttributes, kind?: SpanKind): Span | undefined;
  /**
   * Calls `work` with `span` as the active span; if `span` is undefined, no span is active. Queues use this method to resume the trace of a
   * waiting caller.
   */
  within<T>(span: Span | undefined, work: () => T): T;
  /**
   * Calls `work` once for a batch of callers. The work joins the trace of the first traced caller. The other callers' spans link to that
   * caller's span.
   */
  shared<T>(callers: readonly Traced[], work: () => T): T;
}

/** Queued work that remembers the span of its caller. */
export interface Traced {
  readonly span: Span | undefined;
}

/** Returns the attributes that name the server of a call. OpenTelemetry wants the port apart, and an IPv6 address without brackets. */
export function serverAttributes(address: string): SpanAttributes {
  const [, ipv6, host, port] = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(address) ?? [];
  if (port === undefined) return { 'server.address': address };
  return { 'server.address': ipv6 ?? host, 'server.port': Number(port) };
}

/**
 * Returns the kind of a `SynodError`, or the name of another error. The message stays out of traces, because it may quote a key. The
 * function avoids `instanceof`, because the tracer runs in a bundle of its own.
 */
export function failureName(error: unknown): string {
  const { kind, name } = (error ?? {}) as { kind?: unknown; name?: unknown };
  return [kind, name].find((text) => typeof text === 'string') ?? '_OTHER';
}
