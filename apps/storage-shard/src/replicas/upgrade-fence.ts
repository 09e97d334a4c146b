import type { Routing } from '@synod/client';
import type { BackgroundTask } from '../background-task';
import type { StorageNodeOptions } from '../node-options';
import type { ShardReplicas } from './shard-replicas';

/** Task that locks the previous release out of this node's data folder and connections, once the upgrade is finalized. */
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
    await store.waitFor(() => store.upgraded || undefined);
    this.replicas.rejectOlderPeers();
    await this.options.finalizeFormat?.();
  }
}
