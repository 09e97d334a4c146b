import type { RemoteError } from '@synod/runtime';
import type { Decision, DecisionRecord, ShardId, Timestamp, TxnAttempt, TxnHandle } from '@synod/two-phase-commit';
import type { Claimant, ClaimRequest } from './claim';
import type { DisputePage, Ruling, StoredRows } from './dispute';
import type { ListRequest, ListResult } from './list';
import type { BatchResult, MutationBatch } from '../rows/mutation';
import type { QueryRequest, QueryResult } from './query';
import type { IncrementBatch, IncrementResult } from './record-increment';
import type { Row } from '../rows/row';
import type { ScanRange } from '../ranges/scan-range';
import type { Epochs } from '../ranges/span';
import type { Footprint } from '../rows/transaction';
import type { Lead, Attestation } from './attestation';
import type { ChangesRequest, ChangesResult } from './watch';

/** Request for a shard's vote on a transaction attempt. A repeated request has no further effect. */
interface VoteRequest extends Footprint, Epochs {
  readonly shard: ShardId;
  readonly attempt: TxnAttempt;
  /**
   * True if the transaction attempt holds no locks at other shards during this request. If true, the request may wait for older
   * transactions.
   */
  readonly alone: boolean;
}

/** Read of some keys of a shard. */
interface KeysRequest {
  readonly shard: ShardId;
  readonly keys: readonly Buffer[];
  /** True if the client asks an attester. The leader may then answer with its `lead`, instead of asking its followers. */
  readonly attested?: true | undefined;
}

/**
 * Shard that stores all snapshot leases, which protect snapshots from garbage collection. This shard's oldest readable timestamp (its
 * safe point) limits garbage collection on all other shards.
 */
export const SAFE_POINT_SHARD: ShardId = 0;

/** Timestamps below which a shard may garbage-collect old data. */
export interface GcTarget {
  /** Safe point: the oldest timestamp that the shard accepts for a read or as the begin time of a transaction. */
  readonly safePoint: Timestamp;
  /**
   * Garbage-collection horizon: the lowest `settledTs` of all shards. Transactions that began before this timestamp hold no locks, so their
   * records can be deleted.
   */
  readonly horizon: Timestamp;
  /** Recent timestamp from the oracle. The shard uses it as the current time to expire snapshot leases and idle sessions. */
  readonly clockTs: Timestamp;
  /**
   * Time at which the cluster switched to store version 3; undefined before the switch. A shard logs the first `cutoverTs` that it
   * receives, and afterwards stores each value only once. This time also serves as the begin time of transactions whose ids contain no
   * timestamp.
   */
  readonly cutoverTs?: Timestamp | undefined;
}

/** Garbage-collection state that a shard reports in reply to `raise-floor`. */
export interface GcReport {
  readonly safePoint: Timestamp;
  /**
   * Timestamp below which all transactions are finished at this shard. A transaction that began earlier holds no locks here, and cannot
   * acquire new locks.
   */
  readonly settledTs: Timestamp;
  /** Whether the shard's last write and all its transaction records are older than the garbage-collection horizon. */
  readonly idle: boolean;
  readonly cutoverTs?: Timestamp | undefined;
}

/**
 * Request to a shard. Any node answers `get-recent`, `digest`, `ping`, `attest` and `identify`. All other requests need the shard's leader, and other
 * nodes answer them with `not-leader`.
 */
export type StorageRequest =
  /** Reads the newest value of each key. With `wait`, the shard first waits for transactions that have locked the keys. */
  | ({ readonly kind: 'get'; readonly wait: boolean } & KeysRequest)
  /** Asks a node for the ballots that its replicas of `shards` have promised. The `shard` field is ignored. */
  | { readonly kind: 'attest'; readonly shard: ShardId; readonly shards: readonly ShardId[] }
  /** Reads keys at any replica whose state is at most `maxAgeUs` old. */
  | {
      readonly kind: 'get-recent';
      readonly shard: ShardId;
      readonly keys: readonly Buffer[];
      readonly maxAgeUs: number;
    }
  /** Asks the leader for a read index: the log position that a replica must apply to be up to date. */
  | { readonly kind: 'read-index'; readonly shard: ShardId }
  /** Asks a replica for the hash of its state at the given log position (`instance`). With `rowsFrom`, asks for the hashed rows too. */
  | {
      readonly kind: 'digest';
      readonly shard: ShardId;
      readonly replicaId: number;
      readonly instance: number;
      readonly rowsFrom?: Buffer;
    }
  /** Reads a page of the rows in which the shard's replicas differ. `start` is empty for the first page. */
  | { readonly kind: 'show-dispute'; readonly shard: ShardId; readonly start: Buffer }
  /** Names the right copy of the disputed rows. */
  | ({ readonly kind: 'settle-dispute'; readonly shard: ShardId } & Ruling)
  /** Asks the leader to remove a replica whose state hash differs from that of the majority. */
  | { readonly kind: 'expel'; readonly shard: ShardId; readonly replicaId: number }
  /** Request for the identity of the storage node that receives it. The `shard` field is ignored. */
  | { readonly kind: 'ping'; readonly shard: ShardId }
  /** Protects the snapshot at `readTs` from garbage collection for a limited time. `shard` must be `SAFE_POINT_SHARD`. */
  | { readonly kind: 'hold'; readonly shard: ShardId; readonly readTs: Timestamp }
  /**
   * Advances a shard's garbage-collection limits, `safePoint` and `horizon`. Snapshot leases and transaction locks can hold these limits back.
   */
  | ({ readonly kind: 'raise-floor'; readonly shard: ShardId } & GcTarget)
  /** Asks a storage node for the identity of the calling user. */
  | { readonly kind: 'identify'; readonly shard: ShardId }
  /** Asks any node to found the ordered span, unless it exists. The caller needs the right to write `key`, the prefix of a collection. */
  | { readonly kind: 'found-span'; readonly shard: ShardId; readonly key: Buffer }
  /** Hands rows of a splitting shard to its child, as a command for the child's log. An empty command only asks for the progress. */
  | { readonly kind: 'inherit'; readonly shard: ShardId; readonly command: Buffer }
  /** Runs a batch of mutations. With `wait`, the shard first waits for transactions that have locked the keys. */
  | ({ readonly kind: 'mutate'; readonly shard: ShardId; readonly wait: boolean } & MutationBatch)
  /** Deletes the keys in `[start, end)` whose versions are at or below `upTo`; see `DropRangeRequest` in storage.proto. */
  | ({ readonly kind: 'drop-range'; readonly shard: ShardId; readonly upTo: Timestamp } & ScanRange & Epochs)
  /** Adds to fields of records. `wait` has the same meaning as for mutations. */
  | ({ readonly kind: 'increment'; readonly shard: ShardId; readonly wait: boolean } & IncrementBatch)
  /** Reads the values of the keys at the timestamp `readTs`. The shard first waits for transactions that may still change these values. */
  | ({
      readonly kind: 'read';
      readonly readTs: Timestamp;
      /** Whether the leader first shows that the shard can write. */
      readonly probesWrite?: true | undefined;
    } & KeysRequest)
  /** Reads the keys in `[start, end)` that exist at the timestamp `readTs`, in byte order. Returns at most `limit` rows and about 1 MiB. */
  | {
      readonly kind: 'scan';
      readonly shard: ShardId;
      readonly start: Buffer;
      readonly end: Buffer;
      readonly limit: number;
      readonly readTs: Timestamp;
      /** True to request the rows in the compact `packed` format. */
      readonly packed?: true;
    }
  /**
   * Splits the key range `[start, end)` into sub-ranges of about `pieceBytes` bytes each. The shard reads at most `limit` rows, and
   * estimates the size of the rest.
   */
  | {
      readonly kind: 'survey';
      readonly shard: ShardId;
      readonly start: Buffer;
      readonly end: Buffer;
      readonly limit: number;
      readonly pieceBytes: number;
    }
  | ({ readonly kind: 'list' } & ListRequest)
  | ({ readonly kind: 'query' } & QueryRequest)
  | ({ readonly kind: 'changes' } & ChangesRequest)
  /** Queues a transaction for contended keys. */
  | ({ readonly kind: 'claim' } & ClaimRequest)
  /** Ends the claims of a transaction's attempts up to the given one. */
  | ({ readonly kind: 'release'; readonly shard: ShardId } & Claimant)
  /** Phase 1 of two-phase commit at one shard: validates the reads, takes the locks and logs the writes. */
  | ({ readonly kind: 'prepare' } & VoteRequest)
  /**
   * Commits a transaction at its anchor shard, which stores the decision record. The commit timestamp is above `afterTs`. All other
   * participants must have voted yes.
   */
  | ({
      readonly kind: 'commit-one-phase';
      readonly afterTs: Timestamp;
      /** The other participants. Absent if there are none. */
      readonly otherShards?: readonly ShardId[] | undefined;
    } & VoteRequest)
  /**
   * Asks the anchor shard, which stores the decision record, to record an abort unless the attempt is already decided. The response
   * contains the stored decision.
   */
  | { readonly kind: 'decide'; readonly shard: ShardId; readonly txn: TxnHandle; readonly proposal: Decision }
  /** Performs a linearizable read of a transaction's decision record. `shard` is the anchor shard, which stores the record. */
  | { readonly kind: 'status'; readonly shard: ShardId; readonly txn: TxnHandle }
  /** Phase 2 of two-phase commit at one shard: applies or drops the writes of the transaction, and releases the locks. */
  | { readonly kind: 'resolve'; readonly shard: ShardId; readonly txn: TxnHandle; readonly outcome: Decision };

/** Latest value and version of a key, or `locked` if the key has an unresolved write intent. */
export type NewestValue =
  | {
      readonly value: Buffer | undefined;
      readonly version: Timestamp;
      readonly deadline?: Timestamp | undefined;
      readonly claimed?: true;
    }
  | 'locked';

export type StorageResponse =
  /** Values returned by a `get`, in request order. The list may be cut short if the values are large. */
  | { readonly kind: 'got'; readonly values: readonly NewestValue[]; readonly lead?: Lead | undefined }
  | { readonly kind: 'attestations'; readonly attestations: readonly Attestation[] }
  /** Answer to a `get-recent` request. The values were at most `ageUs` out of date when the request arrived. */
  | { readonly kind: 'got-recent'; readonly values: readonly NewestValue[]; readonly ageUs: number }
  | { readonly kind: 'read-index'; readonly instance: number }
  | {
      readonly kind: 'digest';
      readonly hash: bigint;
      readonly snapshotThrough: number;
      readonly listing?: StoredRows;
    }
  | ({ readonly kind: 'dispute' } & DisputePage)
  | { readonly kind: 'settling' }
  | { readonly kind: 'expelled' }
  | { readonly kind: 'span-founded' }
  /** Row in which the child stores its progress. */
  | { readonly kind: 'inherited'; readonly spanRow: Buffer }
  | { readonly kind: 'pong'; readonly nodeId: string; readonly runId: string }
  /** Confirmation that a snapshot is protected. The snapshot stays readable for at least `leaseMs` after the request. */
  | { readonly kind: 'held'; readonly leaseMs: number }
  | ({ readonly kind: 'floor' } & GcReport)
  /** Name of the calling user; undefined in a cluster without users. */
  | {
      readonly kind: 'identity';
      readonly user: string | undefined;
      readonly collectionPrefixes?: readonly Buffer[];
      readonly readablePrefixes?: readonly Buffer[];
    }
  | ({ readonly kind: 'mutated' } & BatchResult)
  /** The keys are gone from `ts` on. It is undefined if the shard has no room for another drop: the caller then deletes key by key. */
  | { readonly kind: 'range-dropped'; readonly ts: Timestamp | undefined }
  /** Results of the first increments of a batch, which have consecutive timestamps. The others have not run. */
  | { readonly kind: 'incremented'; readonly firstTs: Timestamp; readonly results: readonly IncrementResult[] }
  /**
   * Values and versions of the requested keys, in the order of the request. `value` is undefined if the key does not exist. `version` has
   * the same meaning as in `ReadVersion`. `claimed` means that a transaction has its turn at the key.
   */
  | {
      readonly kind: 'read';
      readonly lead?: Lead | undefined;
      readonly values: readonly {
        readonly value: Buffer | undefined;
        readonly version: Timestamp;
        readonly deadline?: Timestamp | undefined;
        readonly claimed?: true;
      }[];
    }
  | { readonly kind: 'scan'; readonly rows: readonly Row[]; readonly more: boolean }
  | ({ readonly kind: 'listed' } & ListResult)
  | ({ readonly kind: 'queried' } & QueryResult)
  | ({ readonly kind: 'changes' } & ChangesResult)
  /** Answer to a `claim`. If `granted` is false, another transaction still holds one of the keys. */
  | {
      readonly kind: 'claimed';
      readonly granted: boolean;
      /** Key that was claimed already when the request arrived. It serves the leader's accounts, and is not sent. */
      readonly contended?: Buffer | undefined;
    }
  | { readonly kind: 'released' }
  /**
   * Page of a scan in the format of `packRows`. `resume` is the key at which the next page starts. An empty page does not mean that the
   * scan is finished.
   */
  | { readonly kind: 'packed'; readonly rows: Buffer; readonly resume: Buffer | undefined }
  /**
   * Answer to a `survey` request: sub-ranges that cover the requested range, in key order. Each sub-range ends where the next one starts.
   */
  | { readonly kind: 'surveyed'; readonly pieces: readonly { readonly start: Buffer; readonly bytes: number }[] }
  /**
   * The shard has voted to commit the transaction (phase 1). The vote is durable. After this vote, the shard can no longer abort the
   * transaction on its own.
   */
  | { readonly kind: 'prepared'; readonly prepTs: Timestamp }
  /**
   * Vote of a shard to abort, because a key has changed or is locked. If `final` is false, a duplicate of the same request may still
   * succeed. `key` is the key that caused the conflict, or the start of the range that did.
   */
  | { readonly kind: 'conflict'; readonly reason: string; readonly final: boolean; readonly key?: Buffer }
  /** Current decision record of a transaction. */
  | { readonly kind: 'record'; readonly record: DecisionRecord }
  | { readonly kind: 'resolved' }
  | { readonly kind: 'error'; readonly error: RemoteError };
