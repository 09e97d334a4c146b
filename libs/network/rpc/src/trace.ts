import { AsyncLocalStorage } from 'node:async_hooks';
import { randomBytes } from 'node:crypto';
import { partsOfContext, traceContext, traceIdOf } from '@synod/runtime';

/** gRPC metadata key for the trace id. In a request, it asks for the story of the call. Every response has it. */
export const TRACE_ID_KEY = 'x-trace-id';

/** gRPC metadata key with which a node passes on the trace id of the call that it serves. The id only marks log lines. */
export const LOG_ID_KEY = 'synod-log-id';

/** gRPC metadata keys for the two parts of a trace context. */
const TRACEPARENT_KEY = 'traceparent';
const STORIES_KEY = 'synod-stories';

interface Headers {
  metadata(key: string): string | undefined;
}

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

/** Returns the trace id that a call carries, or else a new one. */
export function traceIdFrom(call: Headers): string {
  return idIn(call, TRACE_ID_KEY) ?? idIn(call, LOG_ID_KEY) ?? freshTraceId();
}

/** Returns the trace context that a call carries; undefined if the call is not traced. */
export function contextFrom(call: Headers): string | undefined {
  return traceContext(
    call.metadata(TRACEPARENT_KEY)?.split(';')[0],
    idIn(call, TRACE_ID_KEY) ?? call.metadata(STORIES_KEY),
  );
}

/** Returns the metadata that carries a trace context. The header `traceparent` keeps its standard form, for proxies. */
export function contextMetadata(context: string): Record<string, string> {
  const { traceparent, stories } = partsOfContext(context);
  return { ...(traceparent && { [TRACEPARENT_KEY]: traceparent }), ...(stories && { [STORIES_KEY]: stories }) };
}

/** Returns the first id of a header. HTTP joins repeated headers with a comma and a space, and delivers UTF-8 byte by byte. */
function idIn(call: Headers, key: string): string | undefined {
  const text = call.metadata(key)?.split(', ', 1)[0];
  return text ? traceIdOf(Buffer.from(text, 'latin1').toString()) : undefined;
}

/** Returns a new trace id, made of a random prefix and a counter. This is faster than generating random bytes for every id. */
function freshTraceId(): string {
  if (fresh === undefined || fresh.next === FRESH_MAX) fresh = { start: randomBytes(4).toString('hex'), next: 0 };
  return fresh.start + (fresh.next++).toString(16).padStart(8, '0');
}
