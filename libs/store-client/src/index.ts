// All parts, assembled for one caller.
export { StoreClient, type ClusterStatus, type ScanPage } from './store-client';
export type { UnwritableShard } from './write-check';
export { coversAllKeys, deleteKeys, deleteRange } from './range-deletion';
export { dropRange } from './range-drop';

// Transactions.
export { Committer } from './transactions/committer';
export { readInParts, SnapshotReader } from './transactions/snapshot-reader';
export { BufferedTransaction, type Transaction, type TransactionRow } from './transactions/transaction';
export { type Condition, oneShot, type OneShot, type Operation } from './transactions/one-shot';
export { TransactionClaims } from './transactions/transaction-claims';
export { checkRowsSupported } from './transactions/large-commit';
export { anchorKeyOf } from './transactions/handle';
export type { Committed, TransactionOptions } from './transactions/parts';
export { TransactionClient } from './transactions/transaction-client';
export type { AttemptOutcome } from './transactions/committer';
export { formatHandle, OutcomeUnknownError, parseHandle } from './transactions/outcome-unknown-error';

// Writes outside transactions.
export { writeConditionally, Writes } from './writes';

// Watches.
export { isDropped, isInDrop, scopeOf } from './watches/dropped-keys';
export { type OpenWatch, StoreWatches, type WatchOptions } from './watches/store-watches';

// Reads and writes of collections.
export { LateView, readNewest } from './collections/present-views';
export { SnapshotView } from './collections/row-view';
export { BATCH, type BatchTask, BatchWriter } from './collections/batch-writer';
export { WriteBatch } from './collections/write-batch';
export { TransactionRows } from './collections/transaction-rows';
export { addCursorSecrets, allowsCursorSecrets, withCursorSecret } from './collections/cursor-secrets';
export { definitionsAt } from './collections/span-definitions';

// Reads and writes of queues.
export { Executor, perform, planOf, type TransitionPlan } from './queues/executor';
export { BARE_COUNTS, findQueues, type FoundQueue, readPage } from './queues/pages';
export { comesEarly, FutureTimes, type Present } from './transactions/future-times';
