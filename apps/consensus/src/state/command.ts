import type { AuthCommand } from './auth/auth-commands';
import type {
  AlarmChange,
  DeleteRangeRequest,
  LeaseGrant,
  LeaseId,
  LeaseRemaining,
  PutRequest,
  Revision,
  TxnRequest,
} from './requests';

/** Content of one entry in the replicated log: a change to the coordination store, or a step of its maintenance. */
export type Command =
  | PutRequest
  | DeleteRangeRequest
  | TxnRequest
  /** Starts a compaction: makes all states before `revision` unreadable. `compact-step` commands remove the records later. */
  | { readonly kind: 'compact'; readonly revision: Revision }
  /** Raises the revision, and compacts all history. A member may propose this command only when all members support it. */
  | { readonly kind: 'raise-revision'; readonly revision: Revision }
  /** Runs one step of a compaction: examines at most `events` changes in the history and removes obsolete key versions. */
  | { readonly kind: 'compact-step'; readonly events: number }
  | LeaseGrant
  | { readonly kind: 'lease-revoke'; readonly id: LeaseId }
  | AlarmChange
  /** Saves the remaining time of leases. After an election, the new leader counts down from these values. */
  | { readonly kind: 'lease-checkpoint'; readonly leases: readonly LeaseRemaining[] }
  /**
   * Command that hashes part of the state: up to `entries` records from key `start`. All members apply it at the same log position, so
   * their hashes must match.
   */
  | { readonly kind: 'check-state'; readonly start: Buffer; readonly entries: number }
  /** Moves Synod's internal keys to a separate key space. The leader may propose this command only when all members support it. */
  | { readonly kind: 'separate' }
  | AuthCommand;
