// The npm package `synod` exports these names.
export { connect, connectLazily } from './connect';
export { SynodError, type ErrorKind } from '@synod/runtime';
export type { Bytes, CallOptions, MessageOptions, StartOptions } from './api/options';
export type { ClientMetrics, ClusterStatus, ConnectOptions, NodeStatus, Synod } from './api/synod';
export type { LazySynod } from './api/lazy';
export type { Stories, Story, StoryOptions, StoryStep } from './api/stories';
export type {
  CounterEntry,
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
export type {
  BuildProgress,
  BulkOptions,
  BulkProgress,
  DryRunOptions,
  ProgressForecast,
  UpdateManyOptions,
} from './api/bulk-work';
export type {
  Collection,
  CollectionCheck,
  CheckOptions,
  InvalidRecord,
  Collections,
  RecordChange,
  RecordReads,
  RecordWatch,
  UniqueValues,
} from './api/collections';
export type {
  AnyRecord,
  BuildOptions,
  CollectionDeclaration,
  CollectionInfo,
  CollectionOptions,
  DerivedFields,
  DerivedInput,
  DerivedRecord,
  IndexDeclaration,
  IndexDeclarations,
  LiteralHint,
  OpenOptions,
  RecordSchema,
  SchemaResult,
  UncheckedCondition,
  Widened,
} from './api/declarations';
export type { Query, QueryWrites, RecordEntry, RecordPage, RecordPageOptions, RecordQuery } from './api/query-results';
export type {
  KnownChecks,
  Reference,
  ReferenceBuilder,
  ReferenceOptions,
  RuleDeclarations,
  RuleInfo,
} from './api/rules';
export type {
  ConditionOptions,
  KeyArgument,
  NumberPath,
  RecordAmounts,
  RecordKey,
  RecordWrites,
  VersionOptions,
  WholeRecord,
  WithoutKey,
} from './api/record-writes';
export {
  allOf,
  anyOf,
  between,
  contains,
  endsWith,
  equals,
  gt,
  gte,
  hasWords,
  lt,
  lte,
  not,
  oneOf,
  some,
  startsWith,
} from './collections/operators';
export { asc, desc, relevance } from './collections/orders';
export type { FieldOrder, OrderBuilder, OrderOptions, RelevanceOrder } from './api/orders';
export type {
  BoundType,
  CaseOptions,
  CheckedCondition,
  Comparison,
  ElementMatch,
  FieldCondition,
  FieldConditions,
  FieldElement,
  FieldName,
  FieldPath,
  FieldValue,
  KnownFields,
  NoSuchField,
  ObjectElement,
  OperandField,
  Operator,
  QueryCondition,
  QueryPath,
  QueryValue,
  RecordCondition,
  RelationMatch,
  Sortable,
  UnknownField,
  WordOptions,
} from './api/conditions';
export type {
  FindOptions,
  HasPlan,
  IncludedPath,
  QueryPlan,
  RelationPlan,
  SelectedRecord,
  SortOption,
} from './api/queries';
export type { DryRun, RefusedRecord } from './api/dry-runs';
export type { AggregateOptions, EachPath, GroupTotals, Period, PeriodField } from './api/totals';
export { dayOf, hourOf, monthOf, weekOf, yearOf } from './collections/periods';
export { ref } from './collections/rules/ref';
export { countOf, has, many, maxOf, minOf, one, sumOf } from './collections/relations/builders';
export type {
  HasOptions,
  IncludeOptions,
  IncludingRecord,
  RelatedCollection,
  Relation,
  RelationFields,
  RelationOptions,
  Relations,
  TotalOptions,
} from './api/relations';
export { recordType } from './collections/record-type';
export { sortableId } from './collections/sortable-id';
export { timeOf } from './store/time';
export type {
  CountOptions,
  Enqueued,
  Handler,
  LimitChanges,
  Message,
  MessageState,
  QueueChanges,
  QueueCounts,
  QueueLimits,
  QueueMetrics,
  Queues,
  QueueSettings,
  Rate,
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
  JobCollection,
  JobOptions,
  JobQuery,
  JobProgress,
  StageProgress,
  Jobs,
  JobState,
  ListedJob,
  ResultFile,
} from './api/jobs';
