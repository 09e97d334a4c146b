import type { Audience, Permit, User } from '@synod/access';
import type { Group } from '@synod/groups';
import type { Mutation, StorageRequest, StorageResponse, Write } from '@synod/messages';
import type { Caller, Demand, Work } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { RequestHost } from '../leader/shard-host';
import type { NodeWatches } from './watches/node-watches';

export type Kind = StorageRequest['kind'];
export type RequestOf<K extends Kind> = StorageRequest & { readonly kind: K };
export type Answer = StorageResponse | Promise<StorageResponse>;
export type StorageHandler = (
  request: StorageRequest,
  caller: Caller | undefined,
  work: Work,
) => Promise<StorageResponse>;

/** Features whose commands an earlier release cannot read, with their names in errors. */
export const FEATURES = {
  'time-to-live': 'a time to live',
  'increments-in-transactions': 'an increment in a transaction',
  claims: 'a claim',
  splits: 'a split',
  'ordered-span': 'a collection',
  'key-deadlines': 'a renewal, or a time to live in a transaction,',
} as const;

/** Cost of a request for one page. A page holds little memory until it gets its slice. */
export const PAGE: Demand = { lane: 'long', bytes: 16 << 10 };

/**
 * Facts about one kind of request, from which the node derives all its checks.
 * Source: the command declarations of CockroachDB's `batcheval`.
 */
interface Facts<R> {
  /** Allowed callers. Storage nodes forward unary calls and recover transactions. */
  readonly callers: readonly Audience[];
  /** Users' data that the request touches. Rights, ownership, the refusal on a full disk and the hot keys follow from it. */
  readonly keys: {
    readonly reads?: (request: R) => readonly Buffer[];
    readonly scans?: (request: R) => readonly { readonly start: Buffer; readonly end: Buffer }[];
    readonly writes?: (request: R) => readonly (Mutation | Write)[];
  };
  /**
   * Cost for the scheduler. `read` and `write` are weighed by their keys. `urgent` is for a request that releases keys for which running
   * requests may wait, or that keeps the cluster itself working.
   */
  readonly cost: 'urgent' | 'read' | 'write' | Demand;
  /** Reports whether this one request is urgent in spite of its `cost`. */
  readonly isUrgent?: (request: R) => boolean;
  /** Returns the feature that the request uses. It is refused until the upgrade to that feature is finalized. */
  readonly needs?: (request: R) => keyof typeof FEATURES | undefined;
  /** Returns the further shards that must exist. The node updates its map first if one of them may be new. */
  readonly otherShards?: (request: R) => readonly ShardId[];
  /** Name under which the console counts the request. */
  readonly countsAs?: 'read' | 'write' | 'commit';
  /** Checks rights beyond those for `keys`, and returns the request to run for that user. */
  readonly forUser?: (request: R, permit: Permit, user: User) => R;
}

/** Request that the replica of `request.shard` answers. */
export interface ShardRequest<K extends Kind> extends Facts<RequestOf<K>> {
  /**
   * Throws `invalid-argument` for a malformed request.
   * @returns the size of a write, which the write pipeline must then admit
   */
  readonly validate?: (request: RequestOf<K>, host: RequestHost) => number | void;
  readonly run: (host: RequestHost, request: RequestOf<K>, work: Work) => Answer;
}

/** Request that concerns the node, or several of its shards. */
export interface NodeRequest<K extends Kind> extends Facts<RequestOf<K>> {
  /** Whether a node with corrupt data still answers. */
  readonly needsNoData?: true;
  readonly runAtNode: (node: RequestNode, request: RequestOf<K>, work: Work, permit: Permit) => Answer;
}

export type Declaration<K extends Kind> = ShardRequest<K> | NodeRequest<K>;

/** Parts of a storage node that requests use. */
export interface RequestNode {
  readonly replicas: { readonly hosts: ReadonlyMap<ShardId, RequestHost> };
  readonly groups: ReadonlyMap<ShardId, Pick<Group<unknown>, 'status'>>;
  readonly watches: NodeWatches;
  readonly dispatch: { checkWatch(request: RequestOf<'changes'>): Promise<void> | undefined };
  readonly admission: { readonly pong: StorageResponse };
  readonly digests: { readonly exchange: { answer(request: RequestOf<'digest'>): Answer } };
  readonly withdrawal: { expel(request: RequestOf<'expel'>): Answer };
  foundSpan(): Promise<void>;
  /** @throws {SynodError} `not-leader` if the node has no replica of the shard */
  hostOf(shard: ShardId): RequestHost;
}
