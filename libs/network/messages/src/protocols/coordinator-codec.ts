import { fromWireByMember, requestCodec, responseCodec, toWireByKind } from './exchange';
import { messageCodec } from '../protobuf/message-codec';
import type { DeclaredProtocol } from '../requests/declaration';
import { COORDINATOR_REQUESTS, commitBytesOf } from '../requests/tables';
import type { txnV1 } from '../gen/types';
import type { CoordinatorRequest, CoordinatorResponse } from '../requests/coordinator';
import { withFastPath } from '../protobuf/fast-path';
import * as fastCommits from '../gen/fast/commits';
import * as fastOutcomes from '../gen/fast/outcomes';
import {
  attemptFromWire,
  attemptToWire,
  errorFromWire,
  errorToWire,
  footprintFromWire,
  footprintToWire,
  handleFromWire,
  outcomeFromWire,
  recordToWire,
} from './wire';

export type CoordinatorProtocol = DeclaredProtocol<CoordinatorRequest, CoordinatorResponse>;

/** Returns the name and codecs of the transaction coordinator's protocol. */
export function coordinatorProtocol(): CoordinatorProtocol {
  const { up, down, ...rest } = generalCoordinatorProtocol();
  return { ...rest, up: withFastPath(up, fastCommits), down: withFastPath(down, fastOutcomes) };
}

/** Returns the same protocol with the codecs that protobufjs generates, which know every message. */
export function generalCoordinatorProtocol(): CoordinatorProtocol {
  const cancellation: CoordinatorRequest = { kind: 'begin' };
  return {
    name: '/synod.txn.v1.TransactionCoordinator/Exchange',
    requests: COORDINATOR_REQUESTS,
    cancellation,
    deferrableBytes: (request) => (request.kind === 'commit' ? commitBytesOf(request) : 0),
    up: requestCodec(messageCodec('synod.txn.v1.ExchangeRequest'), requestToWire, requestFromWire, cancellation),
    down: responseCodec(messageCodec('synod.txn.v1.ExchangeResponse'), responseToWire, responseFromWire),
  };
}

const requestToWire = toWireByKind<CoordinatorRequest, txnV1.Request>({
  begin: () => ({ begin: {} }),
  commit: (body) => ({ commit: { attempt: attemptToWire(body.attempt), ...footprintToWire(body) } }),
  outcome: ({ txn, attempt }) => ({ outcome: { txn, attempt } }),
});

const requestFromWire = fromWireByMember<txnV1.Request__Output, CoordinatorRequest>('the coordinator request', {
  begin: () => ({ kind: 'begin' }),
  commit: (commit) => ({ kind: 'commit', attempt: attemptFromWire(commit.attempt), ...footprintFromWire(commit) }),
  outcome: ({ txn, attempt }) => ({ kind: 'outcome', txn: handleFromWire(txn), attempt }),
});

const responseToWire = toWireByKind<CoordinatorResponse, txnV1.Response>({
  begun: ({ readTs }) => ({ begun: { readTs: readTs.toString() } }),
  outcome: ({ outcome, conflict, reason, key }) => ({
    outcome: { record: recordToWire(outcome), conflict, reason, ...(key && { key }) },
  }),
  error: ({ error }) => ({ error: errorToWire(error) }),
});

const responseFromWire = fromWireByMember<txnV1.Response__Output, CoordinatorResponse>('the coordinator response', {
  begun: ({ readTs }) => ({ kind: 'begun', readTs: BigInt(readTs) }),
  outcome: ({ record, conflict, reason, key }) => ({
    kind: 'outcome',
    outcome: outcomeFromWire(record),
    conflict,
    reason,
    ...(key.length > 0 && { key }),
  }),
  error: (fields) => ({ kind: 'error', error: errorFromWire(fields) }),
});
