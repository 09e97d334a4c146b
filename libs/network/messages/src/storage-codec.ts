import { messageCodec } from './message-codec';
import type { DeclaredProtocol } from './requests/declaration';
import { STORAGE_REQUESTS } from './requests/tables';
import { required } from './required';
import type { storageV1 } from './gen/types';
import { unreachable } from '@synod/invariant';
import type { ErrorResponse, Numbered } from '@synod/runtime';
import { claimFromWire, claimToWire } from './claim';
import { disputeFromWire, disputeToWire, listingFromWire, listingToWire } from './dispute';
import { listedFromWire, listedToWire, listFromWire, listToWire } from './list';
import { changedFromWire, changedToWire, changesFromWire, changesToWire } from './watch';
import { withFastPath } from './fast-path';
import * as fastRequests from './gen/fast/storage-requests';
import * as fastResponses from './gen/fast/storage-responses';
import { mutationFromWire, mutationToWire, resultFromWire, resultToWire } from './mutation-codec';
import { leadFromWire, leadToWire, withRound } from './attestation';
import { wireInt64 } from './wire-int64';
import type { Row } from './row';
import type { NewestValue, StorageRequest, StorageResponse } from './storage';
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
  recordFromWire,
  recordToWire,
  withTraceparent,
} from './wire';
import { WireError } from './wire-error';

export type StorageProtocol = DeclaredProtocol<StorageRequest, StorageResponse>;

/** Returns the protocol (name and codecs) for requests to the shards of a storage node. */
export function storageProtocol(): StorageProtocol {
  const { up, down, ...rest } = generalStorageProtocol();
  return { ...rest, up: withFastPath(up, fastRequests), down: withFastPath(down, fastResponses) };
}

/** Returns the same protocol with the codecs that protobufjs generates, which know every message. */
export function generalStorageProtocol(): StorageProtocol {
  const up = messageCodec('synod.storage.v1.ExchangeRequest');
  const down = messageCodec('synod.storage.v1.ExchangeResponse');
  const toWire = withTraceparent(epochsToWire);
  const cancellation: StorageRequest = { kind: 'ping', shard: 0 };
  return {
    name: '/synod.storage.v1.Storage/Exchange',
    requests: STORAGE_REQUESTS,
    cancellation,
    up: {
      encode: (batch) => up.encode(batchToWire(batch, toWire)),
      decode: (bytes) => batchFromWire(up.decode(bytes), epochsFromWire, cancellation),
    },
    down: {
      encode: (batch) => down.encode({ responses: batch.map(responseToWire) }),
      decode: (bytes) => down.decode(bytes).responses.map(responseFromWire),
    },
  };
}

function epochsToWire(request: Numbered<StorageRequest>): storageV1.Request {
  const epochs = 'epochs' in request.body ? request.body.epochs : undefined;
  return epochs === undefined ? requestToWire(request) : { ...requestToWire(request), epochs: [...epochs] };
}

function epochsFromWire(message: storageV1.Request__Output): StorageRequest {
  const { epochs } = message;
  return epochs.length === 0 ? requestFromWire(message) : Object.assign(requestFromWire(message), { epochs });
}

function requestToWire({ id, body }: Numbered<StorageRequest>): storageV1.Request {
  switch (body.kind) {
    case 'get':
      return { id, get: { shard: body.shard, keys: [...body.keys], wait: body.wait, ...attestedOf(body) } };
    case 'attest':
      return { id, attest: { shards: [...body.shards] } };
    case 'get-recent':
      return { id, getRecent: { shard: body.shard, keys: [...body.keys], maxAgeUs: body.maxAgeUs } };
    case 'read-index':
      return { id, readIndex: { shard: body.shard } };
    case 'digest': {
      const { shard, replicaId, instance, rowsFrom } = body;
      return { id, digest: { shard, replicaId, instance, ...(rowsFrom && { rowsFrom }) } };
    }
    case 'show-dispute':
      return { id, showDispute: { shard: body.shard, start: body.start } };
    case 'settle-dispute':
      return { id, settleDispute: { shard: body.shard, nodeId: body.nodeId, ...(body.key && { key: body.key }) } };
    case 'expel':
      return { id, expel: { shard: body.shard, replicaId: body.replicaId } };
    case 'ping':
      return { id, ping: {} };
    case 'hold':
      return { id, hold: { shard: body.shard, readTs: wireInt64(body.readTs) } };
    case 'raise-floor': {
      const { shard, safePoint, horizon, clockTs, cutoverTs = 0n } = body;
      return {
        id,
        raiseFloor: {
          shard,
          floor: wireInt64(safePoint),
          horizon: wireInt64(horizon),
          clockTs: wireInt64(clockTs),
          cutoverTs: wireInt64(cutoverTs),
        },
      };
    }
    case 'inherit':
      return { id, inherit: { shard: body.shard, command: body.command } };
    case 'found-span':
      return { id, foundSpan: { key: body.key } };
    case 'identify':
      return { id, identify: { shard: body.shard } };
    case 'mutate': {
      const { shard, session, sequence, mutations, wait } = body;
      return {
        id,
        mutate: { shard, session: wireInt64(session), sequence, mutations: mutations.map(mutationToWire), wait },
      };
    }
    case 'read':
      return {
        id,
        read: { shard: body.shard, keys: [...body.keys], readTs: wireInt64(body.readTs), ...attestedOf(body) },
      };
    case 'scan': {
      const { shard, start, end, limit, readTs, packed = false } = body;
      return { id, scan: { shard, start, end, limit, readTs: readTs.toString(), packed } };
    }
    case 'survey': {
      const { shard, start, end, limit, pieceBytes } = body;
      return { id, survey: { shard, start, end, limit, pieceBytes } };
    }
    case 'list':
      return { id, list: listToWire(body) };
    case 'changes':
      return { id, changes: changesToWire(body) };
    case 'claim':
      return { id, claim: claimToWire(body) };
    case 'release':
      return { id, release: { shard: body.shard, priority: wireInt64(body.priority), attempt: body.attempt } };
    case 'prepare':
      return { id, prepare: workToWire(body) };
    case 'commit-one-phase':
      return {
        id,
        commitOnePhase: {
          afterTs: wireInt64(body.afterTs),
          otherShards: [...(body.otherShards ?? [])],
          ...workToWire(body),
        },
      };
    case 'decide': {
      const { shard, txn, proposal } = body;
      return { id, decide: { shard, txn, proposal: recordToWire(proposal) } };
    }
    case 'status':
      return { id, status: { shard: body.shard, txn: body.txn } };
    case 'resolve':
      return { id, resolve: { shard: body.shard, txn: body.txn, outcome: recordToWire(body.outcome) } };
  }
}

function requestFromWire(message: storageV1.Request__Output): StorageRequest {
  switch (message.body) {
    case 'get': {
      const get = required(message.get, 'get');
      return { kind: 'get', shard: get.shard, keys: get.keys, wait: get.wait, ...attestedOf(get) };
    }
    case 'attest':
      return { kind: 'attest', shard: 0, shards: required(message.attest, 'attest').shards };
    case 'getRecent': {
      const { shard, keys, maxAgeUs } = required(message.getRecent, 'get_recent');
      return { kind: 'get-recent', shard, keys, maxAgeUs: Number(maxAgeUs) };
    }
    case 'readIndex':
      return { kind: 'read-index', shard: required(message.readIndex, 'read_index').shard };
    case 'digest': {
      const { shard, replicaId, instance, rowsFrom } = required(message.digest, 'digest');
      return { kind: 'digest', shard, replicaId, instance: Number(instance), ...(rowsFrom && { rowsFrom }) };
    }
    case 'showDispute':
      return { kind: 'show-dispute', ...required(message.showDispute, 'show_dispute') };
    case 'settleDispute': {
      const { shard, nodeId, key } = required(message.settleDispute, 'settle_dispute');
      return { kind: 'settle-dispute', shard, nodeId, key };
    }
    case 'expel':
      return { kind: 'expel', ...required(message.expel, 'expel') };
    case 'ping':
      return { kind: 'ping', shard: 0 };
    case 'hold': {
      const { shard, readTs } = required(message.hold, 'hold');
      return { kind: 'hold', shard, readTs: BigInt(readTs) };
    }
    case 'raiseFloor': {
      const { shard, floor, horizon, clockTs, cutoverTs } = required(message.raiseFloor, 'raise_floor');
      return {
        kind: 'raise-floor',
        shard,
        safePoint: BigInt(floor),
        horizon: BigInt(horizon),
        clockTs: BigInt(clockTs),
        cutoverTs: BigInt(cutoverTs) || undefined,
      };
    }
    case 'inherit':
      return { kind: 'inherit', ...required(message.inherit, 'inherit') };
    case 'foundSpan':
      return { kind: 'found-span', shard: 0, key: required(message.foundSpan, 'found_span').key };
    case 'identify':
      return { kind: 'identify', shard: required(message.identify, 'identify').shard };
    case 'mutate': {
      const { shard, session, sequence, mutations, wait } = required(message.mutate, 'mutate');
      return {
        kind: 'mutate',
        shard,
        session: BigInt(session),
        sequence,
        mutations: mutations.map(mutationFromWire),
        wait,
      };
    }
    case 'read': {
      const read = required(message.read, 'read');
      return { kind: 'read', shard: read.shard, keys: read.keys, readTs: BigInt(read.readTs), ...attestedOf(read) };
    }
    case 'scan': {
      const { shard, start, end, limit, readTs, packed } = required(message.scan, 'scan');
      return { kind: 'scan', shard, start, end, limit, readTs: BigInt(readTs), ...(packed && { packed }) };
    }
    case 'survey': {
      const survey = required(message.survey, 'survey');
      return { kind: 'survey', ...survey, pieceBytes: Number(survey.pieceBytes) };
    }
    case 'list':
      return { kind: 'list', ...listFromWire(required(message.list, 'list')) };
    case 'changes':
      return { kind: 'changes', ...changesFromWire(required(message.changes, 'changes')) };
    case 'claim':
      return { kind: 'claim', ...claimFromWire(required(message.claim, 'claim')) };
    case 'release': {
      const { shard, priority, attempt } = required(message.release, 'release');
      return { kind: 'release', shard, priority: BigInt(priority), attempt };
    }
    case 'prepare':
      return { kind: 'prepare', ...workFromWire(required(message.prepare, 'prepare')) };
    case 'commitOnePhase': {
      const commit = required(message.commitOnePhase, 'commit_one_phase');
      const { afterTs, otherShards } = commit;
      const listed = otherShards.length > 0 && { otherShards };
      return { kind: 'commit-one-phase', afterTs: BigInt(afterTs), ...listed, ...workFromWire(commit) };
    }
    case 'decide': {
      const { shard, txn, proposal } = required(message.decide, 'decide');
      return {
        kind: 'decide',
        shard,
        txn: handleFromWire(txn),
        proposal: outcomeFromWire(proposal),
      };
    }
    case 'status': {
      const { shard, txn } = required(message.status, 'status');
      return { kind: 'status', shard, txn: handleFromWire(txn) };
    }
    case 'resolve': {
      const { shard, txn, outcome } = required(message.resolve, 'resolve');
      return { kind: 'resolve', shard, txn: handleFromWire(txn), outcome: outcomeFromWire(outcome) };
    }
    case undefined:
      throw new WireError('the storage request has no body that this release knows');
    default:
      return unreachable(message.body);
  }
}

function attestedOf({ attested }: { readonly attested?: boolean | undefined }): { attested?: true } {
  return attested === true ? { attested } : {};
}

type Work = Omit<Extract<StorageRequest, { kind: 'prepare' }>, 'kind'>;

function workToWire(work: Work): storageV1.PrepareRequest {
  return { shard: work.shard, attempt: attemptToWire(work.attempt), alone: work.alone, ...footprintToWire(work) };
}

function workFromWire(work: storageV1.PrepareRequest__Output): Work {
  return { shard: work.shard, attempt: attemptFromWire(work.attempt), alone: work.alone, ...footprintFromWire(work) };
}

function responseToWire({ id, body }: Numbered<StorageResponse | ErrorResponse>): storageV1.Response {
  switch (body.kind) {
    case 'got':
      return { id, got: { values: body.values.map(valueToWire), ...leadToWire(body.lead) } };
    case 'attestations':
      return { id, attestations: { attestations: [...body.attestations] } };
    case 'got-recent':
      return { id, gotRecent: { values: body.values.map(valueToWire), ageUs: body.ageUs } };
    case 'read-index':
      return { id, readIndex: { instance: body.instance } };
    case 'digest': {
      const { hash, strongHash, snapshotThrough, listing } = body;
      return {
        id,
        digest: {
          hash: hash.toString(),
          ...(strongHash !== undefined && { strongHash: strongHash.toString() }),
          snapshotThrough,
          ...(listing && { listing: listingToWire(listing) }),
        },
      };
    }
    case 'dispute':
      return { id, dispute: disputeToWire(body) };
    case 'settling':
      return { id, settling: {} };
    case 'inherited':
      return { id, inherited: { spanRow: body.spanRow } };
    case 'span-founded':
      return { id, spanFounded: {} };
    case 'expelled':
      return { id, expelled: {} };
    case 'pong':
      return { id, pong: { nodeId: body.nodeId, runId: body.runId } };
    case 'held':
      return { id, held: { leaseMs: body.leaseMs } };
    case 'floor':
      return {
        id,
        floor: {
          floor: wireInt64(body.safePoint),
          settledTs: wireInt64(body.settledTs),
          idle: body.idle,
          cutoverTs: wireInt64(body.cutoverTs ?? 0n),
        },
      };
    case 'identity':
      return {
        id,
        identity:
          body.user === undefined ? {} : { user: body.user, collectionPrefixes: [...(body.collectionPrefixes ?? [])] },
      };
    case 'mutated':
      return { id, mutated: { firstTs: wireInt64(body.firstTs), results: body.results.map(resultToWire) } };
    case 'read':
      return {
        id,
        read: {
          ...leadToWire(body.lead),
          values: body.values.map((found) =>
            found.claimed ? { ...valueToWire(found), claimed: true } : valueToWire(found),
          ),
        },
      };
    case 'scan':
      return { id, scan: { rows: body.rows.map(rowToWire), more: body.more } };
    case 'packed':
      return { id, packed: { rows: body.rows, ...(body.resume && { resume: body.resume }) } };
    case 'surveyed':
      return { id, surveyed: { pieces: [...body.pieces] } };
    case 'listed':
      return { id, listed: listedToWire(body) };
    case 'changes':
      return { id, changes: changedToWire(body) };
    case 'claimed':
      return { id, claimed: { granted: body.granted } };
    case 'released':
      return { id, released: {} };
    case 'prepared':
      return { id, prepared: { prepTs: wireInt64(body.prepTs) } };
    case 'conflict':
      return { id, conflict: { reason: body.reason, final: body.final, ...(body.key && { key: body.key }) } };
    case 'record':
      return { id, record: recordToWire(body.record) };
    case 'resolved':
      return { id, resolved: {} };
    case 'error':
      return { id, error: errorToWire(body.error) };
  }
}

function responseFromWire(message: storageV1.Response__Output): Numbered<StorageResponse> {
  return { id: message.id, body: responseBodyFromWire(message) };
}

function responseBodyFromWire(message: storageV1.Response__Output): StorageResponse {
  switch (message.body) {
    case 'got': {
      const got = required(message.got, 'got');
      return { kind: 'got', values: got.values.map(newestFromWire), ...leadFromWire(got) };
    }
    case 'attestations': {
      const { attestations } = required(message.attestations, 'attestations');
      return { kind: 'attestations', attestations: attestations.map(withRound) };
    }
    case 'gotRecent': {
      const { values, ageUs } = required(message.gotRecent, 'got_recent');
      return { kind: 'got-recent', values: values.map(newestFromWire), ageUs: Number(ageUs) };
    }
    case 'readIndex':
      return { kind: 'read-index', instance: Number(required(message.readIndex, 'read_index').instance) };
    case 'digest': {
      const { hash, strongHash, snapshotThrough, listing } = required(message.digest, 'digest');
      const digest = {
        kind: 'digest',
        hash: BigInt(hash),
        ...(strongHash !== undefined && { strongHash: BigInt(strongHash) }),
        snapshotThrough: Number(snapshotThrough),
      } as const;
      return listing ? { ...digest, listing: listingFromWire(listing) } : digest;
    }
    case 'dispute':
      return { kind: 'dispute', ...disputeFromWire(required(message.dispute, 'dispute')) };
    case 'settling':
      return { kind: 'settling' };
    case 'inherited':
      return { kind: 'inherited', spanRow: required(message.inherited, 'inherited').spanRow };
    case 'spanFounded':
      return { kind: 'span-founded' };
    case 'expelled':
      return { kind: 'expelled' };
    case 'pong':
      return { kind: 'pong', ...required(message.pong, 'pong') };
    case 'held':
      return { kind: 'held', leaseMs: required(message.held, 'held').leaseMs };
    case 'floor': {
      const { floor, settledTs, idle, cutoverTs } = required(message.floor, 'floor');
      return {
        kind: 'floor',
        safePoint: BigInt(floor),
        settledTs: BigInt(settledTs),
        idle,
        cutoverTs: BigInt(cutoverTs) || undefined,
      };
    }
    case 'identity': {
      const { user, collectionPrefixes } = required(message.identity, 'identity');
      return { kind: 'identity', user, collectionPrefixes };
    }
    case 'mutated': {
      const { firstTs, results } = required(message.mutated, 'mutated');
      return { kind: 'mutated', firstTs: BigInt(firstTs), results: results.map(resultFromWire) };
    }
    case 'read': {
      const read = required(message.read, 'read');
      return { kind: 'read', values: read.values.map(valueFromWire), ...leadFromWire(read) };
    }
    case 'scan': {
      const { rows, more } = required(message.scan, 'scan');
      return { kind: 'scan', rows: rows.map(rowFromWire), more };
    }
    case 'packed': {
      const { rows, resume } = required(message.packed, 'packed');
      return { kind: 'packed', rows, resume: resume.length === 0 ? undefined : resume };
    }
    case 'surveyed': {
      const { pieces } = required(message.surveyed, 'surveyed');
      return { kind: 'surveyed', pieces: pieces.map(({ start, bytes }) => ({ start, bytes: Number(bytes) })) };
    }
    case 'listed':
      return { kind: 'listed', ...listedFromWire(required(message.listed, 'listed')) };
    case 'changes':
      return { kind: 'changes', ...changedFromWire(required(message.changes, 'changes')) };
    case 'claimed':
      return { kind: 'claimed', granted: required(message.claimed, 'claimed').granted };
    case 'released':
      return { kind: 'released' };
    case 'prepared':
      return { kind: 'prepared', prepTs: BigInt(required(message.prepared, 'prepared').prepTs) };
    case 'conflict': {
      const { reason, final, key } = required(message.conflict, 'conflict');
      return { kind: 'conflict', reason, final, ...(key.length > 0 && { key }) };
    }
    case 'record':
      return { kind: 'record', record: recordFromWire(message.record) };
    case 'resolved':
      return { kind: 'resolved' };
    case 'error':
      return { kind: 'error', error: errorFromWire(message.error) };
    case undefined:
      throw new WireError('the storage response has no body that this release knows');
    default:
      return unreachable(message.body);
  }
}

function valueToWire(found: NewestValue): storageV1.ReadValue {
  if (found === 'locked') return { locked: true };
  const version = wireInt64(found.version);
  const { value, deadline } = found;
  if (value === undefined) return { version };
  return deadline === undefined ? { value, version } : { value, version, deadline: wireInt64(deadline) };
}

function newestFromWire(message: storageV1.ReadValue__Output): NewestValue {
  return message.locked ? 'locked' : valueFromWire(message);
}

function valueFromWire({
  value,
  version,
  claimed,
  deadline,
}: storageV1.ReadValue__Output): Exclude<NewestValue, 'locked'> {
  const found = { value, version: BigInt(version), ...(deadline !== '0' && { deadline: BigInt(deadline) }) };
  return claimed ? Object.assign(found, { claimed }) : found;
}

export function rowToWire({ key, value, version, deadline }: Row): storageV1.Row {
  const row = { key, value, version: version.toString() };
  return deadline === undefined ? row : { ...row, deadline: deadline.toString() };
}

function rowFromWire({ key, value, version, deadline }: storageV1.Row__Output): Row {
  return { key, value, version: BigInt(version), deadline: deadline === undefined ? undefined : BigInt(deadline) };
}
