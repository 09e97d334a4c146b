import type { Routing } from '@synod/client';
import type { BackgroundTask } from '../background-task';
import type { StorageNodeOptions } from '../node-options';
import type { ShardReplicas } from './shard-replicas';

/**
 * Task that runs once an upgrade is finalized. It prevents the previous release from opening this node's data folder or connecting to this
 * node.
 */
export class UpgradeFence implements BackgroundTask {
  constructor(
    private readonly options: Pick<StorageNodeOptions, 'finalizeFormat' | 'failed'>,
    private readonly routing: Routing,
    private readonly replicas: ShardReplicas,
  ) {}

  start(): void {
    this.raise().catch(this.options.failed);
  }

  private async raise(): Promise<void> {
    const { store } = this.routing;
    await store.waitFor(() => store.finalized || undefined);
    this.replicas.rejectOlderPeers();
    await this.options.finalizeFormat?.();
  }
}
