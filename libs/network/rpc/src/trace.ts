import { AsyncLocalStorage } from 'node:async_hooks';
import { randomBytes } from 'node:crypto';

/** gRPC metadata key for the trace id, in both requests and responses. */
export const TRACE_ID_KEY = 'x-trace-id';

/** gRPC metadata key for the W3C trace context. */
export const TRACEPARENT_KEY = 'traceparent';

/** Pattern for a valid trace id. Ids sent by clients are validated because they are written to logs. */
const TRACE_ID = /^[A-Za-z0-9_-]{1,64}$/;

/** Number of trace ids that are generated with one random prefix before a new prefix is chosen. */
const FRESH_MAX = 2 ** 32;

let fresh: { readonly start: string; next: number } | undefined;

const current = new AsyncLocalStorage<string>();

/** Returns the trace id of the current request; undefined outside of a request. Log lines and outgoing calls contain this id. */
export function currentTraceId(): string | undefined {
  return current.getStore();
}

/** Runs `work` with a trace id. The trace id also applies to everything asynchronous that `work` starts. */
export function withTraceId<T>(traceId: string, work: () => T): T {
  return current.run(traceId, work);
}

/** Returns the client's trace id if it is valid, otherwise a new one. */
export function traceIdFrom(received: string | undefined): string {
  return received !== undefined && TRACE_ID.test(received) ? received : freshTraceId();
}

/** Returns a new trace id, made of a random prefix and a counter. This is faster than generating random bytes for every id. */
function freshTraceId(): string {
  if (fresh === undefined || fresh.next === FRESH_MAX) fresh = { start: randomBytes(4).toString('hex'), next: 0 };
  return fresh.start + (fresh.next++).toString(16).padStart(8, '0');
}
