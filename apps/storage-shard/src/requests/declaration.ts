import type { Audience, Permit, User } from '@synod/access';
import type { Group } from '@synod/groups';
import type { AnswerTo, RequestOf, StorageRequest } from '@synod/messages';
import type { ShardRouter } from '@synod/routing';
import type { Demand, Work } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { RequestHost } from '../leader/shard-host';
import type { NodeAccounts } from './accounts/node-accounts';
import type { NodeWatches } from './watches/node-watches';

export type Kind = StorageRequest['kind'];
export type { RequestOf };
export type Answer<K extends Kind = Kind> = AnswerTo<K> | Promise<AnswerTo<K>>;

/** Cost of a request for one page. A page holds little memory until it gets its slice. */
export const PAGE: Demand = { lane: 'long', bytes: 16 << 10 };

/**
 * Facts about one kind of request that only the node needs. Its checks follow from these, and from the declaration in @synod/messages.
 * Source: the command declarations of CockroachDB's `batcheval`.
 */
interface Facts<R> {
  /** Allowed callers. Storage nodes forward unary calls and recover transactions, and coordinators serve the client's calls. */
  readonly callers: readonly Audience[];
  /**
   * Cost for the scheduler. `read` and `write` are weighed by their keys. `urgent` is for a request that releases keys for which running
   * requests may wait, or that keeps the cluster itself working.
   */
  readonly cost: 'urgent' | 'read' | 'write' | Demand | ((request: R) => Demand);
  /** Reports whether this one request is urgent in spite of its `cost`. */
  readonly isUrgent?: (request: R) => boolean;
  /** Returns the further shards that must exist. The node updates its map first if one of them may be new. */
  readonly otherShards?: (request: R) => readonly ShardId[];
  /** Name under which the console counts the request. */
  readonly countsAs?: 'read' | 'write' | 'commit';
  /** Checks rights beyond those for the request's keys, and returns the request to run for that user. */
  readonly forUser?: (request: R, permit: Permit, user: User) => R;
}

/** Request that the replica of `request.shard` answers. */
export interface ShardRequest<K extends Kind> extends Facts<RequestOf<K>> {
  /**
   * Throws `invalid-argument` for a malformed request.
   * @returns the size of a write, which the write pipeline must then admit
   */
  readonly validate?: (request: RequestOf<K>, host: RequestHost) => number | void;
  readonly run: (host: RequestHost, request: RequestOf<K>, work: Work) => Answer<K>;
}

/** Request that concerns the node, or several of its shards. */
export interface NodeRequest<K extends Kind> extends Facts<RequestOf<K>> {
  /** Whether a node with corrupt data still answers. */
  readonly needsNoData?: true;
  readonly runAtNode: (node: RequestNode, request: RequestOf<K>, work: Work, permit: Permit) => Answer<K>;
}

export type Declaration<K extends Kind> = ShardRequest<K> | NodeRequest<K>;

/** Parts of a storage node that requests use. */
export interface RequestNode {
  readonly replicas: { readonly hosts: ReadonlyMap<ShardId, RequestHost> };
  readonly groups: ReadonlyMap<ShardId, Pick<Group<unknown>, 'status'>>;
  readonly router: Pick<ShardRouter, 'send' | 'readHere' | 'divider' | 'waits' | 'routing'>;
  readonly watches: NodeWatches;
  readonly accounts: Pick<NodeAccounts, 'steps'>;
  readonly admission: { readonly pong: AnswerTo<'ping'> };
  readonly digests: { readonly exchange: { answer(request: RequestOf<'digest'>): Answer<'digest'> } };
  readonly withdrawal: { expel(request: RequestOf<'expel'>): Answer<'expel'> };
  foundSpan(): Promise<void>;
  /** @throws {SynodError} `not-leader` if the node has no replica of the shard */
  hostOf(shard: ShardId): RequestHost;
}
