// The connection to a cluster.
export { type ClusterLink, dialCluster, type DialOptions, linkTo } from './dial';
export { tunnelWanted } from './forwarded-port';
export { tlsMismatch } from './tls-mismatch';
export type { ClientPorts } from './ports';

// Routes to shards and to the timestamp oracle.
export { Routing } from './routing/routing';
export { ShardMap } from './routing/shard-map';
export { OrderedSpan } from './ordered-span';
export { TimestampClient } from './timestamp-client';
export { readTimestamp } from './read-timestamp';
export { type SnapshotHold, SnapshotHolds } from './snapshot-holds';
export { noSpace } from './no-space';

// The pipeline: admit, divide, batch, send.
export { emptyRead, type ShardRequestOptions, ShardRouter } from './pipeline/shard-router';
export type { Covered, Part } from './pipeline/divide/divider';
export { divide, shardOfMutation } from './pipeline/divide/footprint-parts';
export { type Batch, ShardBatcher } from './pipeline/batch/shard-batcher';
export { BUSY_CALLS, type Cost, Waves } from './pipeline/batch/waves';
export { FailoverClient } from './pipeline/send/failover-client';

// Single keys and ranges.
export { type Bytes, keyBytes, valueBytes } from './limits';
export type { VersionedValue } from './key-value/versioned-value';
export { following, isSuccessor } from './key-value/successors';
export { DirectClient, MUTATE_TIMEOUT_US, type Mutated } from './key-value/direct-client';
export { type CacheOptions, RecentReader } from './key-value/recent-reader';
export { MergedScan, type ScanLimits, scanRoot, scanShards } from './key-value/scan';
export { type SizedRange, surveyRoot } from './key-value/survey';
export { checkScanBounds, limitOf, rangeOf, type RangeOptions } from './key-value/scan-range';
export { grownLimit, isOverdue } from './key-value/overdue';
export type { Routes } from './routing/routes';
