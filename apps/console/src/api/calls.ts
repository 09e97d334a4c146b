// Calls from the page to the server. Each call is `POST /api/NAME` with a JSON body.
// The body may name a `namespace`, in which the calls on keys, collections, queues and jobs then work.
// Keys and values travel as text, with `\xNN` for bytes that cannot be shown (byte-text.ts). Times are in milliseconds since 1970.
import type { CountedPage, Listing, Page, Partly, Shown } from './answers';
import type { ClusterView, LogLine, NodeAction, Series, WorkKind } from './cluster';
import type {
  Cell,
  ChosenRecord,
  CollectionShape,
  RecordPaging,
  RecordPlan,
  RecordQuery,
  RecordTable,
  TypedTotals,
} from './collections';
import type { CoordinationKey, KeyHistory, Lease, Lock, WatchedRange } from './coordination';
import type { Examination } from './doctor';
import type { Job, JobDetails, JobFilter, JobLogs } from './jobs';
import type {
  DeadGroup,
  DeadLetterChoice,
  Message,
  MessageState,
  NewMessage,
  QueueCounts,
  QueueSettings,
  Schedule,
} from './queues';
import type { ListedShard, Location, ShardOrder, Sought } from './shards';
import type { ChosenRow, Draft, HotKey, InDoubt, Level, StoreRow } from './store';
import type { Story } from './stories';
import type { Top, TOP_WINDOWS, TopGrouping, TopSort } from './top';
import type { QuotaView, Usage } from './usage';

export interface Calls {
  /** Returns the console's own token, which every other call needs until a user has signed in. */
  hello: [object, { token: string }];
  signIn: [{ user: string; password: string }, { token: string }];
  signOut: [object, object];
  cluster: [object, ClusterView];
  namespaces: [object, string[]];
  rates: [{ rangeMs: number }, Record<WorkKind, { perSecond: Series; p50Ms: Series; p99Ms: Series }>];
  /** `examination` is absent if this console has no doctor. */
  findings: [object, { examination?: Examination | undefined }];
  top: [{ by: TopGrouping; sort: TopSort; last: (typeof TOP_WINDOWS)[number] }, Top];
  /** Latest measurement of sizes; absent until one has ended. Starts another only if the latest is a minute old. */
  usage: [object, { usage?: Usage | undefined; isMeasuring: boolean }];
  /** Starts a measurement of sizes, unless one is running. */
  measureUsage: [object, object];
  /** Fullest first. `count` includes the quotas that the list leaves out. */
  quotas: [object, { count: number; quotas: QuotaView[] }];
  nodeHistory: [{ node: string; rangeMs: number }, { memoryBytes: Series; loopDelayMs: Series }];
  nodeLog: [{ node: string }, LogLine[]];
  nodeAction: [{ node: string; action: NodeAction }, object];
  keys: [Listing, Page<CoordinationKey>];
  keyHistory: [{ key: string }, KeyHistory];
  leases: [{ skip: number }, CountedPage<Lease>];
  locks: [Listing, Page<Lock>];
  watches: [{ skip: number }, CountedPage<WatchedRange> & { watchCount: number } & Partly];
  rows: [Listing, Page<StoreRow>];
  /** Lists the prefixes one level below `prefix`. `above` leads from the top level down to `prefix`. */
  prefixes: [Listing, Page<Level> & { above: Level[] }];
  row: [{ key: string }, { row?: ChosenRow }];
  /** Replaces a value and keeps its deadline. `done` is false if the key no longer has this version. */
  saveRow: [{ key: string; version: string } & Draft, { done: boolean }];
  /** Writes a new key. `done` is false if the key exists. */
  addRow: [{ key: string; text: string }, { done: boolean }];
  deleteRow: [{ key: string; version: string }, { done: boolean }];
  collections: [object, string[]];
  collection: [{ collection: string }, CollectionShape];
  records: [RecordQuery & RecordPaging, RecordTable];
  recordPlan: [RecordQuery, RecordPlan];
  recordCount: [RecordQuery, { count: number }];
  recordTotals: [RecordQuery & { totals: TypedTotals }, { columns: string[]; rows: Cell[][]; hasMore: boolean }];
  record: [{ collection: string; key: string }, { record?: ChosenRecord }];
  /** Replaces a record and keeps its deadline. `raw` skips the shape. `done` is false if the record no longer has this version. */
  saveRecord: [
    { collection: string; key: string; version: string; text: string; raw?: boolean | undefined },
    { done: boolean },
  ];
  shards: [{ order: ShardOrder; skip: number }, CountedPage<ListedShard>];
  locate: [Sought, Location];
  activity: [object, { hotKeys: HotKey[]; inDoubt: InDoubt[]; inDoubtCount: number } & Partly];
  queues: [object, QueueCounts[]];
  schedules: [object, Schedule[]];
  /** With `error`, lists only the messages of that `DeadGroup`. */
  messages: [{ queue: string; state: MessageState; skip: number; error?: string | undefined }, CountedPage<Message>];
  /** Groups the oldest `letterCount` dead letters by their error. `more` says that there are further ones. */
  deadGroups: [{ queue: string; skip: number }, CountedPage<DeadGroup> & { letterCount: number; more: boolean }];
  /** Enqueues the chosen dead letters of a queue again, or deletes them. */
  deadLetters: [{ queue: string; action: 'retry' | 'purge' } & DeadLetterChoice, { count: number }];
  /** Latest message with an id, or its result if it is done. */
  message: [{ queue: string; id: string }, { message?: Message | undefined; result?: Shown | undefined }];
  /** Adds a message, which replaces a waiting one with its id. */
  enqueue: [NewMessage, object];
  cancelMessage: [{ queue: string; id: string }, object];
  queueSettings: [{ queue: string }, QueueSettings & { paused: boolean }];
  /** Replaces all settings of a queue but its pause. */
  configureQueue: [{ queue: string } & QueueSettings, object];
  pauseQueue: [{ queue: string; paused: boolean }, object];
  /** A call with the `requestId` of an earlier one gets that call's answer. */
  scheduleAction: [{ name: string; action: 'trigger' | 'unschedule'; requestId: string }, object];
  jobs: [{ filter: JobFilter; skip: number }, CountedPage<Job>];
  job: [{ id: string }, JobDetails];
  jobLogs: [{ id: string; skip: number }, JobLogs];
  cancelJob: [{ id: string }, object];
  /** Steps of all nodes for one trace id. `inFull` adds the calls that a job makes to other services. */
  story: [{ id: string; inFull: boolean }, Story];
}

export type CallName = keyof Calls;
export type RequestOf<Name extends CallName> = Calls[Name][0];
export type ResultOf<Name extends CallName> = Calls[Name][1];
