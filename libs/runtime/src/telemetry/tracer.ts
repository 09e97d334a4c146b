import { parseRelayed } from '../network/relayed-address';

/** Attributes of a span. They may contain ids and numbers, but never secrets, keys or values. */
export type SpanAttributes = Readonly<Record<string, string | number | undefined>>;

/** Role of a span in a call between processes. A span without a kind describes work inside one process. */
export type SpanKind = 'client' | 'server';

/** Timed step of a traced call: one that has a trace id, or that OpenTelemetry has sampled. */
export interface Span {
  readonly traceId: string;
  /** Context that makes the spans of another process children of this span; see `traceContext`. Empty if a limit has dropped the span. */
  readonly traceparent: string;
  child(name: string, attributes?: SpanAttributes, kind?: SpanKind): Span;
  /** Adds attributes, unless the span has ended. */
  set(attributes: SpanAttributes): void;
  /** Records the user whose call this span serves. That user may read the span and all spans below it. Only the first user counts. */
  identify(user: string): void;
  /** Calls `work` with this span as the active span, and ends the span when the result settles. */
  during<T>(work: () => Promise<T>): Promise<T>;
  /**
   * Ends the span. Repeated calls do nothing.
   * @param failure short name of the failure, such as an error kind; absent after a success
   */
  end(failure?: string, attributes?: SpanAttributes): void;
}

/**
 * Interface for recording traces. Callers write `tracer?.active()?.child(…)`, so that untraced work does not even evaluate the span's name
 * and attributes.
 */
export interface Tracer {
  /** Whether any span is open. Until one is, a frequent path may skip everything that serves tracing. */
  readonly isTracing: boolean;
  /**
   * Returns the span of the running work; undefined if the work is not traced. A span that has ended is never active. A timer or a
   * connection that outlives its first request therefore adds nothing to that request's trace.
   */
  active(): Span | undefined;
  /** Starts a span below a span of another process. Returns undefined if the context is absent, invalid or not sampled, and at a limit. */
  resume(context: string | undefined, name: string, attributes?: SpanAttributes, kind?: SpanKind): Span | undefined;
  /**
   * Calls `work` with `span` as the active span; if `span` is undefined, no span is active. Queues use this method to resume the trace of a
   * waiting caller.
   */
  within<T>(span: Span | undefined, work: () => T): T;
  /**
   * Calls `work` once for a batch of callers. The work joins the story of every caller. In OpenTelemetry, it joins the trace of the first
   * sampled caller, and the other callers' spans link to that caller's span.
   */
  shared<T>(callers: readonly Traced[], work: () => Promise<T>): Promise<T>;
}

/** Queued work that remembers the span of its caller. */
export interface Traced {
  readonly span: Span | undefined;
}

/** Maximum length of a trace id. */
const TRACE_ID_LENGTH_MAX = 64;

/**
 * Returns the trace id for a caller's text. Ids reach logs, terminals and pages, so they have only letters, digits, `-` and `_`. An id that
 * had to change ends in a hash of the text (FNV-1a), so that two Chinese or very long ids stay apart.
 */
export function traceIdOf(text: string): string {
  if (text.length <= TRACE_ID_LENGTH_MAX && /^[\w-]*$/.test(text)) return text;
  let hash = 0x81_1c_9d_c5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01_00_01_93);
  const end = `-${(hash >>> 0).toString(16).padStart(8, '0')}`;
  return text.slice(0, TRACE_ID_LENGTH_MAX - end.length).replaceAll(/[^\w-]/g, '_') + end;
}

/**
 * Returns the context that travels with a traced request, in its field `traceparent`; undefined if both parts are missing.
 * @param traceparent W3C context, for OpenTelemetry
 * @param stories trace id of a call from outside, or the place of a step in its stories
 */
export function traceContext(traceparent: string | undefined, stories: string | undefined): string | undefined {
  return stories ? `${traceparent ?? ''};${stories}` : traceparent;
}

/** Returns the parts of a `traceContext`. A missing part is empty. */
export function partsOfContext(context: string): { readonly traceparent: string; readonly stories: string } {
  const [traceparent = '', stories = ''] = context.split(';', 2);
  return { traceparent, stories };
}

/** Returns the attributes that name the server of a call. OpenTelemetry wants the port apart, and an IPv6 address without brackets. */
export function serverAttributes(address: string): SpanAttributes {
  const [, ipv6, host, port] = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(parseRelayed(address)?.node ?? address) ?? [];
  if (port === undefined) return { 'server.address': address };
  return { 'server.address': ipv6 ?? host, 'server.port': Number(port) };
}

/**
 * Returns the kind of a `SynodError`, or the name of another error. The message stays out of traces, because it may quote a key. The
 * function avoids `instanceof`, because a program may have two copies of the class.
 */
export function failureName(error: unknown): string {
  const { kind, name } = (error ?? {}) as { kind?: unknown; name?: unknown };
  return [kind, name].find((text) => typeof text === 'string') ?? '_OTHER';
}
