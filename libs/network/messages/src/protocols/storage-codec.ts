import { fromWireByMember, requestCodec, responseCodec, toWireByKind } from './exchange';
import { messageCodec } from '../protobuf/message-codec';
import type { DeclaredProtocol } from '../requests/declaration';
import { STORAGE_REQUESTS, commitBytesOf } from '../requests/tables';
import type { storageV1 } from '../gen/types';
import type { Numbered } from '@synod/runtime';
import { claimFromWire, claimToWire } from '../storage/claim';
import { disputeFromWire, disputeToWire, listingFromWire, listingToWire } from '../storage/dispute';
import { listedFromWire, listedToWire, listFromWire, listToWire } from '../storage/list';
import { queriedFromWire, queriedToWire, queryFromWire, queryToWire } from '../storage/query';
import { changedFromWire, changedToWire, changesFromWire, changesToWire } from '../storage/watch';
import { spanAttributes } from './storage-spans';
import { withFastPath } from '../protobuf/fast-path';
import * as fastRequests from '../gen/fast/storage-requests';
import * as fastResponses from '../gen/fast/storage-responses';
import { mutationFromWire, mutationToWire, resultFromWire, resultToWire } from './mutation-codec';
import { incrementResultFromWire, incrementResultToWire } from '../storage/record-increment';
import { leadFromWire, leadToWire, withRound } from '../storage/attestation';
import { wireInt64 } from '../protobuf/wire-int64';
import type { Row } from '../rows/row';
import type { NewestValue, StorageRequest, StorageResponse } from '../storage/storage';
import {
  attemptFromWire,
  attemptToWire,
  errorFromWire,
  errorToWire,
  footprintFromWire,
  footprintToWire,
  handleFromWire,
  outcomeFromWire,
  recordFromWire,
  recordToWire,
} from './wire';

export type StorageProtocol = DeclaredProtocol<StorageRequest, StorageResponse>;

/** Returns the protocol (name and codecs) for requests to the shards of a storage node. */
export function storageProtocol(): StorageProtocol {
  const { up, down, ...rest } = generalStorageProtocol();
  return { ...rest, up: withFastPath(up, fastRequests), down: withFastPath(down, fastResponses) };
}

/** Returns the same protocol with the codecs that protobufjs generates, which know every message. */
export function generalStorageProtocol(): StorageProtocol {
  const cancellation: StorageRequest = { kind: 'ping', shard: 0 };
  return {
    name: '/synod.storage.v1.Storage/Exchange',
    requests: STORAGE_REQUESTS,
    cancellation,
    deferrableBytes,
    spanAttributes,
    up: requestCodec(messageCodec('synod.storage.v1.ExchangeRequest'), epochsToWire, epochsFromWire, cancellation),
    down: responseCodec(messageCodec('synod.storage.v1.ExchangeResponse'), responseToWire, responseFromWire),
  };
}

/** Leaves out the votes of a transaction over several shards, because its other shards hold their locks meanwhile. */
function deferrableBytes(request: StorageRequest): number {
  if (request.kind === 'mutate') return STORAGE_REQUESTS.mutate.writtenBytes(request);
  return request.kind === 'commit-one-phase' && request.alone ? commitBytesOf(request) : 0;
}

function epochsToWire(request: Numbered<StorageRequest>): storageV1.Request {
  const epochs = 'epochs' in request.body ? request.body.epochs : undefined;
  return epochs === undefined ? requestToWire(request) : { ...requestToWire(request), epochs: [...epochs] };
}

function epochsFromWire(message: storageV1.Request__Output): StorageRequest {
  const { epochs } = message;
  return epochs.length === 0 ? requestFromWire(message) : Object.assign(requestFromWire(message), { epochs });
}

const requestToWire = toWireByKind<StorageRequest, storageV1.Request>({
  get: (body) => ({ get: { shard: body.shard, keys: [...body.keys], wait: body.wait, ...attestedOf(body) } }),
  attest: ({ shards }) => ({ attest: { shards: [...shards] } }),
  'get-recent': ({ shard, keys, maxAgeUs }) => ({ getRecent: { shard, keys: [...keys], maxAgeUs } }),
  'read-index': ({ shard }) => ({ readIndex: { shard } }),
  digest: ({ shard, replicaId, instance, rowsFrom }) => ({
    digest: { shard, replicaId, instance, ...(rowsFrom && { rowsFrom }) },
  }),
  'show-dispute': ({ shard, start }) => ({ showDispute: { shard, start } }),
  'settle-dispute': ({ shard, nodeId, key }) => ({ settleDispute: { shard, nodeId, ...(key && { key }) } }),
  expel: ({ shard, replicaId }) => ({ expel: { shard, replicaId } }),
  ping: () => ({ ping: {} }),
  hold: ({ shard, readTs }) => ({ hold: { shard, readTs: wireInt64(readTs) } }),
  'raise-floor': ({ shard, safePoint, horizon, clockTs, cutoverTs = 0n }) => ({
    raiseFloor: {
      shard,
      floor: wireInt64(safePoint),
      horizon: wireInt64(horizon),
      clockTs: wireInt64(clockTs),
      cutoverTs: wireInt64(cutoverTs),
    },
  }),
  inherit: ({ shard, command }) => ({ inherit: { shard, command } }),
  'found-span': ({ key }) => ({ foundSpan: { key } }),
  identify: ({ shard }) => ({ identify: { shard } }),
  increment: ({ shard, session, sequence, increments, wait }) => ({
    increment: {
      shard,
      session: wireInt64(session),
      sequence,
      increments: increments.map((each) => ({ ...each, definitionVersion: wireInt64(each.definitionVersion) })),
      wait,
    },
  }),
  mutate: ({ shard, session, sequence, mutations, wait }) => ({
    mutate: { shard, session: wireInt64(session), sequence, mutations: mutations.map(mutationToWire), wait },
  }),
  read: (body) => ({
    read: {
      shard: body.shard,
      keys: [...body.keys],
      readTs: wireInt64(body.readTs),
      ...attestedOf(body),
      ...(body.probesWrite && { probesWrite: true }),
    },
  }),
  scan: ({ shard, start, end, limit, readTs, packed = false }) => ({
    scan: { shard, start, end, limit, readTs: readTs.toString(), packed },
  }),
  survey: ({ shard, start, end, limit, pieceBytes }) => ({ survey: { shard, start, end, limit, pieceBytes } }),
  'drop-range': ({ shard, start, end, upTo }) => ({ dropRange: { shard, start, end, upTo: wireInt64(upTo) } }),
  query: (body) => ({ query: queryToWire(body) }),
  list: (body) => ({ list: listToWire(body) }),
  changes: (body) => ({ changes: changesToWire(body) }),
  claim: (body) => ({ claim: claimToWire(body) }),
  release: ({ shard, priority, attempt }) => ({ release: { shard, priority: wireInt64(priority), attempt } }),
  prepare: (body) => ({ prepare: workToWire(body) }),
  'commit-one-phase': (body) => ({
    commitOnePhase: {
      afterTs: wireInt64(body.afterTs),
      otherShards: [...(body.otherShards ?? [])],
      ...workToWire(body),
    },
  }),
  decide: ({ shard, txn, proposal }) => ({ decide: { shard, txn, proposal: recordToWire(proposal) } }),
  status: ({ shard, txn }) => ({ status: { shard, txn } }),
  resolve: ({ shard, txn, outcome }) => ({ resolve: { shard, txn, outcome: recordToWire(outcome) } }),
});

const requestFromWire = fromWireByMember<storageV1.Request__Output, StorageRequest>('the storage request', {
  get: (get) => ({ kind: 'get', shard: get.shard, keys: get.keys, wait: get.wait, ...attestedOf(get) }),
  attest: ({ shards }) => ({ kind: 'attest', shard: 0, shards }),
  getRecent: ({ shard, keys, maxAgeUs }) => ({ kind: 'get-recent', shard, keys, maxAgeUs: Number(maxAgeUs) }),
  readIndex: ({ shard }) => ({ kind: 'read-index', shard }),
  digest: ({ shard, replicaId, instance, rowsFrom }) => ({
    kind: 'digest',
    shard,
    replicaId,
    instance: Number(instance),
    ...(rowsFrom && { rowsFrom }),
  }),
  showDispute: (fields) => ({ kind: 'show-dispute', ...fields }),
  settleDispute: ({ shard, nodeId, key }) => ({ kind: 'settle-dispute', shard, nodeId, key }),
  expel: (fields) => ({ kind: 'expel', ...fields }),
  ping: () => ({ kind: 'ping', shard: 0 }),
  hold: ({ shard, readTs }) => ({ kind: 'hold', shard, readTs: BigInt(readTs) }),
  raiseFloor: ({ shard, floor, horizon, clockTs, cutoverTs }) => ({
    kind: 'raise-floor',
    shard,
    safePoint: BigInt(floor),
    horizon: BigInt(horizon),
    clockTs: BigInt(clockTs),
    cutoverTs: BigInt(cutoverTs) || undefined,
  }),
  inherit: (fields) => ({ kind: 'inherit', ...fields }),
  foundSpan: ({ key }) => ({ kind: 'found-span', shard: 0, key }),
  identify: ({ shard }) => ({ kind: 'identify', shard }),
  increment: ({ shard, session, sequence, increments, wait }) => ({
    kind: 'increment',
    shard,
    session: BigInt(session),
    sequence,
    increments: increments.map((each) => ({ ...each, definitionVersion: BigInt(each.definitionVersion) })),
    wait,
  }),
  mutate: ({ shard, session, sequence, mutations, wait }) => ({
    kind: 'mutate',
    shard,
    session: BigInt(session),
    sequence,
    mutations: mutations.map(mutationFromWire),
    wait,
  }),
  read: (read) => ({
    kind: 'read',
    shard: read.shard,
    keys: read.keys,
    readTs: BigInt(read.readTs),
    ...attestedOf(read),
    ...(read.probesWrite && { probesWrite: true }),
  }),
  scan: ({ shard, start, end, limit, readTs, packed }) => ({
    kind: 'scan',
    shard,
    start,
    end,
    limit,
    readTs: BigInt(readTs),
    ...(packed && { packed }),
  }),
  survey: (survey) => ({ kind: 'survey', ...survey, pieceBytes: Number(survey.pieceBytes) }),
  dropRange: (fields) => ({ kind: 'drop-range', ...fields, upTo: BigInt(fields.upTo) }),
  query: (fields) => ({ kind: 'query', ...queryFromWire(fields) }),
  list: (fields) => ({ kind: 'list', ...listFromWire(fields) }),
  changes: (fields) => ({ kind: 'changes', ...changesFromWire(fields) }),
  claim: (fields) => ({ kind: 'claim', ...claimFromWire(fields) }),
  release: ({ shard, priority, attempt }) => ({ kind: 'release', shard, priority: BigInt(priority), attempt }),
  prepare: (fields) => ({ kind: 'prepare', ...workFromWire(fields) }),
  commitOnePhase: (commit) => {
    const { afterTs, otherShards } = commit;
    const listed = otherShards.length > 0 && { otherShards };
    return { kind: 'commit-one-phase', afterTs: BigInt(afterTs), ...listed, ...workFromWire(commit) };
  },
  decide: ({ shard, txn, proposal }) => ({
    kind: 'decide',
    shard,
    txn: handleFromWire(txn),
    proposal: outcomeFromWire(proposal),
  }),
  status: ({ shard, txn }) => ({ kind: 'status', shard, txn: handleFromWire(txn) }),
  resolve: ({ shard, txn, outcome }) => ({
    kind: 'resolve',
    shard,
    txn: handleFromWire(txn),
    outcome: outcomeFromWire(outcome),
  }),
});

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

const responseToWire = toWireByKind<StorageResponse, storageV1.Response>({
  got: ({ values, lead }) => ({ got: { values: values.map(valueToWire), ...leadToWire(lead) } }),
  attestations: ({ attestations }) => ({ attestations: { attestations: [...attestations] } }),
  'got-recent': ({ values, ageUs }) => ({ gotRecent: { values: values.map(valueToWire), ageUs } }),
  'read-index': ({ instance }) => ({ readIndex: { instance } }),
  digest: ({ hash, snapshotThrough, listing }) => ({
    digest: {
      strongHash: hash.toString(),
      snapshotThrough,
      ...(listing && { listing: listingToWire(listing) }),
    },
  }),
  dispute: (body) => ({ dispute: disputeToWire(body) }),
  settling: () => ({ settling: {} }),
  inherited: ({ spanRow }) => ({ inherited: { spanRow } }),
  'span-founded': () => ({ spanFounded: {} }),
  expelled: () => ({ expelled: {} }),
  pong: ({ nodeId, runId }) => ({ pong: { nodeId, runId } }),
  held: ({ leaseMs }) => ({ held: { leaseMs } }),
  floor: ({ safePoint, settledTs, idle, cutoverTs }) => ({
    floor: {
      floor: wireInt64(safePoint),
      settledTs: wireInt64(settledTs),
      idle,
      cutoverTs: wireInt64(cutoverTs ?? 0n),
    },
  }),
  identity: ({ user, collectionPrefixes = [], readablePrefixes = [] }) => ({
    identity:
      user === undefined
        ? {}
        : { user, collectionPrefixes: [...collectionPrefixes], readablePrefixes: [...readablePrefixes] },
  }),
  incremented: ({ firstTs, results }) => ({
    incremented: {
      firstTs: wireInt64(firstTs),
      results: results.map(incrementResultToWire),
    },
  }),
  mutated: ({ firstTs, results }) => ({ mutated: { firstTs: wireInt64(firstTs), results: results.map(resultToWire) } }),
  read: ({ lead, values }) => ({
    read: {
      ...leadToWire(lead),
      values: values.map(valueToWire),
    },
  }),
  scan: ({ rows, more }) => ({ scan: { rows: rows.map(rowToWire), more } }),
  packed: ({ rows, resume }) => ({ packed: { rows, ...(resume && { resume }) } }),
  surveyed: ({ pieces }) => ({ surveyed: { pieces: [...pieces] } }),
  'range-dropped': ({ ts = 0n }) => ({ rangeDropped: { ts: wireInt64(ts) } }),
  queried: (body) => ({ queried: queriedToWire(body) }),
  listed: (body) => ({ listed: listedToWire(body) }),
  changes: (body) => ({ changes: changedToWire(body) }),
  claimed: ({ granted }) => ({ claimed: { granted } }),
  released: () => ({ released: {} }),
  prepared: ({ prepTs }) => ({ prepared: { prepTs: wireInt64(prepTs) } }),
  conflict: ({ reason, final, key }) => ({ conflict: { reason, final, ...(key && { key }) } }),
  record: ({ record }) => ({ record: recordToWire(record) }),
  resolved: () => ({ resolved: {} }),
  error: ({ error }) => ({ error: errorToWire(error) }),
});

const responseFromWire = fromWireByMember<storageV1.Response__Output, StorageResponse>('the storage response', {
  got: (got) => ({ kind: 'got', values: got.values.map(newestFromWire), ...leadFromWire(got) }),
  attestations: ({ attestations }) => ({ kind: 'attestations', attestations: attestations.map(withRound) }),
  gotRecent: ({ values, ageUs }) => ({ kind: 'got-recent', values: values.map(newestFromWire), ageUs: Number(ageUs) }),
  readIndex: ({ instance }) => ({ kind: 'read-index', instance: Number(instance) }),
  digest: ({ strongHash = 0, snapshotThrough, listing }) => {
    const digest = { kind: 'digest', hash: BigInt(strongHash), snapshotThrough: Number(snapshotThrough) } as const;
    return listing ? { ...digest, listing: listingFromWire(listing) } : digest;
  },
  dispute: (fields) => ({ kind: 'dispute', ...disputeFromWire(fields) }),
  settling: () => ({ kind: 'settling' }),
  inherited: ({ spanRow }) => ({ kind: 'inherited', spanRow }),
  spanFounded: () => ({ kind: 'span-founded' }),
  expelled: () => ({ kind: 'expelled' }),
  pong: (fields) => ({ kind: 'pong', ...fields }),
  held: ({ leaseMs }) => ({ kind: 'held', leaseMs }),
  floor: ({ floor, settledTs, idle, cutoverTs }) => ({
    kind: 'floor',
    safePoint: BigInt(floor),
    settledTs: BigInt(settledTs),
    idle,
    cutoverTs: BigInt(cutoverTs) || undefined,
  }),
  identity: ({ user, collectionPrefixes, readablePrefixes }) => ({
    kind: 'identity',
    user,
    collectionPrefixes,
    readablePrefixes,
  }),
  incremented: ({ firstTs, results }) => ({
    kind: 'incremented',
    firstTs: BigInt(firstTs),
    results: results.map(incrementResultFromWire),
  }),
  mutated: ({ firstTs, results }) => ({
    kind: 'mutated',
    firstTs: BigInt(firstTs),
    results: results.map(resultFromWire),
  }),
  read: (read) => ({ kind: 'read', values: read.values.map(valueFromWire), ...leadFromWire(read) }),
  scan: ({ rows, more }) => ({ kind: 'scan', rows: rows.map(rowFromWire), more }),
  packed: ({ rows, resume }) => ({ kind: 'packed', rows, resume: resume.length === 0 ? undefined : resume }),
  surveyed: ({ pieces }) => ({
    kind: 'surveyed',
    pieces: pieces.map(({ start, bytes }) => ({ start, bytes: Number(bytes) })),
  }),
  rangeDropped: ({ ts }) => ({ kind: 'range-dropped', ts: BigInt(ts) || undefined }),
  queried: (fields) => ({ kind: 'queried', ...queriedFromWire(fields) }),
  listed: (fields) => ({ kind: 'listed', ...listedFromWire(fields) }),
  changes: (fields) => ({ kind: 'changes', ...changedFromWire(fields) }),
  claimed: ({ granted }) => ({ kind: 'claimed', granted }),
  released: () => ({ kind: 'released' }),
  prepared: ({ prepTs }) => ({ kind: 'prepared', prepTs: BigInt(prepTs) }),
  conflict: ({ reason, final, key }) => ({ kind: 'conflict', reason, final, ...(key.length > 0 && { key }) }),
  record: (fields) => ({ kind: 'record', record: recordFromWire(fields) }),
  resolved: () => ({ kind: 'resolved' }),
  error: (fields) => ({ kind: 'error', error: errorFromWire(fields) }),
});

function valueToWire(found: NewestValue): storageV1.ReadValue {
  if (found === 'locked') return { locked: true };
  const version = wireInt64(found.version);
  const { value, deadline } = found;
  const message =
    value === undefined
      ? { version }
      : deadline === undefined
        ? { value, version }
        : { value, version, deadline: wireInt64(deadline) };
  return found.claimed ? { ...message, claimed: true } : message;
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
