import { messageCodec } from './message-codec';
import type { DeclaredProtocol } from './requests/declaration';
import { COORDINATOR_REQUESTS } from './requests/tables';
import { required } from './required';
import type { txnV1 } from './gen/types';
import { unreachable } from '@synod/invariant';
import type { CoordinatorRequest, CoordinatorResponse } from './coordinator';
import { withFastPath } from './fast-path';
import * as fastCommits from './gen/fast/commits';
import * as fastOutcomes from './gen/fast/outcomes';
import type { ErrorResponse, Numbered } from '@synod/runtime';
import {
  attemptFromWire,
  attemptToWire,
  batchFromWire,
  batchToWire,
  errorFromWire,
  errorToWire,
  footprintFromWire,
  footprintToWire,
  handleFromWire,
  outcomeFromWire,
  recordToWire,
  withTraceparent,
} from './wire';
import { WireError } from './wire-error';

export type CoordinatorProtocol = DeclaredProtocol<CoordinatorRequest, CoordinatorResponse>;

/** Returns the name and codecs of the transaction coordinator's protocol. */
export function coordinatorProtocol(): CoordinatorProtocol {
  const { up, down, ...rest } = generalCoordinatorProtocol();
  return { ...rest, up: withFastPath(up, fastCommits), down: withFastPath(down, fastOutcomes) };
}

/** Returns the same protocol with the codecs that protobufjs generates, which know every message. */
export function generalCoordinatorProtocol(): CoordinatorProtocol {
  const up = messageCodec('synod.txn.v1.ExchangeRequest');
  const down = messageCodec('synod.txn.v1.ExchangeResponse');
  const toWire = withTraceparent(requestToWire);
  const cancellation: CoordinatorRequest = { kind: 'begin' };
  return {
    name: '/synod.txn.v1.TransactionCoordinator/Exchange',
    requests: COORDINATOR_REQUESTS,
    cancellation,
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

function requestToWire({ id, body }: Numbered<CoordinatorRequest>): txnV1.Request {
  switch (body.kind) {
    case 'begin':
      return { id, begin: {} };
    case 'commit':
      return { id, commit: { attempt: attemptToWire(body.attempt), ...footprintToWire(body) } };
    case 'outcome':
      return { id, outcome: { txn: body.txn, attempt: body.attempt } };
  }
}

function requestFromWire(message: txnV1.Request__Output): CoordinatorRequest {
  switch (message.body) {
    case 'begin':
      return { kind: 'begin' };
    case 'commit': {
      const commit = required(message.commit, 'commit');
      return { kind: 'commit', attempt: attemptFromWire(commit.attempt), ...footprintFromWire(commit) };
    }
    case 'outcome': {
      const { txn, attempt } = required(message.outcome, 'outcome');
      return { kind: 'outcome', txn: handleFromWire(txn), attempt };
    }
    case undefined:
      throw new WireError('the coordinator request has no body that this release knows');
    default:
      return unreachable(message.body);
  }
}

function responseToWire({ id, body }: Numbered<CoordinatorResponse | ErrorResponse>): txnV1.Response {
  switch (body.kind) {
    case 'begun':
      return { id, begun: { readTs: body.readTs.toString() } };
    case 'outcome':
      return {
        id,
        outcome: {
          record: recordToWire(body.outcome),
          conflict: body.conflict,
          reason: body.reason,
          ...(body.key && { key: body.key }),
        },
      };
    case 'error':
      return { id, error: errorToWire(body.error) };
  }
}

function responseFromWire(message: txnV1.Response__Output): CoordinatorResponse {
  switch (message.body) {
    case 'begun':
      return { kind: 'begun', readTs: BigInt(required(message.begun, 'begun').readTs) };
    case 'outcome': {
      const { record, conflict, reason, key } = required(message.outcome, 'outcome');
      return { kind: 'outcome', outcome: outcomeFromWire(record), conflict, reason, ...(key.length > 0 && { key }) };
    }
    case 'error':
      return { kind: 'error', error: errorFromWire(message.error) };
    case undefined:
      throw new WireError('the coordinator response has no body that this release knows');
    default:
      return unreachable(message.body);
  }
}
