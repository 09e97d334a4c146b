import type { ShardReport, StoreSettings } from '../store-records';
import type { SpanPlacement } from './spans';

/** Size and load at which a shard is due to split. */
export interface SplitLimits {
  readonly splitBytes: number;
  readonly splitLoad: number;
}

/** Part of the store's state from which the limits follow. */
interface SizedStore {
  readonly settings: StoreSettings;
  readonly shards: readonly { readonly report: ShardReport }[];
}

/** Rules by which a leader cuts its shard without an operator's order. */
export interface CutRules {
  /** Size above which a shard is cut between two collections. */
  readonly splitBytes: number;
  /** Size above which one collection, or a hashed shard, is divided. At least `splitBytes`. */
  readonly wholeBytes: number;
  /** Whether a busy collection is divided. */
  readonly dividesForLoad: boolean;
  /** Number of unfinished splits in the cluster at which these sizes no longer apply. */
  readonly pendingMax: number;
}

/**
 * Size up to which a default may delay a split. A repair copies it in under nine minutes at the default move rate of 32 MiB a second, and
 * the sender's archive of 4 GiB holds 8 MiB a second of writes meanwhile.
 */
const DELAYED_BYTES_MAX = 16 * 2 ** 30;
/** Bounds of the default split size. The upper one limits the work of one copy. Below the lower one, data is not worth spreading. */
export const SPLIT_BYTES = { min: 512 * 2 ** 20, max: 4 * 2 ** 30 } as const;
/** Number of full shards for each node beyond which further splits spread the data no better. */
const SHARDS_PER_NODE = 3;

/** Reports whether the cluster has more nodes than one shard needs, apart from a node that may only replace another. */
export function hasSpareNodes({ lastingNodes = 0, replicas }: StoreSettings): boolean {
  return lastingNodes > replicas;
}

/** Returns the limits that are in effect: the operator's, or else the defaults for the store's nodes and data. */
export function splitLimitsOf({ settings, shards }: SizedStore): SplitLimits {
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
 * Returns the rules for the next cut. A default delays a cut for two reasons; a limit that the operator has set holds at once.
 * - While every node holds every shard, dividing a collection spreads no data, and its writes then need two-phase commit.
 * - A new node makes many shards due together. They take turns, so that each node receives the rows of about one split at a time.
 * @param pendingCount number of unfinished splits in the cluster
 */
export function cutRulesOf(settings: StoreSettings, { splitBytes }: SplitLimits, pendingCount: number): CutRules {
  const { lastingNodes = 0, replicas } = settings;
  const spreadsData = hasSpareNodes(settings);
  const dividesForLoad = spreadsData || settings.splitLoad !== undefined;
  const above = (bytes: number): CutRules => ({
    splitBytes: bytes,
    wholeBytes: bytes,
    dividesForLoad,
    pendingMax: Infinity,
  });
  if (settings.splitBytes !== undefined) return above(splitBytes);
  const pendingMax = Math.max(1, Math.floor(lastingNodes / replicas));
  // A split can be held up for ever, so the others wait only up to a size.
  if (pendingCount >= pendingMax) return above(DELAYED_BYTES_MAX);
  return { splitBytes, wholeBytes: spreadsData ? splitBytes : DELAYED_BYTES_MAX, dividesForLoad, pendingMax };
}

/** Returns the shards above the split size that a default keeps from being divided for now. */
export function delayedShards(state: SizedStore & { readonly descriptors: readonly SpanPlacement[] }): number[] {
  const limits = splitLimitsOf(state);
  const pending = state.descriptors.filter((each) => each.pending === true);
  const splitting = new Set(pending.flatMap(({ shard, parent }) => [shard, parent]));
  const { wholeBytes } = cutRulesOf(state.settings, limits, pending.length);
  return state.shards.flatMap(({ report: { bytes } }, shard) =>
    bytes > limits.splitBytes && bytes <= wholeBytes && !splitting.has(shard) ? shard : [],
  );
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
