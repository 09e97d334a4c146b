import { unreachable } from '@synod/invariant';
import type { ErrorResponse, Numbered } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { storageV1 } from './gen/types';
import { messageCodec } from './message-codec';
import type { DeclaredProtocol } from './requests/declaration';
import { QUEUE_REQUESTS } from './requests/tables';
import { required } from './required';
import { batchFromWire, batchToWire, errorFromWire, errorToWire, withTraceparent } from './wire';
import { wireInt64 } from './wire-int64';
import { WireError } from './wire-error';

// Requests to the dispatcher of a queue. dispatch.proto documents the fields.

/** Time within which a dispatcher answers, even if it has nothing to say. */
export const POLL_US = 5_000_000;
export const TAKE_COUNT_MAX = 512;
export const HOLD_MS_MAX = 5_000;

export interface Take {
  readonly worker: string;
  readonly count: number;
  readonly holdMs: number;
}

export interface Offer {
  readonly key: Buffer;
  readonly version: Timestamp;
  readonly value: string | undefined;
}

export interface Fence {
  readonly version: Timestamp;
  readonly rememberMs: number;
}

export interface Offers {
  readonly offers: readonly Offer[];
  readonly fence?: Fence | undefined;
}

export interface MessageCounts {
  readonly waiting: number;
  readonly delayed: number;
  readonly running: number;
  readonly dead: number;
  readonly lagMs: number;
  readonly capped: boolean;
  readonly paused: boolean;
}

export interface Counted {
  readonly counts: MessageCounts | undefined;
  readonly enforced: boolean;
}

export type QueueRequest = { readonly queue: string } & (
  ({ readonly kind: 'take' } & Take) | { readonly kind: 'count' }
);
export type QueueResponse = ({ readonly kind: 'offers' } & Offers) | ({ readonly kind: 'counted' } & Counted);

export function dispatchProtocol(): DeclaredProtocol<QueueRequest, QueueResponse> {
  const up = messageCodec('synod.storage.v1.PollRequest');
  const down = messageCodec('synod.storage.v1.PollResponse');
  const toWire = withTraceparent(requestToWire);
  const cancellation: QueueRequest = { kind: 'count', queue: '' };
  return {
    name: '/synod.storage.v1.Dispatch/Poll',
    requests: QUEUE_REQUESTS,
    cancellation,
    longPollUs: POLL_US,
    up: {
      encode: (batch) => up.encode(batchToWire(batch, toWire)),
      decode: (bytes) => batchFromWire(up.decode(bytes), requestFromWire, cancellation),
    },
    down: {
      encode: (batch) => down.encode({ responses: batch.map(responseToWire) }),
      decode: (bytes) =>
        down.decode(bytes).responses.map((message) => ({ id: message.id, body: responseFromWire(message) })),
    },
  };
}

function requestToWire({ id, body }: Numbered<QueueRequest>): storageV1.QueueRequest {
  if (body.kind === 'count') return { id, queue: body.queue, count: {} };
  const { queue, worker, count, holdMs } = body;
  return { id, queue, take: { worker, count, holdMs } };
}

function requestFromWire({ queue, body, take }: storageV1.QueueRequest__Output): QueueRequest {
  return body === 'count' ? { kind: 'count', queue } : { kind: 'take', queue, ...required(take, 'take') };
}

function responseToWire({ id, body }: Numbered<QueueResponse | ErrorResponse>): storageV1.QueueResponse {
  switch (body.kind) {
    case 'offers': {
      const { fence } = body;
      const offers = body.offers.map(({ key, version, value }) => ({
        key,
        version: wireInt64(version),
        ...(value !== undefined && { value }),
      }));
      return { id, offers: { offers, ...(fence && { fence: { ...fence, version: wireInt64(fence.version) } }) } };
    }
    case 'counted':
      return { id, counted: { enforced: body.enforced, ...(body.counts && { counts: body.counts }) } };
    case 'error':
      return { id, error: errorToWire(body.error) };
  }
}

function responseFromWire(message: storageV1.QueueResponse__Output): QueueResponse | ErrorResponse {
  switch (message.body) {
    case 'offers': {
      const { offers, fence } = required(message.offers, 'offers');
      return {
        kind: 'offers',
        offers: offers.map(({ key, version, value }) => ({ key, version: BigInt(version), value })),
        fence: fence ? { ...fence, version: BigInt(fence.version) } : undefined,
      };
    }
    case 'counted': {
      const { counts, enforced } = required(message.counted, 'counted');
      return { kind: 'counted', enforced, counts: counts ? { ...counts, lagMs: Number(counts.lagMs) } : undefined };
    }
    case 'error':
      return { kind: 'error', error: errorFromWire(message.error) };
    case undefined:
      throw new WireError("the dispatcher's response has no body that this release knows");
    default:
      return unreachable(message.body);
  }
}
