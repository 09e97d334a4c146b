import type { ShardReport, StoreSettings } from '../store-records';

/** Size and load at which a shard is due to split. */
export interface SplitLimits {
  readonly splitBytes: number;
  readonly splitLoad: number;
}

/** Bounds of the default split size. The upper one limits the work of one copy. Below the lower one, data is not worth spreading. */
const SPLIT_BYTES = { min: 512 * 2 ** 20, max: 4 * 2 ** 30 } as const;
/** Number of full shards for each node beyond which further splits spread the data no better. */
const SHARDS_PER_NODE = 3;

/** Reports whether the cluster has more nodes than one shard needs, apart from a node that may only replace another. */
export function hasSpareNodes({ lastingNodes = 0, replicas }: StoreSettings): boolean {
  return lastingNodes > replicas;
}

/** Returns the limits that are in effect: the operator's, or else the defaults for the store's nodes and data. */
export function splitLimitsOf({
  settings,
  shards,
}: {
  readonly settings: StoreSettings;
  readonly shards: readonly { readonly report: ShardReport }[];
}): SplitLimits {
  return splitLimitsFor(
    settings,
    shards.map(({ report }) => report.bytes),
  );
}

/** Like `splitLimitsOf`, from the reported size of each shard. */
export function splitLimitsFor(settings: StoreSettings, shardSizes: Iterable<number>): SplitLimits {
  const { splitBytes = defaultSplitBytes(settings, shardSizes), splitLoad = 10_000 } = settings;
  return { splitBytes, splitLoad };
}

/**
 * Returns the size that gives each node a few shards to lead. Splits do not lower it, because it follows the bytes and not the number of
 * shards. It is a power of two, because each change makes the leaders count their shards again.
 */
function defaultSplitBytes(settings: StoreSettings, shardSizes: Iterable<number>): number {
  // While every node holds every shard, a split spreads no data.
  if (!hasSpareNodes(settings)) return SPLIT_BYTES.max;
  let storeBytes = 0;
  for (const bytes of shardSizes) storeBytes += bytes;
  const shardCount = SHARDS_PER_NODE * (settings.lastingNodes ?? 0);
  let splitBytes: number = SPLIT_BYTES.min;
  while (splitBytes < SPLIT_BYTES.max && splitBytes * shardCount < storeBytes) splitBytes *= 2;
  return splitBytes;
}
