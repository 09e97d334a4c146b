import type { Cancel, Target } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { TaskNode } from './shard-replicas';

/** Task that keeps the addresses of the other storage nodes up to date. */
export class PeerAddresses implements BackgroundTask {
  private readonly known = new Set<string>();
  private cancel: Cancel | undefined;

  constructor(private readonly node: TaskNode) {}

  start(): void {
    this.update();
    this.cancel = this.node.routing.onChange(() => this.update());
  }

  /** Stops reconnecting to a node if the node is down and has no shard in common with this node. */
  tick(): void {
    for (const nodeId of this.known) {
      if (
        this.node.replicas.replication.isResponsive(nodeId) ||
        this.node.routing.find('storage-shard', nodeId) !== undefined
      )
        continue;
      const groups = [...this.node.replicas.groups.values()];
      if (groups.some(({ configuration }) => configuration.members.some((member) => member.nodeId === nodeId)))
        continue;
      this.known.delete(nodeId);
      this.node.replicas.replication.forgetPeer(nodeId);
    }
  }

  stop(): void {
    this.cancel?.();
  }

  private update(): void {
    for (const { nodeId, peerAddress } of this.node.routing.nodes('storage-shard')) {
      this.known.add(nodeId);
      if (peerAddress !== undefined) this.node.replicas.replication.setPeer(nodeId, peerAddress);
    }
  }
}

/** Returns the destination for a request that only one storage node can answer. */
export function nodeAt(address: string): Target {
  return { name: address, candidates: () => [address], led: false, leader: undefined };
}
