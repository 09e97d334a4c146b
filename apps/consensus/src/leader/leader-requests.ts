import {
  type consensusV1,
  fromWireByMember,
  messageCodec,
  required,
  responseCodec,
  toWireByKind,
  withTraceparent,
  WireError,
} from '@synod/messages';
import { unreachable } from '@synod/invariant';
import type { ErrorKind, ErrorResponse, Numbered, RemoteError, RequestProtocol } from '@synod/runtime';
import type { Instance } from '@synod/paxos';
import type { GroupConfiguration } from '@synod/groups';
import type { MemberOperation } from '../membership/member-changes';
import type { StateReport } from './state-digests';
import { isEtcdErrorName, type EtcdErrorName } from '../state/errors';
import type { LeaseId, Revision } from '../state/requests';
import { decodeResult, encodeResult } from '../state/result-codec';
import type { ApplyResult } from '../state/results';

/** Requests that only the leader can answer; see protos/synod/consensus/v1/forward.proto. */
export type LeaderRequest =
  /** Appends an encoded command to the log. */
  | { readonly kind: 'propose'; readonly command: Buffer }
  /** Appends several commands to the log: all of them, or none. */
  | { readonly kind: 'propose-all'; readonly commands: readonly Buffer[] }
  /** Request for the leader's log position. Once a member has applied the log up to that position, it can serve a linearizable read. */
  | { readonly kind: 'barrier'; readonly padding?: Buffer }
  | { readonly kind: 'keep-alive'; readonly lease: LeaseId }
  | { readonly kind: 'time-to-live'; readonly lease: LeaseId }
  | { readonly kind: 'change-members'; readonly operation: MemberOperation }
  /** Reports a member's hash of one part of its state to the leader, for the corruption check. */
  | { readonly kind: 'report-state'; readonly report: StateReport };

export type LeaderResponse =
  | { readonly kind: 'applied'; readonly result: ApplyResult }
  | { readonly kind: 'applied-all'; readonly results: readonly ApplyResult[] }
  | { readonly kind: 'barrier'; readonly applied: Instance }
  /** Result of a membership change. If the leader rejected the change, `refusal` names the error, and the members are unchanged. */
  | {
      readonly kind: 'members-changed';
      readonly refusal?: EtcdErrorName;
      readonly configuration?: GroupConfiguration;
    }
  /** Result of a lease renewal. `ttlSeconds` is 0 if the lease does not exist. */
  | { readonly kind: 'kept-alive'; readonly revision: Revision; readonly ttlSeconds: bigint }
  | {
      readonly kind: 'lease-state';
      readonly revision: Revision;
      readonly grantedSeconds: bigint;
      /** Remaining time of the lease; -1 if the lease does not exist. */
      readonly remainingSeconds: bigint;
      readonly keys: readonly Buffer[];
    }
  | { readonly kind: 'state-reported' };

export type ForwardProtocol = RequestProtocol<LeaderRequest, LeaderResponse>;

export function forwardProtocol(): ForwardProtocol {
  const up = messageCodec('synod.consensus.v1.ForwardExchangeRequest');
  const down = messageCodec('synod.consensus.v1.ForwardExchangeResponse');
  const toWire = withTraceparent(requestToWire);
  return {
    name: '/synod.consensus.v1.Forward/Exchange',
    up: {
      encode: (batch) => up.encode({ requests: batch.map(toWire) }),
      decode: (bytes) => up.decode(bytes).requests.map(requestFromWire),
    },
    down: responseCodec(down, responseToWire, responseFromWire),
  };
}

const requestToWire = toWireByKind<LeaderRequest, consensusV1.LeaderRequest>({
  propose: ({ command }) => ({ propose: { command } }),
  'propose-all': ({ commands }) => ({ proposeAll: { commands: [...commands] } }),
  barrier: ({ padding }) => ({ barrier: padding === undefined ? {} : { padding } }),
  'keep-alive': ({ lease }) => ({ keepAlive: { lease: lease.toString() } }),
  'time-to-live': ({ lease }) => ({ timeToLive: { lease: lease.toString() } }),
  'change-members': ({ operation }) => ({ changeMembers: operationToWire(operation) }),
  'report-state': ({ report }) => {
    const { nodeId, position, hash, snapshotThrough } = report;
    return { reportState: { nodeId, ...position, strongHash: hash.toString(), snapshotThrough } };
  },
});

function requestFromWire(message: consensusV1.LeaderRequest__Output): Numbered<LeaderRequest> {
  return { id: message.id, body: requestBodyFromWire(message), traceparent: message.traceparent || undefined };
}

const requestBodyFromWire = fromWireByMember<consensusV1.LeaderRequest__Output, LeaderRequest>(
  'the request to the leader',
  {
    propose: ({ command }) => ({ kind: 'propose', command }),
    proposeAll: ({ commands }) => ({ kind: 'propose-all', commands }),
    barrier: () => ({ kind: 'barrier' }),
    keepAlive: ({ lease }) => ({ kind: 'keep-alive', lease: BigInt(lease) }),
    timeToLive: ({ lease }) => ({ kind: 'time-to-live', lease: BigInt(lease) }),
    changeMembers: (changeMembers) => ({ kind: 'change-members', operation: operationFromWire(changeMembers) }),
    reportState: ({ nodeId, instance, index, strongHash = 0, snapshotThrough = 0 }) => {
      const report = {
        nodeId,
        position: { instance: Number(instance), index },
        hash: BigInt(strongHash),
        snapshotThrough: Number(snapshotThrough),
      };
      return { kind: 'report-state', report };
    },
  },
);

const responseToWire = toWireByKind<LeaderResponse | ErrorResponse, consensusV1.LeaderResponse>({
  applied: ({ result }) => ({ applied: { result: encodeResult(result) } }),
  'applied-all': ({ results }) => ({ appliedAll: { results: results.map((result) => encodeResult(result)) } }),
  barrier: ({ applied }) => ({ barrierPassed: { applied } }),
  'members-changed': ({ refusal = '', configuration }) => ({
    membersChanged: { refusal, configuration: Buffer.from(JSON.stringify(configuration ?? null)) },
  }),
  'kept-alive': ({ revision, ttlSeconds }) => ({
    keptAlive: { revision: revision.toString(), ttlSeconds: ttlSeconds.toString() },
  }),
  'lease-state': ({ revision, grantedSeconds, remainingSeconds, keys }) => ({
    leaseState: {
      revision: revision.toString(),
      grantedSeconds: grantedSeconds.toString(),
      remainingSeconds: remainingSeconds.toString(),
      keys: [...keys],
    },
  }),
  'state-reported': () => ({ stateReported: {} }),
  error: ({ error }) => ({ error: { kind: error.kind, message: error.message, hint: error.hint ?? '' } }),
});

const responseFromWire = fromWireByMember<consensusV1.LeaderResponse__Output, LeaderResponse | ErrorResponse>(
  "the leader's response",
  {
    applied: ({ result }) => ({ kind: 'applied', result: decodeResult(result) }),
    appliedAll: ({ results }) => ({ kind: 'applied-all', results: results.map((bytes) => decodeResult(bytes)) }),
    barrierPassed: ({ applied }) => ({ kind: 'barrier', applied: Number(applied) }),
    membersChanged: ({ refusal, configuration }) => {
      if (isEtcdErrorName(refusal)) return { kind: 'members-changed', refusal };
      return { kind: 'members-changed', configuration: JSON.parse(configuration.toString()) as GroupConfiguration };
    },
    keptAlive: ({ revision, ttlSeconds }) => ({
      kind: 'kept-alive',
      revision: BigInt(revision),
      ttlSeconds: BigInt(ttlSeconds),
    }),
    leaseState: (state) => ({
      kind: 'lease-state',
      revision: BigInt(state.revision),
      grantedSeconds: BigInt(state.grantedSeconds),
      remainingSeconds: BigInt(state.remainingSeconds),
      keys: state.keys,
    }),
    stateReported: () => ({ kind: 'state-reported' }),
    error: (fields) => ({ kind: 'error', error: errorFromWire(fields) }),
  },
);

function operationToWire(operation: MemberOperation): consensusV1.ChangeMembers {
  switch (operation.kind) {
    case 'add':
      return { add: { peerAddress: operation.address, learner: operation.learner } };
    case 'remove':
      return { removeReplicaId: operation.replicaId };
    case 'update':
      return { update: { replicaId: operation.replicaId, peerAddress: operation.address } };
    case 'promote':
      return { promoteReplicaId: operation.replicaId };
    case 'take': {
      const { address: peerAddress, nodeId, incarnation } = operation;
      return { take: { peerAddress, nodeId, incarnation } };
    }
  }
}

function operationFromWire(message: consensusV1.ChangeMembers__Output): MemberOperation {
  switch (message.operation) {
    case 'add': {
      const { peerAddress: address, learner } = required(message.add, 'add');
      return { kind: 'add', address, learner };
    }
    case 'removeReplicaId':
      return { kind: 'remove', replicaId: message.removeReplicaId ?? 0 };
    case 'update': {
      const { replicaId, peerAddress: address } = required(message.update, 'update');
      return { kind: 'update', replicaId, address };
    }
    case 'promoteReplicaId':
      return { kind: 'promote', replicaId: message.promoteReplicaId ?? 0 };
    case 'take': {
      const { peerAddress: address, nodeId, incarnation } = required(message.take, 'take');
      return { kind: 'take', address, nodeId, incarnation };
    }
    case undefined:
      throw new WireError('the change of members has no operation that this release knows');
    default:
      return unreachable(message.operation);
  }
}

/** Error kinds that the leader passes on to a member that forwarded a request. All other errors are treated as `outcome-unknown`. */
const KINDS: readonly ErrorKind[] = ['not-leader', 'overloaded', 'unavailable'];

function errorFromWire({ kind, message, hint }: consensusV1.Error__Output): RemoteError {
  const known = KINDS.find((each) => each === kind) ?? 'outcome-unknown';
  return hint === '' ? { kind: known, message } : { kind: known, message, hint };
}
