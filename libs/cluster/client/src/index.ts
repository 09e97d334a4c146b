// Calls for Synod's own tools. The npm package exports the names of `./sdk`.
export { connect as connectClient } from './connect';
export { NodeClient, type LogLine, type NodeAddress } from './node-client';
export { disputedRows, readDispute, settleDispute } from './disputes';
export { lastOf, MapReduceClient } from './jobs/mapreduce';
export { type JobRequest, loadProgram } from './jobs/job-request';
export type { JobProgress, JobState, JobWorker, TaskCounts, TaskStatus } from './jobs/job-progress';

export * from './deprecated';
