// All parts, assembled for one caller.
export { type ClusterLink, dialCluster, type DialOptions, linkTo } from './dial';
export { tunnelWanted } from './forwarded-port';
export { tlsMismatch } from './tls-mismatch';
export { StoreClient, type ClusterStatus, type ScanPage, type ShardStatus } from './store-client';
export type { ClientPorts } from './ports';

// Routes to shards and to the timestamp oracle.
export { Routing } from './routing/routing';
export { writeConditionally } from './spread/conditional';
export { divide, shardOfMutation } from './pipeline/divide/footprint-parts';
export { OrderedSpan } from './ordered-span';
export { FailoverClient } from './pipeline/send/failover-client';
export { ShardRouter } from './pipeline/shard-router';
export { TimestampClient } from './timestamp-client';
export { readTimestamp } from './read-timestamp';
export { type SnapshotHold, SnapshotHolds } from './snapshot-holds';
export { noSpace } from './no-space';

// Single keys and ranges.
export type { Bytes } from './limits';
export { following, isSuccessor } from './key-value/successors';
export { DirectClient, MUTATE_TIMEOUT_US, type Mutated } from './key-value/direct-client';
export { RecentReader } from './key-value/recent-reader';
export { coversAllKeys, deleteKeys, deleteRange } from './range-deletion';
export { scanRoot, scanShards } from './key-value/scan';
export { surveyRoot } from './key-value/survey';
export { checkScanBounds, limitOf, rangeOf, type RangeOptions } from './key-value/scan-range';

// Reads and writes of collections.
export { PresentView, SnapshotView } from './collections/row-view';
export { allEnded, TransactionRows } from './collections/transaction-rows';

// Watches.
export { type OpenWatch, StoreWatches, type WatchOptions } from './watches/store-watches';

// Transactions.
export type { VersionedValue } from './key-value/versioned-value';
export { Committer } from './transactions/committer';
export { readInParts, SnapshotReader } from './transactions/snapshot-reader';
export { BufferedTransaction, type Transaction, type TransactionRow } from './transactions/transaction';
export { type Condition, oneShot, type OneShot, type Operation } from './transactions/one-shot';
export { TransactionClaims } from './transactions/transaction-claims';
export { anchorKeyOf } from './transactions/handle';
export type { Committed, TransactionOptions } from './transactions/parts';
export { TransactionClient } from './transactions/transaction-client';
export type { AttemptOutcome } from './transactions/committer';
export { formatHandle, OutcomeUnknownError, parseHandle } from './transactions/outcome-unknown-error';
export { definitionsAt } from './collections/span-definitions';
export { isOverdue } from './key-value/overdue';
