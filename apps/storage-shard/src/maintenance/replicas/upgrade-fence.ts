import { STORE_VERSION } from '@synod/runtime';
import type { TaskNode } from './shard-replicas';

/**
 * Follows the store version. Prevents releases that do not support that version from connecting to this node or opening its data folder.
 */
export async function fenceOlderReleases({ options, routing: { store }, replicas }: TaskNode): Promise<void> {
  for (let fenced = 0; fenced < STORE_VERSION;) {
    fenced = await store.waitFor(() =>
      store.settings.storeVersion > fenced ? store.settings.storeVersion : undefined,
    );
    replicas.rejectPeersBelow(fenced);
    await options.recordStoreVersion?.(fenced);
  }
}
