import type { ReplicaId } from '@synod/paxos';
import type { GroupConfiguration, NodeId } from '../api';

/**
 * Peer that all groups of a node ask first to confirm their reads. The reads of one turn then wake one peer, and their answers return
 * together. The choice affects speed only: every group still counts its own quorum, and asks the other members after a tick.
 */
export class QuickestPeer {
  private nodeId: NodeId | undefined;

  /** Returns the peer's replica in a group; undefined if it has none there. */
  replicaIn({ members }: GroupConfiguration): ReplicaId | undefined {
    if (this.nodeId === undefined) return undefined;
    for (const { nodeId, replicaId, learner } of members) if (nodeId === this.nodeId && !learner) return replicaId;
    return undefined;
  }

  /** Records which peer was the first to answer a group that asked all its members. Only a peer that took part can lose its place. */
  won(nodeId: NodeId | undefined, among: GroupConfiguration): void {
    if (this.nodeId === undefined || this.replicaIn(among) !== undefined) this.nodeId = nodeId;
  }

  forget(nodeId: NodeId): void {
    if (this.nodeId === nodeId) this.nodeId = undefined;
  }
}
