/**
 * Store-wide counter, incremented once per request that changes the store. An empty store is at revision 1, so the first change gets
 * revision 2.
 */
export type Revision = bigint;

/** Id of a lease. The client or the server chooses the id when the lease is created. 0 means "no lease". */
export type LeaseId = bigint;

/** One version of a key. For a deletion, only `key` and `modRevision` have values. */
export interface KeyValue {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly createRevision: Revision;
  readonly modRevision: Revision;
  /** Number of puts since the key was created, including the first; 0 for a deletion. */
  readonly version: bigint;
  readonly lease: LeaseId;
}

export type SortOrder = 'none' | 'ascend' | 'descend';
export type SortTarget = 'key' | 'version' | 'create' | 'mod' | 'value';

/** Reads the keys from `key` to `rangeEnd` (see `spanOf`). A `limit` of 0 means no limit. */
export interface RangeRequest {
  readonly kind: 'range';
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
  readonly limit: bigint;
  /** Revision at which to read. 0 or less means the present state. */
  readonly revision: Revision;
  readonly sortOrder: SortOrder;
  readonly sortTarget: SortTarget;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: Revision;
  readonly maxModRevision: Revision;
  readonly minCreateRevision: Revision;
  readonly maxCreateRevision: Revision;
}

export interface PutRequest {
  readonly kind: 'put';
  readonly key: Buffer;
  readonly value: Buffer;
  readonly lease: LeaseId;
  readonly previous: boolean;
  /** Whether to keep the key's current value. If true, the key must exist. */
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export interface DeleteRangeRequest {
  readonly kind: 'delete-range';
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
  readonly previous: boolean;
  /**
   * Whether the range deletion skips Synod's internal keys. This field is set only on requests decoded from the log. It has no effect once
   * the internal keys have moved to their own key space.
   */
  readonly spareReserved?: boolean;
}

export type CompareTarget = 'version' | 'create' | 'mod' | 'value' | 'lease';
export type CompareResult = 'equal' | 'greater' | 'less' | 'not-equal';

/**
 * Condition of a transaction. The condition holds if every key in the range satisfies it. `operand` is a buffer if `target` is `value`, and
 * a number for all other targets.
 */
export interface CompareRequest {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
  readonly target: CompareTarget;
  readonly result: CompareResult;
  readonly operand: Buffer | bigint;
}

export interface TxnRequest {
  readonly kind: 'txn';
  readonly compare: readonly CompareRequest[];
  readonly success: readonly OperationRequest[];
  readonly failure: readonly OperationRequest[];
}

/** Operation inside a transaction. */
export type OperationRequest = RangeRequest | PutRequest | DeleteRangeRequest | TxnRequest;

export interface LeaseGrant {
  readonly kind: 'lease-grant';
  readonly id: LeaseId;
  readonly ttlSeconds: bigint;
  /** Whether the lease is for Synod's internal keys. Only Synod's own services create such leases. */
  readonly forCluster?: true;
}

export interface LeaseRemaining {
  readonly id: LeaseId;
  readonly remainingSeconds: bigint;
}

/** Warning about a problem of one member. */
export interface Alarm {
  /** Numeric id of the affected member; 0 if unknown. */
  readonly member: bigint;
  readonly type: 'none' | 'no-space' | 'corrupt';
  /** Whether a member raised the alarm automatically. False if an operator raised it. */
  readonly automatic: boolean;
}

export interface AlarmChange extends Alarm {
  readonly kind: 'alarm';
  readonly action: 'raise' | 'clear';
}

/**
 * Creates a request that reads a key range at the latest revision.
 * @param options fields that replace the defaults
 */
export function rangeRequest(key: Buffer, rangeEnd: Buffer, options: Partial<RangeRequest> = {}): RangeRequest {
  return {
    kind: 'range',
    key,
    rangeEnd,
    limit: 0n,
    revision: 0n,
    sortOrder: 'none',
    sortTarget: 'key',
    keysOnly: false,
    countOnly: false,
    minModRevision: 0n,
    maxModRevision: 0n,
    minCreateRevision: 0n,
    maxCreateRevision: 0n,
    ...options,
  };
}

export function putRequest(key: Buffer, value: Buffer, options: Partial<PutRequest> = {}): PutRequest {
  return { kind: 'put', key, value, lease: 0n, previous: false, ignoreValue: false, ignoreLease: false, ...options };
}

export function deleteRangeRequest(
  key: Buffer,
  rangeEnd: Buffer,
  options: Partial<DeleteRangeRequest> = {},
): DeleteRangeRequest {
  return { kind: 'delete-range', key, rangeEnd, previous: false, ...options };
}

/** Reports whether all operations in `success` and `failure` are reads. A read-only transaction needs no log entry. */
export function isReadOnly(txn: TxnRequest): boolean {
  return [...txn.success, ...txn.failure].every(
    (operation) => operation.kind === 'range' || (operation.kind === 'txn' && isReadOnly(operation)),
  );
}
