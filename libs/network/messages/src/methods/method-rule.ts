import type { NodeRole } from '@synod/runtime';

/**
 * Class of callers that may call a method:
 * - a service name: the nodes of that service
 * - `stranger`: callers without credentials, and so everybody
 * - `user`: any user who calls directly, not through a job
 * - `submitter`: users with the `jobs` right
 * - `operator`: users with the `operate` right
 * - `administrator`: users with the role root
 * - `job`: the code of a running job
 * - `store-user`: users and jobs that may access at least one key of the store
 */
export type Audience =
  NodeRole | 'stranger' | 'user' | 'submitter' | 'operator' | 'administrator' | 'job' | 'store-user';

/**
 * Permission that a caller needs at a member with etcd's users, outside a secure cluster:
 * - `open`: none, because the method reveals no keys and changes nothing
 * - `user`: a valid token
 * - `administrator`: the role root
 * - `by-permission`: the handler or the state machine decides by the request
 */
export type EtcdAccess = 'open' | 'user' | 'administrator' | 'by-permission';

/**
 * Meaning of the header `synod-namespace` for a method:
 * - `chosen`: the method works in that namespace
 * - `shared`: its subject is the same in every namespace, as users and nodes are
 * - `refused`: the method would ignore the header, so the server refuses it
 */
export type NamespaceUse = 'chosen' | 'shared' | 'refused';

/** Limits that a server enforces for a method. */
export interface MethodLimits {
  /** Size of a request message. */
  readonly requestBytesMax: number;
  /** Number of entries in all lists of a request message. It bounds the decoding; handlers have narrower limits. */
  readonly entriesMax: number;
  /** Duration of a unary call, even if the client allows more. A stream has no such limit. */
  readonly deadlineMsMax: number;
  /** Whether its calls have a limit of their own, so that they neither displace other calls nor are displaced. */
  readonly isCountedApart?: boolean;
  /** Whether a call changes nothing, so that the server may drop its answer and refuse the call. */
  readonly isReadOnly?: boolean;
  /** Part of the budget for answers that a call needs before it starts, because it collects its answer in several steps. */
  readonly reservedBytes?: number;
}

/** Row of `CLIENT_METHODS`. */
export interface MethodRule extends MethodLimits {
  /** Callers in a secure cluster. The handler then checks their rights to the keys, and a stream of batches each of its requests. */
  readonly callers: readonly Audience[];
  /** Present for the methods of a consensus member. */
  readonly etcdAccess?: EtcdAccess;
  readonly namespace: NamespaceUse;
}
