// Calls for Synod's own tools. The npm package exports the names of `./sdk`.
export { type Client, type ClientOptions, createClient, openClient, type Ports } from './client';
export { follow, readFirst } from './coordination/ranges';
export { NodeClient, type LogLine, type NodeAddress } from './node-client';
export { clientTracer } from './stories';
export { disputedRows, readDispute, settleDispute } from './disputes';
export { checkName, groupKeyOf as storedGroupKey, ID_BYTES_MAX, keysOf as queueKeys } from './queues/names';
export { type Found as FoundMessage, messageOf, scan as scanMessages } from './queues/found';
export { locate, type LocatedNode, type Location } from './locate';
export { checkDroppable, dropNamespaceKeys, listNamespaces } from './namespaces';
export { type JobOutput, outputOf, resultsOf } from './jobs/job-results';
export { lastOf, Masters } from './jobs/masters';
export { checkTimeIsUsed, isPipeline, type JobRequest, loadProgram } from './jobs/job-request';
export type { JobProgress, JobState, JobWorker, StageStatus, TaskCounts, TaskStatus } from './jobs/job-progress';

// Parts of a coordinator's service `Store`.
export type { RecordEntry } from './api/collections';
export type { Entry } from './api/key-values';
export type { CallOptions } from './api/options';
export type { QueueChanges } from './api/queues';
export type { StoredCollection, StoredQuery } from './collections/collection';
export type { ScopedRecords } from './collections/records';
export { PermanentError, RetryLaterError } from './queues/handler-errors';
export { JsonText } from './queues/json-text';
export { QUEUE_RANGES } from './queues/option-ranges';
export type { TakenMessage } from './queues/remote/poll';
export { RemoteQueues } from './queues/remote/remote-queues';
export type { StoreTransaction } from './store/transactions';
export { keyOf as storedKey } from './store/values';
