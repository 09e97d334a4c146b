// Jobs and pipelines.
import type { CountedPage, Group } from './answers';

export const JOB_FILTERS = ['all', 'running', 'succeeded', 'failed', 'cancelled'] as const;
export type JobFilter = (typeof JOB_FILTERS)[number];

export interface Job {
  id: string;
  /** A pipeline is `running` instead of `mapping`. */
  state: 'planning' | 'running' | 'mapping' | 'reducing' | 'committing' | 'succeeded' | 'failed' | 'cancelled';
  program: string;
  owner: string;
  progress: number;
  submittedMs: number;
  elapsedMs: number;
  /** Reason why the job waits, or the latest fault of a machine; empty if there is none. */
  lastFault: string;
}

export interface BadRecord {
  message: string;
  document: string;
  offset: number;
  preview: string;
  /** Position in the user's source code, as `file:line:column`; empty if unknown. */
  source: string;
}

export interface Attempt {
  attempt: string;
  kind: 'map' | 'reduce';
  node: string;
  startedMs: number;
  endedMs: number;
  outcome: string;
}

/** Number of logs on one page. Each has up to 64 KiB. */
export const PAGE_LOGS = 10;

export interface AttemptLog {
  attempt: string;
  node: string;
  /** End of the output. */
  text: string;
  droppedBytes: number;
  hasFailed: boolean;
}

/** Logs of a job, those of failed attempts first. */
export interface JobLogs extends CountedPage<AttemptLog> {
  /** Workers that have run attempts and have sent no log, each with the start of its first attempt. */
  quietWorkers: { node: string; sinceMs: number }[];
}

export interface JobDetails extends Job {
  output: string;
  reason: string;
  inputBytes: number;
  maps: { total: number; completed: number };
  reduces: { total: number; completed: number };
  counters: Record<string, number>;
  /** The record that made the job fail, if any, and then the skipped records by their error. */
  badRecords: Group<BadRecord>[];
  skippedCount: number;
  timeline: Attempt[];
  /** Stages of a pipeline, each after those that it reads. */
  stages: Stage[];
  /** Id of the pipeline if the job is one of its stages; otherwise empty. */
  parent: string;
}

/** mapreduce.proto explains the fields. A stage is `unstarted` if its pipeline has ended without it. */
export interface Stage extends Pick<JobDetails, 'output' | 'progress' | 'elapsedMs'> {
  name: string;
  state: Job['state'] | 'waiting' | 'unstarted';
  jobId: string;
  after: string[];
  inputs: string[];
  rows: number;
}
