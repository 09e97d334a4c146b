import type { Routing } from '@synod/routing';
import { STORE_VERSION } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { StorageNodeOptions } from '../node-options';
import type { ShardReplicas } from '../replicas/shard-replicas';

/**
 * Task that follows the store version. It prevents releases that do not support that version from connecting to this node or opening its
 * data folder.
 */
export class UpgradeFence implements BackgroundTask {
  constructor(
    private readonly options: Pick<StorageNodeOptions, 'recordStoreVersion' | 'failed'>,
    private readonly routing: Routing,
    private readonly replicas: ShardReplicas,
  ) {}

  start(): void {
    this.follow().catch(this.options.failed);
  }

  private async follow(): Promise<void> {
    const { store } = this.routing;
    for (let fenced = 1; fenced < STORE_VERSION;) {
      fenced = await store.waitFor(() =>
        store.settings.storeVersion > fenced ? store.settings.storeVersion : undefined,
      );
      this.replicas.rejectPeersBelow(fenced);
      await this.options.recordStoreVersion?.(fenced);
    }
  }
}
