// @ts-check
// Messages that get a fast path. fast-codecs.mjs takes their field numbers and types from protos/, and generates code that converts between
// bytes and the services' own types without intermediate objects. All other messages take the general codecs.
import { constant, field, flat, inline, literal, message, ofBatch, oneof, rare, variants } from './shapes.mjs';

/** @typedef {Record<string, import('./shapes.mjs').Property>} Properties */

/** @type {(name: string, properties?: Properties) => import('./shapes.mjs').Message} */
const kind = (name, properties) => message({ kind: constant(name), ...properties });
const plain = field();
const count = field({ as: 'number' });
const nullable = field({ absent: 'undefined' });

/** @type {(body: Properties[string]) => import('./shapes.mjs').Message} */
const request = (body) =>
  message({
    id: plain,
    body,
    clusterId: ofBatch,
    timeoutMs: ofBatch,
    origin: ofBatch,
    traceparent: rare,
    cancels: rare,
  });
/** @type {(members: Parameters<typeof oneof>[0]) => import('./shapes.mjs').Message} */
const response = (members) => message({ id: plain, body: oneof(members) });

// Transactions that read, put and delete keys.
const txn = field({ of: message({ id: plain, anchor: plain }) });
const writes = field({ of: message({ key: plain, value: nullable, by: rare, ttlMs: rare, deadline: rare }) });
const work = {
  attempt: field({ of: message({ txn, attempt: plain, priority: plain }) }),
  reads: field({
    of: variants(
      message({ key: plain, version: plain, live: rare }),
      message({ key: field({ from: 'liveKey' }), version: plain, live: constant(true) }),
    ),
  }),
  ranges: constant([]),
  epochs: rare,
  writes,
};
const vote = { shard: plain, alone: plain, ...work };
const decision = variants(
  message({ state: constant('committed'), attempt: plain, commitTs: plain }, { state: 'STATE_COMMITTED' }),
  message({ state: constant('aborted'), attempt: plain }, { state: 'STATE_ABORTED' }),
);

// Gets, plain puts, and the writes of records.
const put = kind('put', { key: plain, value: field({ from: 'put' }), ttlMs: rare, deadline: rare });
const conditional = kind('conditional', {
  key: plain,
  conditional: flat({ checks: field({ of: message({ key: plain, version: plain, live: rare }) }), writes }),
  follows: rare,
  ttlMs: rare,
  deadline: rare,
});
const versions = [
  message({ value: nullable, version: plain, deadline: rare, claimed: rare }),
  message({ value: plain, version: plain, deadline: field({ absent: 'omitted' }), claimed: rare }),
];
const lead = field({ of: message({ round: count, replica: plain, attesters: plain }), absent: 'undefined' });

// Timestamps.
const clusterId = field({ as: 'name' });
const oracleLead = field({
  of: message({ round: count, replica: plain, attesters: plain, clusterId }),
  absent: 'undefined',
});

// Phase 2 of Paxos, and the confirmation of reads.
const ballot = field({ of: message({ round: count, replica: field({ from: 'replicaId' }) }) });
const paxos = oneof({
  accept: kind('accept', {
    ballot,
    instance: count,
    value: field({ from: 'commands', as: 'list' }),
    chosenThrough: count,
  }),
  accepted: kind('accepted', { ballot, instance: count, chosenThrough: count }),
  chosen: kind('chosen', { ballot, chosenThrough: count }),
  chosenReply: kind('chosen-reply', { ballot, chosenThrough: count }),
  confirm: kind('confirm', { ballot, round: count, holdUs: field({ as: 'number', absent: 'omitted' }) }),
  confirmed: kind('confirmed', { ballot, round: count, leaseGranted: field({ from: 'held', absent: 'omitted' }) }),
});

/**
 * Fast paths by the name of their module. A `batch` is a message whose first field repeats the `shape`.
 * @type {Record<string, { shape: import('./shapes.mjs').Shape } & ({ batch: string } | { single: string })>}
 */
export const FREQUENT_MESSAGES = {
  'storage-requests': {
    batch: 'synod.storage.v1.ExchangeRequest',
    shape: request(
      oneof({
        get: kind('get', { shard: plain, keys: plain, wait: plain, attested: nullable }),
        mutate: kind('mutate', {
          shard: plain,
          session: plain,
          sequence: plain,
          mutations: field({ of: variants(put, conditional) }),
          wait: plain,
          owner: rare,
        }),
        attest: kind('attest', { shard: constant(0), shards: plain }),
        read: kind('read', {
          shard: plain,
          keys: plain,
          readTs: plain,
          attested: nullable,
          probesWrite: rare,
        }),
        prepare: kind('prepare', vote),
        commitOnePhase: kind('commit-one-phase', { ...vote, afterTs: plain, otherShards: nullable }),
        resolve: kind('resolve', { shard: plain, txn, outcome: field({ of: decision }) }),
      }),
    ),
  },
  'storage-responses': {
    batch: 'synod.storage.v1.ExchangeResponse',
    shape: response({
      got: kind('got', { values: field({ of: variants(...versions, literal('locked', { locked: true })) }), lead }),
      mutated: kind('mutated', {
        firstTs: plain,
        results: field({ of: message({ outcome: constant('written'), number: constant(0), deadline: rare }) }),
      }),
      attestations: kind('attestations', {
        attestations: field({ of: message({ shard: plain, attester: plain, round: count, replica: plain }) }),
      }),
      read: kind('read', { values: field({ of: variants(...versions) }), lead }),
      prepared: kind('prepared', { prepTs: plain }),
      record: kind('record', { record: inline(decision) }),
      resolved: kind('resolved'),
    }),
  },
  commits: { batch: 'synod.txn.v1.ExchangeRequest', shape: request(oneof({ commit: kind('commit', work) })) },
  outcomes: {
    batch: 'synod.txn.v1.ExchangeResponse',
    shape: response({
      outcome: kind('outcome', {
        outcome: field({ from: 'record', of: decision }),
        conflict: constant(false),
        reason: constant(''),
        key: rare,
      }),
    }),
  },
  'timestamp-requests': {
    batch: 'synod.consensus.v1.ExchangeRequest',
    shape: message({
      id: plain,
      body: inline(
        variants(
          message({ kind: constant('attest') }, { attest: true }),
          kind('timestamps', { count: plain, attested: nullable }),
        ),
      ),
      traceparent: rare,
    }),
  },
  timestamps: {
    batch: 'synod.consensus.v1.ExchangeResponse',
    shape: response({
      timestamps: kind('timestamps', { first: plain, count: plain, lead: oracleLead, aheadMs: rare }),
      attestation: kind('attestation', { attester: plain, round: count, replica: plain, clusterId }),
    }),
  },
  'peer-message': {
    single: 'synod.peer.v1.PeerMessage',
    shape: oneof({
      groupMessage: kind('group', {
        group: field({ as: 'name' }),
        from: field({ from: 'fromReplicaId' }),
        to: field({ from: 'toReplicaId' }),
        message: paxos,
      }),
    }),
  },
};
