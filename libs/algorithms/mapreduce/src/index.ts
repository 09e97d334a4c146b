// Ids of jobs, workers and attempts.
export type { AttemptId, JobId, TaskKind, WorkerId } from './ids';
export {
  compareRanks,
  formatAttemptId,
  parseAttemptId,
  taskName,
  type AttemptName,
  type AttemptRank,
} from './scheduler/attempt-id';
// Scheduler of all jobs, as a state machine without I/O.
export { Scheduler, TICK_MS, type SchedulerOptions } from './scheduler/scheduler';
export { RECONNECT_MS } from './scheduler/roster';
export type { AttemptReport, AttemptResult, JobOutcome, JobPlan, Payloads } from './scheduler/model';
export type {
  Assignment,
  MapSource,
  Registration,
  SchedulerEffect,
  SchedulerEvent,
  WorkerEffect,
} from './scheduler/events';
export { SkipTally } from './scheduler/policies/skip-tally';
export type { JournalEntry, JournalWrite } from './scheduler/journal';
export {
  SKIPPED_LISTED_MAX,
  type JobPhase,
  type JobView,
  type MachineFault,
  type TaskCounts,
  type TaskView,
  type WorkerView,
} from './scheduler/views';
export { addCounters, type Counters } from './counters';
export { absentColumnReason, absentColumnsCounter, shownCounters } from './scheduler/job/absent-columns';
// Pipelines, as a state machine that runs its stages through the scheduler.
export { Pipelines, type PipelinesOptions } from './pipeline/pipelines';
export type {
  PipelineEffect,
  PipelineEntry,
  PipelineEvent,
  PipelineGraph,
  PipelinePayloads,
  PipelineView,
  PipelineWrite,
  StageJobs,
  StageNode,
  StageView,
} from './pipeline/model';
// Rules for workers: which master to obey, and how to write each result into the store once.
export { WorkerLedger, type Inventory } from './worker/ledger';
export { advanceFence, claimFence, type Fence, type FenceRow, type FenceVerdict } from './worker/fence';
// Input: documents, splits and records.
export { planSplits, type DocumentRange, type Split } from './splits';
export {
  recordChunks,
  RecordTooLongError,
  type ByteRange,
  type ByteSource,
  type RecordChunk,
  type RecordLimits,
} from './records';
export { firstSeparator, LINE_SEPARATORS, WORD_SEPARATORS, type Separators } from './separators';
// Output: partitions and file names.
export { hashKey, partitionOf } from './partition';
export { escapeDocumentName } from './document-name';
export { partName } from './part-name';
