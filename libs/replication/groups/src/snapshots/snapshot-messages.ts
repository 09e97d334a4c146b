import type { Ballot, Instance, ReplicaId } from '@synod/paxos';
import type { Entry } from '@synod/runtime';
import type { GroupConfiguration, GroupId } from '../api';

/** Request for the next chunk of a snapshot, or for the first chunk of a new snapshot. See protos/synod/peer/v1/peer.proto. */
export interface SnapshotRequest {
  readonly clusterId: string;
  readonly group: GroupId;
  /** Replica that will install the snapshot. */
  readonly replicaId: ReplicaId;
  /** Id of the snapshot transfer to resume; empty to start a new transfer. */
  readonly snapshotId: string;
  /** Last key that the receiver already has, without the group's prefix. Empty for the first chunk. */
  readonly after: Buffer;
  /** Number of chunks after that key that the sender may have in flight. A value of 0 means 1. */
  readonly window: number;
}

export interface SnapshotDescriptor {
  readonly snapshotId: string;
  /** Last log instance whose effects the snapshot includes. */
  readonly appliedThrough: Instance;
  /**
   * Highest fencing ballot of the log entries that the snapshot covers. An entry's fencing ballot is the ballot in which the entry was
   * first proposed.
   */
  readonly term: Ballot;
  /** Members of the group at the log instance `appliedThrough`. */
  readonly configuration: GroupConfiguration;
}

/** Chunk of a snapshot. It contains all entries of a range of keys. */
export interface SnapshotChunk {
  readonly kind: 'chunk';
  readonly snapshot: SnapshotDescriptor;
  /** Exclusive lower bound of the keys in this chunk. */
  readonly after: Buffer;
  /** Entries in key order. Their keys do not include the group's prefix. */
  readonly entries: readonly Entry[];
  readonly checksum: number;
  /** True for the last chunk of the snapshot. */
  readonly last: boolean;
}

export type SnapshotResponse =
  | SnapshotChunk
  /**
   * The snapshot request was rejected. The requesting replica must restart the transfer, either from another member or later from the same
   * one.
   */
  | { readonly kind: 'refused'; readonly reason: string };
