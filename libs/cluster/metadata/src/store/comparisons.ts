import type { StoreState } from './store-state';

/** Returns the shards whose replicas differ without a majority. */
export function disputedShards({ shards }: StoreState): number[] {
  return shards.filter(({ report }) => report.dispute !== undefined).map(({ report }) => report.shard);
}

/** Returns the shards that have not yet finished the comparison of their replicas after an upgrade. */
export function uncomparedShards({ settings, shards }: StoreState): number[] {
  if (settings.comparesAfterUpgrade !== true) return [];
  return shards.filter(({ report }) => report.comparedAfterUpgrade !== true).map(({ report }) => report.shard);
}
