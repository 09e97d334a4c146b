import { shareClass } from './shared-class';

/**
 * Kinds of failure. The kind tells a caller whether the request took effect, and how to react. The RPC library maps each kind to a gRPC
 * status.
 *
 * | kind | did the request take effect? | what the caller should do |
 * | --- | --- | --- |
 * | `invalid-argument`, `not-found`, `already-exists`, `failed-precondition` | no | correct the request |
 * | `unauthenticated` | no | sign in again, or present valid credentials |
 * | `permission-denied` | no | use another identity or another listener |
 * | `conflict` | no | run the whole transaction again |
 * | `busy` | no | wait for the lock again, or leave the work to its holder |
 * | `expired` | no | read a newer snapshot; the store has forgotten the requested snapshot or outcome |
 * | `not-leader`, `wrong-shard` | no | look for the responsible node again, or send the request to `hint` |
 * | `unavailable` | no, unless the request is safe to repeat, such as a lease renewal | wait briefly and send the request again |
 * | `overloaded` | no | wait longer before the next attempt |
 * | `no-space` | no | delete data, or wait until the operator has made room |
 * | `disputed` | no | wait until the operator has named the right copy of the rows |
 * | `outcome-unknown` | maybe | ask for the outcome by request id or transaction id |
 * | `corrupt` | maybe | leave the decision to the operator |
 * | `unimplemented` | no | use another method |
 */
export type ErrorKind =
  | 'invalid-argument'
  | 'not-found'
  | 'already-exists'
  | 'failed-precondition'
  | 'unauthenticated'
  | 'permission-denied'
  | 'conflict'
  | 'busy'
  | 'expired'
  | 'not-leader'
  | 'wrong-shard'
  | 'unavailable'
  | 'overloaded'
  | 'no-space'
  | 'disputed'
  | 'outcome-unknown'
  | 'corrupt'
  | 'unimplemented';

/** Causes of failures. Programs compare them, so a released one never changes. */
export const ERROR_REASONS = [
  'collection-not-found',
  'collection-dropping',
  'collection-restoring',
  'declaration-differs',
  'declaration-outdated',
  'rule-broken',
  'index-not-found',
  'index-not-ready',
  'record-not-found',
  'record-exists',
  'unique-violation',
  'shape-mismatch',
  'needs-raw',
  'check-failed',
  'parent-missing',
  'record-referenced',
  'version-mismatch',
  'condition-failed',
  'update-operator',
  'increment-failed',
  'scan-needed',
  'invalid-cursor',
  'invalid-json',
  'inexact-value',
  'value-dropped',
  'reserved-key',
  'too-large',
  'value-too-large',
  'time-limit',
  'request-id-reused',
  'lease-lost',
  'dead-letter',
  'result-not-found',
  'transaction-not-found',
  'job-not-found',
  'output-exists',
  'no-leader',
  'other-cluster',
  'namespace-dropping',
  'clock-skew',
  'quota-exceeded',
  'outdated-sdk',
] as const;

/** Cause of a failure, where a caller needs more than the kind. docs/reference/errors.md explains each. */
export type ErrorReason = (typeof ERROR_REASONS)[number];

/**
 * Error that callers are expected to handle. Its message describes the failure, its location and the remedy.
 *
 * If an application bundles the SDK several times, `instanceof` accepts the errors of every copy.
 * @example
 * ```ts
 * try {
 *   await users.insert({ id: 1, name: 'Ada' });
 * } catch (error) {
 *   if (error instanceof SynodError) console.log(error.kind, error.details.reason);
 * }
 * ```
 */
export class SynodError extends Error {
  static {
    shareClass(this, 'SynodError');
  }

  constructor(
    /** Kind of the failure, which says whether the request took effect. */
    readonly kind: ErrorKind,
    message: string,
    /** Details that a program can act on. */
    readonly details: {
      /** For `not-leader` and `wrong-shard`, the address or node to try instead. For `request-id-reused`, the id of the earlier job. */
      readonly hint?: string;
      /** Precise cause, where the kind is not enough. */
      readonly reason?: ErrorReason;
      /** Name of the collection. */
      readonly collection?: string;
      /** Name of the index. For `already-exists` in a collection, the unique index, or `key`. */
      readonly index?: string;
      /** Name of a check or a reference. */
      readonly rule?: string;
      /** Field of a record. */
      readonly field?: string;
      /** Name of the queue. */
      readonly queue?: string;
      /** Namespace whose quota is used up, or that is being dropped. */
      readonly namespace?: string;
      /** Place in a gRPC request with several operations, such as `then[2]`. */
      readonly operation?: string;
      /** Error that led to this one. */
      readonly cause?: unknown;
    } = {},
  ) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.name = 'SynodError';
  }
}

/**
 * Error that stops a node after its removal from the cluster. Counts as a normal exit, because the operator asked for the removal.
 * @internal
 */
export class NodeRemoved extends SynodError {
  /** @param where name of the group or cluster from which the node was removed */
  constructor(nodeId: string, where: string) {
    super(
      'failed-precondition',
      `${nodeId} was removed from ${where} and stops; to bring the node back, add it as a new member with an empty data folder`,
    );
  }
}
