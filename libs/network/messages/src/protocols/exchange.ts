// Parts that the codecs of all request streams share.
import type { Codec, Numbered } from '@synod/runtime';
import type { MessageCodec } from '../protobuf/message-codec';
import type { Message } from '../requests/declaration';
import { required } from '../protobuf/required';
import { WireError } from '../protobuf/wire-error';

/** Returns an encoder from one function for each kind. A missing kind does not compile. */
export function toWireByKind<Body extends Message, Wire extends { id?: number }>(encoders: {
  readonly [K in Body['kind']]: (body: Extract<Body, { readonly kind: K }>) => Wire;
}): (numbered: Numbered<Body>) => Wire {
  return ({ id, body }) => {
    const message = encoders[body.kind as Body['kind']](body as never);
    message.id = id;
    return message;
  };
}

/** Returns a decoder from one function for each member of the oneof `body`. @param name name of the message in errors */
export function fromWireByMember<Wire extends { readonly body?: string & keyof Wire }, Body>(
  name: string,
  decoders: { readonly [M in NonNullable<Wire['body']>]: (member: NonNullable<Wire[M]>) => Body },
): (message: Wire) => Body {
  return (message) => {
    const member = message.body as NonNullable<Wire['body']> | undefined;
    if (member === undefined) throw new WireError(`${name} has no body that this release knows`);
    return decoders[member](required(message[member], member) as never);
  };
}

/** Fields of a batch of requests on a stream that carries time limits and cancellations. */
interface WireBatch<Wire> {
  requests: Wire[];
  clusterId?: string;
  timeoutsMs: number[];
  cancelledIds: number[];
  origins: string[];
}

/** @param cancellation see `RequestProtocol.cancellation` */
export function requestCodec<Body, Input, Output extends { readonly id: number; readonly traceparent: string }>(
  batches: MessageCodec<WireBatch<NoInfer<Input>>, WireBatch<Output>>,
  toWire: (request: Numbered<Body>) => Input,
  fromWire: (message: Output) => Body,
  cancellation: Body,
): Codec<Numbered<Body>> {
  const traced = withTraceparent(toWire);
  return {
    encode(batch) {
      const requests = batch.filter(({ cancels }) => cancels === undefined);
      // The id of the last request is valid for all, because a client's cluster id never changes once it is known.
      const clusterId = requests.at(-1)?.clusterId;
      const timeoutsMs = requests.map(({ timeoutMs = 0 }) => timeoutMs);
      return batches.encode({
        requests: requests.map(traced),
        ...(clusterId !== undefined && { clusterId }),
        timeoutsMs: timeoutsMs.some(Boolean) ? timeoutsMs : [],
        origins: originsOf(requests),
        cancelledIds: batch.filter(({ cancels }) => cancels).map(({ id }) => id),
      });
    },
    decode(bytes) {
      const { requests, clusterId, timeoutsMs, cancelledIds, origins } = batches.decode(bytes);
      const batch = requests.map((message, index): Numbered<Body> => ({
        id: message.id,
        body: fromWire(message),
        clusterId,
        traceparent: message.traceparent || undefined,
        timeoutMs: timeoutsMs[index] || undefined,
        origin: (origins[index] ?? origins.at(-1)) || undefined,
      }));
      for (const id of cancelledIds) batch.push({ id, body: cancellation, cancels: true });
      return batch;
    },
  };
}

/** Returns the origins of a batch without the repeats at its end. A client without a name thus sends none. */
function originsOf(requests: readonly Numbered<unknown>[]): string[] {
  const origins = requests.map(({ origin = '' }) => origin);
  while (origins.length > 0 && origins.at(-1) === (origins.at(-2) ?? '')) origins.pop();
  return origins;
}

export function responseCodec<Body, Input, Output extends { readonly id: number }>(
  batches: MessageCodec<{ responses: NoInfer<Input>[] }, { responses: Output[] }>,
  toWire: (response: Numbered<Body>) => Input,
  fromWire: (message: Output) => Body,
): Codec<Numbered<Body>> {
  return {
    encode: (batch) => batches.encode({ responses: batch.map(toWire) }),
    decode: (bytes) => batches.decode(bytes).responses.map((message) => ({ id: message.id, body: fromWire(message) })),
  };
}

/** Wraps a request encoder so that it adds each request's trace context. A request without a trace context is encoded unchanged. */
export function withTraceparent<Body, Wire>(
  toWire: (request: Numbered<Body>) => Wire,
): (request: Numbered<Body>) => Wire {
  return (request) => {
    const { traceparent } = request;
    return traceparent === undefined ? toWire(request) : { ...toWire(request), traceparent };
  };
}
