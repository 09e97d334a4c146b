import type { Ballot, Instance, Message, ReplicaId } from '@synod/paxos';
import type { GroupId, NodeId } from '../api';

/** Paxos group led by the sender of this message. */
export interface LedGroup {
  readonly group: GroupId;
  readonly ballot: Ballot;
  readonly chosenThrough: Instance;
}

/** Versions of the peer protocol that a release supports. */
export interface PeerRelease {
  /** Peer protocol version that a release sends; 0 for a release before 0.4.0, which is refused. */
  readonly speaks: number;
  /** Lowest version of the peer protocol that the release can read. */
  readonly understands: number;
}

/** Clock readings by which two peers measure their round trip. */
export interface Echo {
  readonly sentUs?: number | undefined;
  /** The receiver's latest `sentUs`, plus the time since it arrived. */
  readonly echoUs?: number | undefined;
  /** The sender's wall clock. A node of 0.5.0 sends none. */
  readonly wallMs?: number | undefined;
}

/** Total sizes of the log entries on a connection; see `LinkLoad`. */
export interface Receipt {
  readonly sentBytes?: number | undefined;
  /** The receiver's latest `sentBytes`. */
  readonly receivedBytes?: number | undefined;
}

/** Facts by which nodes decide who should not lead; see `Fitness`. */
export interface FitnessFlags {
  readonly unfit?: true | undefined;
  /** Whether the sender's calls do not reach the receiver. */
  readonly cannotCall?: true | undefined;
  /** Whether the sender does not hear the receiver, or its disk hangs. */
  readonly cannotVote?: true | undefined;
  /** Peers that the sender does not hear or cannot exchange calls with, or that cannot vote for it. */
  readonly cutOff?: readonly NodeId[] | undefined;
  /** Peers whose heartbeats have lately been far less regular than those of the others. */
  readonly unsteady?: readonly NodeId[] | undefined;
  /** Whether the sender knows of enough nodes that find the receiver unsteady. */
  readonly findsSick?: true | undefined;
  readonly cordoned?: true | undefined;
  /** Whether the sender is short of processor time; see `LocalHealth`. */
  readonly starved?: true | undefined;
}

export type GroupMessage = Extract<PeerMessage, { kind: 'group' }>;

/** Message between two nodes that share groups. See protos/synod/peer/v1/peer.proto. */
export type PeerMessage =
  /** First message that each node sends on a connection. */
  | ({
      readonly kind: 'hello';
      readonly clusterId: string;
      readonly nodeId: NodeId;
      readonly incarnation: string;
      /** Address at which the sender serves its peers. Absent if the sender does not report it. */
      readonly address?: string;
    } & PeerRelease)
  /** Heartbeat, which shows that the sender is running. `ledVersion` changes whenever the sender starts or stops leading a group. */
  | ({ readonly kind: 'heartbeat'; readonly ledVersion: number; readonly full?: true } & Echo & Receipt & FitnessFlags)
  | { readonly kind: 'led-groups'; readonly version: number; readonly groups: readonly LedGroup[] }
  /** Request for the list of groups that a peer leads. Sent when the cached list is missing or stale. */
  | { readonly kind: 'led-groups-request' }
  /** Notice that the group has removed the receiver's replica. The receiver must stop the replica. */
  | { readonly kind: 'removed'; readonly group: GroupId; readonly replicaId: ReplicaId }
  /** Paxos message between two replicas of a group. */
  | {
      readonly kind: 'group';
      readonly group: GroupId;
      readonly from: ReplicaId;
      readonly to: ReplicaId;
      readonly message: Message;
    };
