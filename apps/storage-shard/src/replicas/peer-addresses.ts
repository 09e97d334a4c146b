import type { Routing } from '@synod/client';
import type { Cancel } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { ShardReplicas } from './shard-replicas';

/** Task that keeps the addresses of the other storage nodes up to date. */
export class PeerAddresses implements BackgroundTask {
  private cancel: Cancel | undefined;

  constructor(
    private readonly routing: Routing,
    private readonly replicas: ShardReplicas,
  ) {}

  start(): void {
    this.update();
    this.cancel = this.routing.onChange(() => this.update());
  }

  stop(): void {
    this.cancel?.();
  }

  private update(): void {
    for (const { nodeId, peerAddress } of this.routing.nodes('storage-shard')) {
      if (peerAddress !== undefined) this.replicas.replication.setPeer(nodeId, peerAddress);
    }
  }
}
