import type { Ballot, Configuration, ConfiguredMember, Instance, ReplicaId } from '@synod/paxos';
import type { PointReader, PointStore, PointTransaction, Traced } from '@synod/runtime';

/** Permanent id of a node (one process of a service). */
export type NodeId = string;

/** Id of a Paxos group, such as `consensus` or `shard-17`. */
export type GroupId = string;

/** Member of a group, with the node that runs its replica. */
export interface Member {
  readonly replicaId: ReplicaId;
  readonly nodeId: NodeId;
  /** Random id of the node's data folder. A node with an empty data folder creates a new id. */
  readonly incarnation: string;
}

/** Group member, as recorded in the group's log. Its replica may not have started yet. */
export interface GroupMember extends ConfiguredMember {
  /** Node that runs this member. Absent until the node has joined. Afterwards, `nodeId` and `incarnation` never change. */
  readonly nodeId?: NodeId;
  readonly incarnation?: string;
  /** Peer address of the member. Absent if the log does not record it. */
  readonly address?: string;
  /** True if this member was a voter until it lost its disk. The member becomes a voter again once it has caught up. */
  readonly returns?: true;
}

/** Group membership, as recorded in the group's log. It changes only through `ReconfigurableGroup.change`. */
export type GroupConfiguration = Configuration<GroupMember>;

/** Initial members of a group: the configuration at instance 0 of its log. */
export interface GroupBootstrap {
  readonly group: GroupId;
  readonly members: readonly Member[];
}

/** Position of a command in its group's log. The position is the same on every replica. */
export interface Position {
  readonly instance: Instance;
  /** Index of the command within its log instance, from 0. One instance may contain several commands. */
  readonly index: number;
}

/**
 * State machine of a replicated service.
 *
 * All replicas must reach equal states. `apply` may therefore depend only on its arguments and on the state that `transaction` reads. It
 * must not use a clock, random numbers, or state outside the store, except for a cache derived from the store. An error that `apply` throws
 * must also be the same on all replicas.
 *
 * The host passes its own store and transactions to the methods, so the methods can also read key ranges if the host uses a full `Store`.
 */
export interface StateMachine<R> {
  /**
   * Applies one chosen command. The same store transaction also advances the group's applied index. `apply` may only use keys that start
   * with the current `prefix` (see `load`).
   */
  apply(transaction: PointTransaction, command: Uint8Array, position: Position): R;
  /** Returns the store keys that `apply` will probably read. On a slow disk, the host fetches them before it sends its vote. */
  keysRead?(command: Uint8Array): readonly Uint8Array[];
  /** Called at the end of each store transaction, so that the state machine can combine the writes of several commands. */
  finish?(transaction: PointTransaction): void;
  /** Called after the store commits the changes from `apply`, before the proposers receive their results. */
  committed?(store: PointReader): void;
  /**
   * Loads the state stored under `prefix`. Called before any other method, and again after each snapshot is installed. Implementations must
   * discard all cached state.
   */
  load(prefix: Buffer, store: PointStore): void;
  /**
   * Prefetches the key ranges that `load` needs, because `load` is synchronous and cannot wait for them. The data under `prefix` does not
   * change between `preload` and `load`. This method must leave the current state usable, because `load` may never be called.
   */
  preload?(prefix: Buffer, store: PointStore): Promise<void>;
}

/** Outcome of a proposal. */
export type ProposeResult<R> =
  /** The command was chosen and applied; `result` is the return value of `apply` on this node. */
  | { readonly kind: 'applied'; readonly instance: Instance; readonly result: R }
  /** This replica is not the leader. The command was certainly not proposed. `leader` is the node to try instead, if known. */
  | { readonly kind: 'not-leader'; readonly leader: NodeId | undefined }
  /** The queue of waiting commands is full. The command was certainly not proposed. */
  | { readonly kind: 'overloaded' }
  /** This replica lost leadership after it had proposed the command. The other members may or may not choose the command. */
  | { readonly kind: 'unknown' };

/** Outcome of a read barrier (the read-index protocol). */
export type BarrierResult =
  /**
   * The replica has applied every command that was chosen before the read barrier began. A read from the store is now linearizable. The
   * caller must read before its next `await`.
   */
  | { readonly kind: 'ready'; readonly applied: Instance }
  | { readonly kind: 'not-leader'; readonly leader: NodeId | undefined }
  | { readonly kind: 'overloaded' };

/** Outcome of a leadership transfer. */
export type TransferResult =
  /**
   * This replica has stepped down, and the target of the leadership transfer is campaigning with a higher ballot. The target will serve
   * requests once it completes Paxos phase 1.
   */
  | { readonly kind: 'transferred' }
  | { readonly kind: 'not-leader'; readonly leader: NodeId | undefined }
  /** No voting member of the group runs on the requested node. */
  | { readonly kind: 'no-such-voter' }
  /** The leadership transfer timed out or elected the wrong member. This replica may still be the leader. */
  | { readonly kind: 'not-transferred' };

/** Outcome of a configuration change. */
export type ChangeResult =
  /** The change was chosen and applied on this node. */
  | { readonly kind: 'changed' }
  /** The configuration change was rejected, for example because it conflicts with the current configuration. */
  | { readonly kind: 'conflict' }
  | { readonly kind: 'not-leader'; readonly leader: NodeId | undefined }
  | { readonly kind: 'overloaded' }
  | { readonly kind: 'unknown' };

/** State of a group as seen by this node, for status pages, metrics and invariants. */
export interface GroupStatus {
  readonly group: GroupId;
  readonly replicaId: ReplicaId;
  readonly role: 'follower' | 'candidate' | 'leader';
  /** Highest ballot that this replica has promised. */
  readonly promised: Ballot;
  /** Node that this replica believes to be the leader, if any. */
  readonly leader: NodeId | undefined;
  readonly chosenThrough: Instance;
  readonly appliedThrough: Instance;
  /** Last instance truncated from the in-memory log. A member that has not received this instance yet needs a snapshot. */
  readonly truncatedThrough: Instance;
  /** Last instance in the latest snapshot that this replica has installed; 0 if the replica has applied the whole log itself. */
  readonly snapshotThrough: Instance;
  /** Group members that have been assigned to a node. If a node has lost its disk and has two members, only the newer one is listed. */
  readonly members: readonly Member[];
}

/** Maximum size of the commands in one log instance, in bytes. A larger command gets an instance of its own. */
export const VALUE_BYTES_MAX = 1 << 20;

/** Replica of a group on this node. */
export interface Group<R> {
  readonly bootstrap: GroupBootstrap;
  /** Whether the group has marked this replica's state as wrong, and the leader's snapshot has not replaced the state yet. */
  readonly awaitsRebuild: boolean;
  status(): GroupStatus;
  /** Proposes a command. Commands proposed in one event-loop turn share a log instance, up to `VALUE_BYTES_MAX`. The promise never rejects. */
  propose(command: Uint8Array): Promise<ProposeResult<R>>;
  /**
   * Proposes several commands in one log instance, in order. Either all of them are proposed, or none is. The promise never rejects.
   * @param commands at most `VALUE_BYTES_MAX` bytes in total
   * @param callers span of each command's caller; by default the active span
   */
  proposeAll(commands: readonly Uint8Array[], callers?: readonly Traced[]): Promise<ProposeResult<readonly R[]>>;
  /**
   * Waits until the local store is up to date for a linearizable read. Never rejects.
   * @param scope `local` if no follower waits to catch up with the read. A thrifty leader then announces nothing.
   */
  readBarrier(scope?: 'local'): Promise<BarrierResult>;
  /**
   * Returns the ballot under which this replica leads, for a reader that confirms the leader itself. The local store is then up to date for
   * a linearizable read if one of `attesters`, asked after the read began, has promised no higher ballot.
   * @returns undefined if the read needs `readBarrier`
   */
  lead?(): (Ballot & { readonly attesters: readonly ReplicaId[] }) | undefined;
  /** Transfers leadership to the replica on another node. New proposals wait until the transfer succeeds or times out. The promise never rejects. */
  transferLeadership(to: NodeId): Promise<TransferResult>;
}

/** Group that supports membership changes. */
export interface ReconfigurableGroup<R> extends Group<R> {
  /** Members of the group, according to the log entries that this replica has applied. */
  readonly configuration: GroupConfiguration;
  /** Whether this replica receives the log without counting in any quorum. */
  readonly isLearner: boolean;
  /** Same as `readBarrier`, but always asks a majority and never trusts a lease. The result therefore depends on no clock. */
  quorumBarrier(): Promise<BarrierResult>;
  /**
   * Proposes the next configuration. It may add or remove one voter, or be a joint configuration, which the leader then ends by itself
   * (decision 0010). The promise never rejects.
   */
  change(next: GroupConfiguration): Promise<ChangeResult>;
  /**
   * Whether this leader knows that the configuration is established: it is not joint, and a quorum would remember it after a crash. Until
   * then, the group may still need a quorum of the previous configuration.
   */
  readonly isEstablished: boolean;
  /** Waits until the configuration is established. Resolves to false if this replica does not lead, or stops leading first. */
  established(): Promise<boolean>;
  /** Returns the last log instance that a member is known to have. Returns undefined if this replica does not lead. */
  progressOf(replicaId: ReplicaId): Instance | undefined;
}

/** Options for adding a group to a `ReplicaHost`. */
export interface GroupOptions<R> {
  readonly bootstrap: GroupBootstrap;
  readonly stateMachine: StateMachine<R>;
  /** Prefix of the group's keys in the store. Must be the same at every start. The first byte must lie between 0x01 and 0xfd. */
  readonly prefix: Buffer;
  /** True to start an election immediately if the group has no leader. Set it only on the member that should lead. */
  readonly preferred: boolean;
  /**
   * Called when this replica becomes ready to lead (`true`) or loses leadership (`false`). A ready leader has applied all earlier log
   * entries. Never called from within `propose` or `readBarrier`.
   */
  readonly leadershipChanged?: (leads: boolean) => void;
  /** Called when `status().leader` may have changed, whichever member leads. */
  readonly leaderChanged?: () => void;
  /** Called in every turn in which the replica has applied log entries, and sometimes shortly afterwards. */
  readonly applied?: () => void;
  /** Configuration received on joining an existing group. The caller must persist it and pass it on every restart. */
  readonly joined?: GroupConfiguration;
  /** Called after a configuration change is applied. */
  readonly configurationChanged?: (configuration: GroupConfiguration) => void;
  /** Called once, after the group has removed this replica and the replica has stopped for good. */
  readonly removed?: () => void;
}
