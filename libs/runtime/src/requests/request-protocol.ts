import type { ErrorKind, ErrorReason } from '../errors';
import type { Span, SpanAttributes } from '../telemetry/tracer';
import type { Protocol } from '../network/transport';

/** Request or response tagged with a correlation id. Ids are unique per connection. */
export interface Numbered<T> {
  readonly id: number;
  readonly body: T;
  /** Id of the cluster that must handle the request. If the id is absent, any cluster accepts the request. */
  readonly clusterId?: string | undefined;
  /** Trace context of a request. Absent unless the request is traced. */
  readonly traceparent?: string | undefined;
  /** Application and user for which a request is sent; see origin.ts. */
  readonly origin?: string | undefined;
  /** Time for which the caller waits for the answer. Absent if the client names none, or if the protocol carries none. */
  readonly timeoutMs?: number | undefined;
  /** Whether the message only says that the caller of request `id` has left. It gets no response of its own. */
  readonly cancels?: true | undefined;
}

/** Request-response protocol. The server sends exactly one response per request. */
export interface RequestProtocol<Req, Res> extends Protocol<Numbered<Req>, Numbered<Res | ErrorResponse>> {
  /** Placeholder for the body of a cancellation. Only a protocol that has one carries time limits and cancellations. */
  readonly cancellation?: Req;
  /** Time within which the server answers a long poll. With it, the server sends no heartbeats, and only a later answer counts as silence. */
  readonly longPollUs?: number;
  /** Returns the size of a request's values if a full node may keep the request waiting, and otherwise 0. See `WriteCredit`. */
  readonly deferrableBytes?: (request: Req) => number;
  /** Returns the facts of a request or a response that its span shows. */
  readonly spanAttributes?: (message: Req | Res) => SpanAttributes;
}

/** `SynodError` in the form in which the server sends it to a client. */
export interface RemoteError {
  readonly kind: ErrorKind;
  readonly message: string;
  /** Address of the node to try instead. Only for errors of kind `not-leader`. */
  readonly hint?: string;
  readonly reason?: ErrorReason;
  /** Namespace whose quota is used up, or that is being dropped. */
  readonly namespace?: string;
  /** Id of the oldest request on which the server still works. Only in a heartbeat. */
  readonly oldestId?: number;
  /** Size of the large writes that the connection may have unanswered. Only in a heartbeat of a node that has no room for writes. */
  readonly creditBytes?: number;
}

/** Error response. The server may send it in place of any other response. The connection stays open for further requests. */
export interface ErrorResponse {
  readonly kind: 'error';
  readonly error: RemoteError;
}

/** Returns the name of a request in spans and metrics, such as `Storage/mutate`. */
export function requestName(protocol: string, kind: string): string {
  return `${protocol.slice(protocol.lastIndexOf('.') + 1, protocol.lastIndexOf('/'))}/${kind}`;
}

export function kindOf(request: unknown): string {
  return (request as { kind?: string }).kind ?? 'request';
}

/** Calls `exchange` in the span of a request, and adds the facts of the request and its response to the span. */
export function duringRequest<Req, Res, Answer extends Res | ErrorResponse>(
  span: Span,
  { spanAttributes }: Pick<RequestProtocol<Req, Res>, 'spanAttributes'>,
  request: Req,
  exchange: () => Promise<Answer>,
): Promise<Answer> {
  span.set({ 'synod.shard': (request as { shard?: number }).shard, ...spanAttributes?.(request) });
  return span.during(async () => {
    const answer = await exchange();
    if (kindOf(answer) === 'error') span.end((answer as ErrorResponse).error.kind);
    else span.set(spanAttributes?.(answer as Res) ?? {});
    return answer;
  });
}
