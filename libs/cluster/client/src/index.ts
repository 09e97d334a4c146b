// Calls for Synod's own tools. The npm package exports the names of `./sdk`.
export { type Client, type ClientOptions, createClient, openClient, type Ports } from './client';
export { follow, readFirst } from './coordination/ranges';
export { NodeClient, type LogLine, type NodeAddress } from './node-client';
export { disputedRows, readDispute, settleDispute } from './disputes';
export { keysOf as queueKeys } from './queues/names';
export { dropNamespaceKeys, listNamespaces } from './namespaces';
export { resultsOf } from './jobs/job-results';
export { lastOf, Masters } from './jobs/masters';
export { type JobRequest, loadProgram } from './jobs/job-request';
export type { JobProgress, JobState, JobWorker, TaskCounts, TaskStatus } from './jobs/job-progress';

export * from './deprecated';
