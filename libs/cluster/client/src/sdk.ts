// The npm package `synod` exports these names.
export { connect } from './connect';
export { SynodError, type ErrorKind } from '@synod/runtime';
export type { Bytes, CallOptions, MessageOptions, StartOptions } from './api/options';
export type { ClientMetrics, ClusterStatus, ConnectOptions, NodeStatus, Synod } from './api/synod';
export type {
  DeleteRangeOptions,
  Entries,
  Entry,
  GetOptions,
  Key,
  KeyRange,
  KeyValue,
  KeyValues,
  ListOptions,
  WriteOptions,
} from './api/key-values';
export type {
  Condition,
  ExpiryOptions,
  OneShot,
  OneShotResult,
  Operation,
  ReadOptions,
  Snapshot,
  SnapshotOptions,
  Transaction,
  TransactionOptions,
} from './api/transactions';
export type { ChangeBatch, KeyChange, KeyWatch, KeyWatchOptions, WatchedKeys } from './api/watches';
export { timeOf } from './store/time';
export type {
  CountOptions,
  Enqueued,
  Handler,
  Message,
  MessageState,
  QueueCounts,
  QueueMetrics,
  Queues,
  Schedule,
  ScheduleOptions,
  ScheduleTimes,
  Selection,
  StoredMessage,
  Worker,
  WorkOptions,
} from './api/queues';
export { PermanentError, RetryLaterError, type RetryLaterOptions } from './queues/handler-errors';
export { LockBusyError } from './coordination/lock-busy-error';
export type { Lock, LockHolder, LockOptions, Locks } from './api/locks';
export type {
  Coordination,
  CoordinationChange,
  CoordinationKey,
  Leadership,
  Lease,
  LeaseOptions,
  PutOptions,
  WatchOptions,
} from './api/coordination';
export type {
  BadRecord,
  Job,
  JobLog,
  JobOptions,
  JobProgress,
  Jobs,
  JobState,
  ListedJob,
  ResultFile,
} from './api/jobs';
