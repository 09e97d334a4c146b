import type { ReadRange, StorageRequest } from '@synod/messages';
import { datedTxnId, type Decision, type ShardId, type Timestamp, type TxnHandle } from '@synod/two-phase-commit';

/**
 * Returns a transaction handle for tests.
 * @param name any text, or a begin timestamp
 * @param anchor shard that stores the transaction's decision
 */
export function handleOf(name: string | Timestamp, anchor: ShardId): TxnHandle {
  if (typeof name === 'bigint') return { id: datedTxnId(name), anchor };
  return { id: Buffer.from(name).toString('hex').padEnd(32, '0'), anchor };
}

/**
 * Test shorthand for a transaction, such as `{ txn: 't', reads: { '0/a': 5n }, writes: { '0/b': 'x', '0/c': undefined } }`. `reads` gives
 * the version timestamp of each key read. `writes` gives the new values; undefined deletes the key.
 */
export interface TxnSketch {
  readonly txn: string | Timestamp;
  readonly anchor?: ShardId;
  readonly attempt?: number;
  readonly priority?: Timestamp;
  readonly alone?: boolean;
  readonly ranges?: readonly ReadRange[];
  readonly reads?: Readonly<Record<string, Timestamp>>;
  readonly writes?: Readonly<Record<string, string | undefined>>;
}

function work(sketch: TxnSketch) {
  return {
    attempt: {
      txn: handleOf(sketch.txn, sketch.anchor ?? 0),
      attempt: sketch.attempt ?? 1,
      priority: sketch.priority ?? (typeof sketch.txn === 'bigint' ? sketch.txn : 1n),
    },
    alone: sketch.alone ?? false,
    ranges: sketch.ranges ?? [],
    reads: Object.entries(sketch.reads ?? {}).map(([key, version]) => ({ key: Buffer.from(key), version })),
    writes: Object.entries(sketch.writes ?? {}).map(([key, value]) => ({
      key: Buffer.from(key),
      value: value === undefined ? undefined : Buffer.from(value),
    })),
  };
}

export function prepareOf(shard: ShardId, sketch: TxnSketch): StorageRequest & { kind: 'prepare' } {
  return { kind: 'prepare', shard, ...work(sketch) };
}

/** Returns a one-phase commit request for `shard`. By default, `shard` is also the transaction's anchor. */
export function onePhaseOf(shard: ShardId, sketch: TxnSketch): StorageRequest & { kind: 'commit-one-phase' } {
  return { kind: 'commit-one-phase', shard, afterTs: 0n, ...work({ anchor: shard, ...sketch }) };
}

/** Returns a request that commits a prepared transaction at its anchor shard. The request has no reads or writes. */
export function commitOf(txn: TxnHandle): StorageRequest {
  return { ...onePhaseOf(txn.anchor, { txn: '' }), attempt: { txn, attempt: 1, priority: 1n } };
}

export function decideOf(txn: TxnHandle, proposal: Decision): StorageRequest & { kind: 'decide' } {
  return { kind: 'decide', shard: txn.anchor, txn, proposal };
}

export function resolveOf(shard: ShardId, txn: TxnHandle, outcome: Decision): StorageRequest & { kind: 'resolve' } {
  return { kind: 'resolve', shard, txn, outcome };
}

export function readOf(shard: ShardId, keys: readonly string[], readTs: Timestamp): StorageRequest & { kind: 'read' } {
  return { kind: 'read', shard, keys: keys.map((key) => Buffer.from(key)), readTs };
}

export function scanOf(
  shard: ShardId,
  start: string,
  end: string,
  readTs: Timestamp,
  limit = 100,
): StorageRequest & { kind: 'scan' } {
  return { kind: 'scan', shard, start: Buffer.from(start), end: Buffer.from(end), limit, readTs };
}

export function committed(commitTs: Timestamp, attempt = 1): Decision {
  return { state: 'committed', attempt, commitTs };
}

export function aborted(attempt = 1): Decision {
  return { state: 'aborted', attempt };
}
