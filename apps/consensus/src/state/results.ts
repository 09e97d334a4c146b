import type { Position } from '@synod/groups';
import type { EtcdErrorName } from './errors';
import type { Alarm, KeyValue, LeaseId, Revision } from './requests';

export interface RangeResult {
  readonly kind: 'range';
  /** Current revision of the store, regardless of the revision that the request asked for. */
  readonly revision: Revision;
  readonly entries: readonly KeyValue[];
  /** Whether the range contains more matching keys than the request's `limit`. */
  readonly more: boolean;
  /** Number of keys in the range. The request's limit and filters do not change this number. */
  readonly count: bigint;
}

export interface PutResult {
  readonly kind: 'put';
  readonly revision: Revision;
  readonly previous: KeyValue | undefined;
}

export interface DeleteRangeResult {
  readonly kind: 'delete-range';
  readonly revision: Revision;
  readonly deleted: bigint;
  readonly previous: readonly KeyValue[];
}

export interface TxnResult {
  readonly kind: 'txn';
  readonly revision: Revision;
  readonly succeeded: boolean;
  /** Results of the executed branch (`success` or `failure`), one per operation, in order. */
  readonly responses: readonly OperationResult[];
}

export type OperationResult = RangeResult | PutResult | DeleteRangeResult | TxnResult;

/** Result of a command. All replicas compute the same result. */
export type ApplyResult =
  | PutResult
  | DeleteRangeResult
  | TxnResult
  | { readonly kind: 'compacted'; readonly revision: Revision }
  | { readonly kind: 'compact-step'; readonly revision: Revision; readonly finished: boolean }
  | {
      readonly kind: 'lease-granted';
      readonly revision: Revision;
      readonly id: LeaseId;
      readonly ttlSeconds: bigint;
    }
  | { readonly kind: 'lease-revoked'; readonly revision: Revision }
  | { readonly kind: 'lease-checkpointed'; readonly revision: Revision }
  /** Result of an alarm command: the alarms that it raised or cleared. The list is empty if a command to clear an alarm had no effect. */
  | { readonly kind: 'alarms'; readonly revision: Revision; readonly alarms: readonly Alarm[] }
  /** Result of the `check-state` command, which hashes one key range of the state. `next` is the first key after this range. */
  | {
      readonly kind: 'state-checked';
      readonly revision: Revision;
      readonly next: Buffer | undefined;
      /** Position of the check; absent if this member could not read the range. It is never sent to another member. */
      readonly position?: Position;
    }
  /** Result of moving Synod's internal keys into their own key space. */
  | { readonly kind: 'separated'; readonly revision: Revision }
  /** Result of a command that changed users or roles. */
  | { readonly kind: 'auth-changed'; readonly revision: Revision }
  /** Result of a rejected command. A rejected command changes nothing. */
  | { readonly kind: 'refused'; readonly revision: Revision; readonly error: EtcdErrorName };

/** Watch event for a put or delete of one key. */
export interface ChangeEvent {
  readonly type: 'put' | 'delete';
  readonly entry: KeyValue;
  /** Location of the key's previous version, or undefined if the key did not exist before this change. */
  readonly previous: VersionPlace | undefined;
}

/** All changes with the same revision, in order. Only the command `raise-revision` gives a change without events. */
export interface Change {
  readonly revision: Revision;
  readonly events: readonly ChangeEvent[];
}

/** Position of a key version in the history: a revision and an index within that revision. */
export interface VersionPlace {
  readonly revision: Revision;
  readonly sub: number;
}
