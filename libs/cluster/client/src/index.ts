// Client of a cluster.
export { connect, type ConnectOptions } from './connect';
export { tlsMismatch } from './tls-mismatch';
export { SynodClient, type ClusterStatus, type ShardStatus } from './synod-client';
export type { Transaction } from './transactions/transaction';
export { type Condition, oneShot, type OneShot, type Operation } from './transactions/one-shot';
export type { Committed, TransactionOptions } from './transactions/transaction-client';
export type { ScanOptions, ScanPage } from './key-value/key-value-client';
export type { AttemptOutcome } from './transactions/committer';
export { formatHandle, OutcomeUnknownError, parseHandle } from './transactions/outcome-unknown-error';
export { NodeClient, type LogLine, type NodeAddress } from './node-client';
export { disputedRows, readDispute, settleDispute } from './disputes';
export type { Bytes } from './limits';
export { KEY_BYTES_MAX, TRANSACTION_BYTES_MAX, TRANSACTION_KEYS_MAX, VALUE_BYTES_MAX } from '@synod/messages';

// Parts of the client. Synod's services use them to call one another.
export type { ClientPorts } from './ports';
export { Routing } from './routing/routing';
export { FailoverClient, type Target } from './routing/failover-client';
export { noSpace } from './no-space';
export { ShardRouter, type ShardRequestOptions, type StorageAnswer } from './routing/shard-router';
export { TimestampClient } from './timestamp-client';
export { DirectClient, type Mutated } from './key-value/direct-client';
export { RecentReader } from './key-value/recent-reader';
export { type SnapshotHold, SnapshotHolds } from './snapshot-holds';
export { SnapshotReader, type VersionedValue } from './transactions/snapshot-reader';
export { BufferedTransaction } from './transactions/transaction';
export { KeyValueClient } from './key-value/key-value-client';
export { TransactionClient } from './transactions/transaction-client';
export { scanShards } from './key-value/scan';
export { checkRangeTags, checkScanBounds, rangeOf, type ScanRange } from './key-value/scan-range';
export { readTimestamp } from './read-timestamp';

// Client for MapReduce jobs.
export { lastOf, MapReduceClient } from './jobs/mapreduce';
export { type JobRequest, loadProgram } from './jobs/job-request';
export type { JobProgress, JobState, JobWorker, TaskCounts, TaskStatus } from './jobs/job-progress';
