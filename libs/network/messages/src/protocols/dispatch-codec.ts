import type { ErrorResponse, Numbered } from '@synod/runtime';
import { POLL_US, type QueueRequest, type QueueResponse } from '../requests/dispatch';
import type { storageV1 } from '../gen/types';
import { fromWireByMember, requestCodec, responseCodec, toWireByKind } from './exchange';
import { messageCodec } from '../protobuf/message-codec';
import type { DeclaredProtocol } from '../requests/declaration';
import { QUEUE_REQUESTS } from '../requests/tables';
import { required } from '../protobuf/required';
import { errorFromWire, errorToWire } from './wire';
import { wireInt64 } from '../protobuf/wire-int64';

export function dispatchProtocol(): DeclaredProtocol<QueueRequest, QueueResponse> {
  const cancellation: QueueRequest = { kind: 'count', queue: '' };
  return {
    name: '/synod.storage.v1.Dispatch/Poll',
    requests: QUEUE_REQUESTS,
    cancellation,
    longPollUs: POLL_US,
    up: requestCodec(messageCodec('synod.storage.v1.PollRequest'), requestToWire, requestFromWire, cancellation),
    down: responseCodec(messageCodec('synod.storage.v1.PollResponse'), responseToWire, responseFromWire),
  };
}

function requestToWire({ id, body }: Numbered<QueueRequest>): storageV1.QueueRequest {
  const { queue, namespace } = body;
  const head = { id, queue, ...(namespace !== undefined && { namespace }) };
  if (body.kind === 'count') return { ...head, count: {} };
  const { worker, count, holdMs } = body;
  return { ...head, take: { worker, count, holdMs } };
}

function requestFromWire({ queue, namespace, body, take }: storageV1.QueueRequest__Output): QueueRequest {
  const head = { queue, ...(namespace !== '' && { namespace }) };
  return body === 'count' ? { kind: 'count', ...head } : { kind: 'take', ...head, ...required(take, 'take') };
}

const responseToWire = toWireByKind<QueueResponse | ErrorResponse, storageV1.QueueResponse>({
  offers: (body) => {
    const { fence } = body;
    const offers = body.offers.map(({ key, version, value }) => ({
      key,
      version: wireInt64(version),
      ...(value !== undefined && { value }),
    }));
    return { offers: { offers, ...(fence && { fence: { ...fence, version: wireInt64(fence.version) } }) } };
  },
  counted: ({ enforced, counts }) => ({ counted: { enforced, ...(counts && { counts }) } }),
  error: ({ error }) => ({ error: errorToWire(error) }),
});

const responseFromWire = fromWireByMember<storageV1.QueueResponse__Output, QueueResponse | ErrorResponse>(
  "the dispatcher's response",
  {
    offers: ({ offers, fence }) => ({
      kind: 'offers',
      offers: offers.map(({ key, version, value }) => ({ key, version: BigInt(version), value })),
      fence: fence ? { ...fence, version: BigInt(fence.version) } : undefined,
    }),
    counted: ({ counts, enforced }) => ({
      kind: 'counted',
      enforced,
      counts: counts ? { ...counts, lagMs: Number(counts.lagMs) } : undefined,
    }),
    error: (fields) => ({ kind: 'error', error: errorFromWire(fields) }),
  },
);
