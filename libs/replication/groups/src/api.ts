import type { Ballot, Configuration, ConfiguredMember, Instance, ReplicaId } from '@synod/paxos';
import type { PointReader, PointStore, PointTransaction } from '@synod/runtime';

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

/** Member of a group, as recorded in the group's log. A group may list a member before any node runs its replica. */
export interface GroupMember extends ConfiguredMember {
  /** Node that runs this member. Absent until the node has joined. Afterwards, `nodeId` and `incarnation` never change. */
  readonly nodeId?: NodeId;
  readonly incarnation?: string;
  /** Address for connections from other members, if the log contains one. */
  readonly address?: string;
  /** True if the node was a voter before it lost its disk. The node becomes a voter again after its log has caught up. */
  readonly returns?: true;
}

/** Members of a group, as recorded in the group's log. Only `ReconfigurableGroup.change` changes them. */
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
 * The methods receive the host's own store and transactions. If the host has a full `Store`, the methods may therefore read ranges.
 */
export interface StateMachine<R> {
  /**
   * Applies one chosen command. The same store transaction also advances the group's applied index. `apply` may only use keys that start
   * with the current `prefix` (see `load`).
   */
  apply(transaction: PointTransaction, command: Uint8Array, position: Position): R;
  /**
   * Called once per store transaction, after the last `apply`. Lets the state machine write data once per transaction instead of once per
   * command.
   */
  finish?(transaction: PointTransaction): void;
  /** Called after the store has committed the changes that `apply` made. The proposers receive the results of their commands only after this call. */
  committed?(store: PointReader): void;
  /**
   * Sets the prefix of the keys that hold the state. Called first, and again after a snapshot has replaced the state. Each call must
   * discard all caches of the old state.
   */
  load(prefix: Buffer, store: PointStore): void;
  /**
   * Reads the key ranges that the next `load` needs, because `load` cannot wait for range reads. The data under `prefix` does not change
   * between the two calls. The current state stays in use until `load`, and `load` may never follow.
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
  /** The replica has applied every command that was chosen before the barrier began. A read of the store before the next `await` is linearizable. */
  | { readonly kind: 'ready'; readonly applied: Instance }
  | { readonly kind: 'not-leader'; readonly leader: NodeId | undefined }
  | { readonly kind: 'overloaded' };

/** Outcome of a leadership transfer. */
export type TransferResult =
  /**
   * This replica has stepped down, because the transfer target is campaigning with a higher ballot. The target serves requests once it has
   * finished Paxos phase 1.
   */
  | { readonly kind: 'transferred' }
  | { readonly kind: 'not-leader'; readonly leader: NodeId | undefined }
  /** No voting member of the group runs on the requested node. */
  | { readonly kind: 'no-such-voter' }
  /** The requested member did not become leader in time. Either this replica still leads, or a third member does. */
  | { readonly kind: 'not-transferred' };

/** Outcome of a configuration change. */
export type ChangeResult =
  /** The change was chosen and applied on this node. */
  | { readonly kind: 'changed' }
  /** The change was rejected, for example because it does not fit the current configuration. */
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
  /** Last instance that is no longer in memory. A member that needs this instance or an earlier one must receive a snapshot. */
  readonly truncatedThrough: Instance;
  /** Group members that have been assigned to a node. */
  readonly members: readonly Member[];
}

/** Maximum size of the commands in one log instance, in bytes. A larger command gets an instance of its own. */
export const VALUE_BYTES_MAX = 1 << 20;

/** Replica of a group on this node. */
export interface Group<R> {
  readonly bootstrap: GroupBootstrap;
  status(): GroupStatus;
  /** Proposes a command. Commands proposed in one event-loop turn share a log instance, up to `VALUE_BYTES_MAX`. The promise never rejects. */
  propose(command: Uint8Array): Promise<ProposeResult<R>>;
  /**
   * Proposes several commands in one log instance, in order. Either all of them are proposed, or none is. The promise never rejects.
   * @param commands at most `VALUE_BYTES_MAX` bytes in total
   */
  proposeAll(commands: readonly Uint8Array[]): Promise<ProposeResult<readonly R[]>>;
  /** Waits until a read of the store is linearizable. The promise never rejects. */
  readBarrier(): Promise<BarrierResult>;
  /** Transfers leadership to the replica on another node. New proposals wait until the transfer succeeds or times out. The promise never rejects. */
  transferLeadership(to: NodeId): Promise<TransferResult>;
}

/** Group whose members can be changed through its log. */
export interface ReconfigurableGroup<R> extends Group<R> {
  /** Members of the group, according to the log entries that this replica has applied. */
  readonly configuration: GroupConfiguration;
  /** Same as `readBarrier`, but always asks a majority and never trusts a lease. The result therefore depends on no clock. */
  quorumBarrier(): Promise<BarrierResult>;
  /** Proposes the next configuration. Each change may add or remove one voter (decision 0010). The promise never rejects. */
  change(next: GroupConfiguration): Promise<ChangeResult>;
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
   * Called with `true` when this replica can serve requests as the leader. At that time, the replica has applied all earlier log entries.
   * Called with `false` when this replica is no longer the leader. Never called inside `propose` or `readBarrier`.
   */
  readonly leadershipChanged?: (leads: boolean) => void;
  /**
   * Configuration that this node received when it joined an existing group. The caller must store the configuration and pass it again after
   * a restart.
   */
  readonly joined?: GroupConfiguration;
  /** Called after a configuration change is applied. */
  readonly configurationChanged?: (configuration: GroupConfiguration) => void;
  /** Called once, after the group has removed this replica and the replica has stopped for good. */
  readonly removed?: () => void;
}
