import * as z from 'zod';
import { codec, type MetadataCodec, name, printable, reserved, type ShardPlacement, weight } from './metadata';

export { STORE_VERSION } from '@synod/runtime';

/** Settings of the store that can change while the cluster runs. */
export interface StoreSettings {
  /** Version of the formats that storage nodes may write. The version rises when an upgrade is finalized, and never falls. */
  readonly storeVersion: number;
  /** Desired number of voting replicas of each shard. */
  readonly replicas: number;
  /** Whether all copying of replicas is paused, even for repairs. */
  readonly paused: boolean;
  /** Maximum rate at which one node receives data for its new replicas. */
  readonly moveBytesPerSecond: number;
  /** Time for which a node may be down before its replicas are rebuilt on other nodes. */
  readonly graceMs: number;
  /** Minimum time for which an overwritten version stays readable. */
  readonly retentionMs: number;
  /** Zone whose nodes lead while they run. If absent, the leaders spread over all nodes. */
  readonly leaderZone?: string | undefined;
  /** Size of keys and values above which an ordered shard splits. `splitLimitsOf` has the default. */
  readonly splitBytes?: number | undefined;
  /** Operations a second above which an ordered shard splits, if that divides them. */
  readonly splitLoad?: number | undefined;
  /** Time from which a query or a list is logged as slow; by default `SLOW_QUERY_MS_DEFAULT`. */
  readonly slowQueryMs?: number | undefined;
  /** Old rows: whether the cluster ran at store version 1 to 3, whose engine could damage rows. Each shard then compares its replicas once. */
  readonly comparesAfterUpgrade?: boolean | undefined;
  /** Whether hashed shards split by themselves. Only the bootstrap sets it, for `--shards auto`. */
  readonly autoSplits?: boolean | undefined;
  /** Whether any namespace has a quota. Only then do the storage nodes follow the quotas' records. Only `setQuota` sets it. */
  readonly hasQuotas?: boolean | undefined;
  /** Names of the namespaces that are being dropped; absent if there is none. Only `setFence` sets it. */
  readonly fenced?: readonly string[] | undefined;
  /** Node ids and hosts that an operator has cordoned; absent if there is none. Only `StoreAdmin.cordon` sets it. */
  readonly cordoned?: readonly string[] | undefined;
  /** Number of storage nodes that count for splits, if they are more than `replicas`. Only the planner sets it; see `Growth`. */
  readonly lastingNodes?: number | undefined;
}

/** Default settings for a cluster that has no settings record because it was created with store version 1. */
export const DEFAULT_SETTINGS: StoreSettings = {
  storeVersion: 1,
  replicas: 3,
  paused: false,
  moveBytesPerSecond: 32 << 20,
  graceMs: 600_000,
  retentionMs: 600_000,
};

/** Identity of a storage node's data folder. A node that loses its disk keeps its node id, but gets a new `incarnation`. */
export interface NodeFolder {
  readonly nodeId: string;
  readonly incarnation: string;
}

/** Durable record of a storage node. Unlike the node's registration, the record stays while the node is down. */
export interface StoreNode extends NodeFolder {
  readonly weight: number;
  readonly zone?: string | undefined;
  /** State of the node, as set by an operator. Only active nodes receive new replicas. */
  readonly state: 'active' | 'draining' | 'removed';
  /** Whether the node has been down for longer than the grace time. */
  readonly gone?: boolean | undefined;
}

export interface ShardMember extends NodeFolder {
  readonly replicaId: number;
  readonly learner: boolean;
}

/** State of a shard, as published by the shard's leader. The report may lag behind the shard's log. */
export interface ShardReport {
  readonly shard: number;
  /** Number of membership changes since the shard was created. */
  readonly version: number;
  readonly members: readonly ShardMember[];
  /** Highest replica id that the shard has ever assigned. */
  readonly highestId: number;
  /** Node id of the leader. */
  readonly leader: string;
  /** Approximate size of one replica. */
  readonly bytes: number;
  /** Operations a second at the leader. Absent if there are few. */
  readonly load?: number | undefined;
  /** Bytes sent to the learner so far. Absent if no replica is being copied. */
  readonly sentBytes?: number | undefined;
  /** Whether a move compares the replicas, before a voter leaves. */
  readonly comparing?: boolean | undefined;
  /**
   * Log position of the newest verified snapshot, if any. A snapshot is verified once a replica has installed it and then has the same
   * state hash as all voters.
   */
  readonly verifiedThrough?: number | undefined;
  /** Highest replica id among the voters of a comparison that found the whole shard equal. A voter with a higher id is compared promptly. */
  readonly comparedThroughId?: number | undefined;
  /** Whether the comparison that `StoreSettings.comparesAfterUpgrade` asks for has found the whole shard equal. */
  readonly comparedAfterUpgrade?: boolean | undefined;
  /** Extent of the rows that the shard does not serve, because its replicas differ without a majority. */
  readonly dispute?: { readonly keys: number; readonly wholeShard: boolean } | undefined;
}

/** Instruction to add a replica to a shard, to remove a replica, or both. `nextStep` defines the steps. */
export interface ShardMove {
  /** Version of the shard's configuration before the first step of the move. */
  readonly version: number;
  readonly add?: NodeFolder | undefined;
  /** Id of the replica to remove. */
  readonly remove?: number | undefined;
}

/** The planner's instructions for one shard: the desired leader and the next replica move. */
export interface ShardTarget {
  readonly shard: number;
  /** Id of the node that should lead the shard. If absent, any leader is acceptable. */
  readonly leader?: string | undefined;
  readonly move?: ShardMove | undefined;
}

/** Returns a placeholder report for a shard whose leader has not published a report yet. */
export function initialReport({ shard, members }: ShardPlacement): ShardReport {
  return {
    shard,
    version: 0,
    members: members.map((member) => ({ ...member, learner: false })),
    highestId: Math.max(...members.map(({ replicaId }) => replicaId)),
    leader: members[0]?.nodeId ?? '',
    bytes: 0,
  };
}

/**
 * Returns the key prefix of the sharded store's metadata. The table lists the keys under this prefix.
 *
 * | key | value | written by |
 * | --- | --- | --- |
 * | `settings` | `StoreSettings` | operators |
 * | `nodes/<nodeId>` | `StoreNode` | the planner and operators |
 * | `shards/<shard, 5 digits>` | `ShardReport` | the shard's leader |
 * | `targets/<shard, 5 digits>` | `ShardTarget` | the planner |
 * | `spans/<shard, 5 digits>` | `SpanPlacement` | the shard's founder, then its parent's leader |
 * | `backups/saved`, `backups/<SHA-256 of a followed place>` | `BackupRecord` | `backup save` and followers |
 */
export function storePrefix(): Buffer {
  return reserved('store/');
}

export function settingsKey(): Buffer {
  return reserved('store/settings');
}

export function storeNodesPrefix(): Buffer {
  return reserved('store/nodes/');
}

export function storeNodeKey(nodeId: string): Buffer {
  return reserved(`store/nodes/${nodeId}`);
}

export function reportsPrefix(): Buffer {
  return reserved('store/shards/');
}

export function reportKey(shard: number): Buffer {
  return reserved(`store/shards/${String(shard).padStart(5, '0')}`);
}

export function targetKey(shard: number): Buffer {
  return reserved(`store/targets/${String(shard).padStart(5, '0')}`);
}

const count = z.int().min(0);
const positive = z.int().min(1);
const folder = { nodeId: name, incarnation: name };

export const SLOW_QUERY_MS_DEFAULT = 100;

export const settingsCodec: MetadataCodec<StoreSettings> = codec(
  z.object({
    storeVersion: positive,
    replicas: positive,
    paused: z.boolean(),
    moveBytesPerSecond: positive,
    graceMs: count,
    retentionMs: count,
    leaderZone: name.optional(),
    splitBytes: positive.optional(),
    splitLoad: positive.optional(),
    slowQueryMs: count.optional(),
    comparesAfterUpgrade: z.boolean().optional(),
    autoSplits: z.boolean().optional(),
    hasQuotas: z.boolean().optional(),
    fenced: z.array(z.string()).optional(),
    cordoned: z.array(printable).optional(),
    lastingNodes: positive.optional(),
  }),
);

export const storeNodeCodec: MetadataCodec<StoreNode> = codec(
  z.object({
    ...folder,
    weight,
    zone: name.optional(),
    state: z.enum(['active', 'draining', 'removed']),
    gone: z.boolean().optional(),
  }),
);

export const reportCodec: MetadataCodec<ShardReport> = codec(
  z.object({
    shard: count,
    version: count,
    members: z.array(z.object({ replicaId: positive, ...folder, learner: z.boolean() })).min(1),
    highestId: positive,
    leader: name,
    bytes: count,
    load: count.optional(),
    sentBytes: count.optional(),
    comparing: z.boolean().optional(),
    verifiedThrough: count.optional(),
    comparedThroughId: count.optional(),
    comparedAfterUpgrade: z.boolean().optional(),
    dispute: z.object({ keys: count, wholeShard: z.boolean() }).optional(),
  }),
);

export const targetCodec: MetadataCodec<ShardTarget> = codec(
  z.object({
    shard: count,
    leader: name.optional(),
    move: z.object({ version: count, add: z.object(folder).optional(), remove: positive.optional() }).optional(),
  }),
);
