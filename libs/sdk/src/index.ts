// Names of the npm package `synod`.
export * from './sdk';

// Calls for Synod's own tools, which the package does not export.
export { type Client, type ClientOptions, createClient, openClient, type Ports } from './client';
export { follow, readFirst } from './coordination/ranges';
export { NodeClient, type LogLine, type NodeAddress } from './node-client';
export { clientTracer } from './stories';
export { disputedRows, readDispute, settleDispute } from './disputes';
export { checkName, groupKeyOf as storedGroupKey, ID_BYTES_MAX, keysOf as queueKeys } from './queues/names';
export { type Found as FoundMessage, messageOf, scan as scanMessages } from './queues/found';
export { purge as purgeMessages, retry as retryMessages } from './queues/inspection';
export { locate, type LocatedNode, type Location } from './locate';
export { declarationArgument } from './collections/rules/stored-declaration';
export type { BulkInserts } from './collections/writes/bulk-inserts';
export { checkDroppable, dropNamespace } from './namespace-drop';
export { listNamespaces } from './namespaces';
export { type JobOutput, outputOf, resultsOf } from './jobs/job-results';
export { lastOf, Masters } from './jobs/masters';
export { checkTimeIsUsed, isPipeline, type JobRequest, loadProgram } from './jobs/job-request';
export type { JobStatus, JobWorker, StageStatus, TaskCounts, TaskStatus } from './jobs/job-progress';

// Parts of a coordinator's service `Store`.
export type { StoredCollection, StoredQuery } from './collections/collection';
export type { ScopedRecords } from './collections/records';
export { JsonText } from './queues/payloads';
export { QUEUE_RANGES } from './queues/option-ranges';
export type { TakenMessage } from './queues/remote/poll';
export { RemoteQueues } from './queues/remote/remote-queues';
export type { StoreTransaction } from './store/transactions';
export { expiresAtOf, keyOf as storedKey } from './store/values';
