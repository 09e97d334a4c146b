// Calls from the page to the server. Each call is `POST /api/NAME` with a JSON body. The page imports only this file, so it has no imports.
// The body may name a `namespace`, in which the calls on keys, collections, queues and jobs then work.
// Keys and values travel as text, with `\xNN` for bytes that cannot be shown (byte-text.ts). Times are in milliseconds since 1970.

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
  leases: [object, { count: number; leases: Lease[] }];
  locks: [{ prefix: string }, Lock[]];
  watches: [object, { count: number; ranges: WatchedRange[] } & Partly];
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
  records: [RecordQuery & { reverse: boolean; from: string }, RecordTable];
  recordPlan: [RecordQuery, RecordPlan];
  recordCount: [RecordQuery, { count: number }];
  recordTotals: [RecordQuery & { totals: TypedTotals }, { columns: string[]; rows: Cell[][]; hasMore: boolean }];
  record: [{ collection: string; key: string }, { record?: ChosenRecord }];
  /** Replaces a record and keeps its deadline. `done` is false if the record no longer has this version. */
  saveRecord: [{ collection: string; key: string; version: string; text: string }, { done: boolean }];
  shards: [{ order: ShardOrder; skip: number }, { count: number; shards: ListedShard[] }];
  locate: [Sought, Location];
  activity: [object, { hotKeys: HotKey[]; inDoubt: InDoubt[]; inDoubtCount: number } & Partly];
  queues: [object, QueueCounts[]];
  schedules: [object, Schedule[]];
  messages: [{ queue: string; state: MessageState }, Message[]];
  /** Groups the oldest `count` dead letters by the first line of their error. `more` says that there are further ones. */
  deadGroups: [{ queue: string }, { groups: Group<Message>[]; count: number; more: boolean }];
  /** Enqueues the dead letters of a queue again, or deletes them; with `id`, only that one. */
  deadLetters: [{ queue: string; action: 'retry' | 'purge'; id?: string | undefined }, { count: number }];
  /** Latest message with an id, or its result if it is done. */
  message: [{ queue: string; id: string }, { message?: Message | undefined; result?: Shown | undefined }];
  /** Adds a message, which replaces a waiting one with its id. */
  enqueue: [NewMessage, object];
  cancelMessage: [{ queue: string; id: string }, object];
  queueSettings: [{ queue: string }, QueueSettings & { paused: boolean }];
  /** Replaces all settings of a queue but its pause. */
  configureQueue: [{ queue: string } & QueueSettings, object];
  pauseQueue: [{ queue: string; paused: boolean }, object];
  scheduleAction: [{ name: string; action: 'trigger' | 'unschedule' }, object];
  jobs: [{ filter: JobFilter; skip: number }, { count: number; jobs: Job[] }];
  job: [{ id: string }, JobDetails];
  jobLogs: [{ id: string }, { logs: { attempt: string; node: string; text: string }[]; cut: boolean }];
  cancelJob: [{ id: string }, object];
  /** Steps of all nodes for one trace id. `inFull` adds the calls that a job makes to other services. */
  story: [{ id: string; inFull: boolean }, Story];
}

export type CallName = keyof Calls;
export type RequestOf<Name extends CallName> = Calls[Name][0];
export type ResultOf<Name extends CallName> = Calls[Name][1];

/** Failure of a call. `kind` is the kind of a `SynodError`, or `internal`. */
export interface Failure {
  kind: string;
  message: string;
}

export type Answer<Result> = { result: Result } | { failure: Failure };

/** Number of rows on one page of a list. */
export const PAGE_ROWS = 25;

export type Role = 'consensus' | 'storage-shard' | 'txn-coordinator' | 'mapreduce-master' | 'mapreduce-worker';
export type Health = 'unknown' | 'up' | 'not-ready' | 'silent';
export const NODE_ACTIONS = ['kill', 'start', 'pause', 'resume'] as const;
export type NodeAction = (typeof NODE_ACTIONS)[number];

export interface ClusterView {
  /** Signed-in user; absent in a cluster without users. */
  user?: string | undefined;
  clusterId?: string | undefined;
  /** Reason why the coordination service does not answer. The shards then show their last known state. */
  failure?: Failure | undefined;
  /** Whether this user was denied access to the nodes' metrics. */
  restricted: boolean;
  nodes: NodeView[];
  shards: ShardView[];
  /** Storage nodes on the ring. Their ids and weights decide their positions. */
  ring: { id: string; weight?: number | undefined }[];
  moves: Move[];
  movesPaused: boolean;
  backups: BackupView[];
  /** Whether the store is replicated and has data, but no backup. */
  lacksBackup: boolean;
  brokenLinks: LinkGroupView[];
  /** Ids of the nodes that refuse new data. */
  fullNodes: string[];
  /** Namespaces that have used up their quotas, among those that the visitor may see. */
  fullNamespaces: string[];
  /** Number of problems in a recent answer to `findings`. */
  problemCount: number;
  /** Events of the last hour, newest first. */
  events: ClusterEvent[];
}

/** Broken links that probably have one cause. */
export interface LinkGroupView {
  /** Machines between which all the links run; absent for a single link. */
  hosts?: readonly [string, string] | undefined;
  /** Ids of the two nodes, and of the consensus members that relay their requests. */
  links: { nodes: [string, string]; via: readonly string[] }[];
}

export interface BackupView {
  kind: 'follow' | 'save';
  place: string;
  host: string;
  /** Age of the last restorable moment; absent until a follower has one. */
  ageMs?: number | undefined;
  behind: boolean;
}

export interface NodeView {
  /** Role and id, as `role/id`. Nodes of different roles may have the same id. */
  name: string;
  role: Role;
  id: string;
  address: string;
  health: Health;
  vitals?: NodeVitals | undefined;
  /** Actions that the console offers now. Only a development cluster has any. */
  actions: NodeAction[];
}

export interface NodeVitals {
  release: string;
  startedMs: number;
  obstacle: string;
  /** Whether the node has refused requests in the last seconds. */
  overloaded: boolean;
  leads: boolean;
  memoryBytes: number;
  diskFreeBytes: number;
  diskTotalBytes: number;
  /** Longest delay of the event loop in the newest sample; absent in the first seconds. */
  loopDelayMs?: number | undefined;
}

export interface ShardView {
  /** Id of the last reported leader, which may have fallen silent since. */
  leader: string;
  voters: string[];
  learners: string[];
  bytes: number;
}

export const SHARD_ORDERS = ['span', 'size', 'load'] as const;
export type ShardOrder = (typeof SHARD_ORDERS)[number];

export interface ListedShard {
  shard: number;
  span: string;
  hashed: boolean;
  leader: string;
  bytes: number;
  /** Operations a second; absent if there are few. */
  load?: number | undefined;
  /** Parent of the shard, while their split is unfinished. `bytes` is then the size copied so far. */
  splitsFrom?: number | undefined;
}

export const SOUGHT_KINDS = ['key', 'record', 'queue'] as const;

/** Subject of the call `locate`. */
export interface Sought {
  kind: (typeof SOUGHT_KINDS)[number];
  /** Key, key of a record as JSON, or name of a queue. */
  name: string;
  /** Collection of a record, or group within a queue; empty for none. */
  scope: string;
}

/** Way from a key to its nodes; `Location` of @synod/client explains the fields. */
export interface Location {
  hashed: string | null;
  tagged: boolean;
  hash: number | null;
  slot: number | null;
  shard: number;
  span: string;
  position: number;
  leader: string | null;
  leaderless: boolean;
  nodes: readonly {
    node: string;
    position: number | null;
    role: 'leader' | 'follower' | 'voter' | 'learner' | null;
    down: boolean;
  }[];
  followsRing: boolean;
  moves: readonly { from: string | null; to: string | null }[];
  nextShard: number | null;
}

export interface Move {
  shard: number;
  from?: string | undefined;
  to?: string | undefined;
  /** Share of the shard that has been copied; absent while the move waits. */
  progress?: number | undefined;
}

export type ClusterEvent = { timeMs: number; node: string } & (
  | { kind: 'started' | 'silent' | 'back' }
  | { kind: 'leads'; previous: string; previousSilent: boolean }
  | { kind: 'stalled'; delayMs: number }
  | { kind: 'took-shards'; previous: string; count: number }
);

export const WORK_KINDS = ['read', 'write', 'commit', 'coordination'] as const;
export type WorkKind = (typeof WORK_KINDS)[number];

/** Values at equal steps of time, oldest first. Null stands for a step without a measurement. */
export interface Series {
  endMs: number;
  stepMs: number;
  values: (number | null)[];
}

export interface LogLine {
  timeMs: number;
  level: string;
  message: string;
  fields: Record<string, string>;
}

/** Beginning of a key or a value. `bytes` is the size of the whole. */
export interface Shown {
  text: string;
  bytes: number;
  cut: boolean;
}

/** Node in the tree of prefixes, such as the prefix `shop/orders/` with the name `orders/`. */
export interface Level {
  prefix: string;
  name: string;
}

export interface Listing {
  prefix: string;
  /** Pagination cursor: the `next` value of the previous page, or empty for the first page. */
  from: string;
}

export interface Page<Row> {
  rows: Row[];
  next?: string | undefined;
}

/** Items with an equal error. */
export interface Group<Item> {
  /** Text that the items share. */
  name: string;
  count: number;
  /** First items; at least one. */
  examples: [Item, ...Item[]];
}

/** Prefixes of the rows that the store keeps for itself. A list shows them only if its prefix begins with one of these. */
export const OWN_PREFIXES = { queues: 'synod/queues/', schedules: 'synod/schedules/', other: '\\x00synod/' } as const;

/** Fields of a response that merges results from several nodes and may be incomplete. */
export interface Partly {
  /** Ids of the nodes that did not answer. */
  missing: string[];
}

export interface CoordinationKey {
  key: Shown;
  version: string;
  revision: string;
  /** Lease id in hexadecimal; empty if the key has no lease. */
  lease: string;
}

export interface KeyHistory {
  /** Versions since the key was last created, newest first. Empty if the key does not exist. */
  versions: { version: string; revision: string; value: Shown }[];
  /** Reason why older versions are missing. */
  older?: 'compacted' | 'more' | undefined;
}

export interface Lease {
  id: string;
  remainingSeconds: number;
  grantedSeconds: number;
  keyCount: number;
  keys: Shown[];
}

export interface Lock {
  name: Shown;
  /** Lease ids of the holder, and then of the first waiters. */
  queue: string[];
  waiterCount: number;
  /** Process that holds the lock; absent for an election, for etcdctl and for older clients. */
  holder?: { host: Shown; pid: number; sinceMs: number } | undefined;
}

export interface WatchedRange {
  kind: 'key' | 'prefix' | 'range';
  start: Shown;
  end: Shown;
  member: string;
  count: number;
  behindCount: number;
}

export interface StoreRow {
  key: Shown;
  value: Shown;
  shard: number;
  writtenMs: number;
  /** Deadline of the key, and the time until then by the cluster's clock. */
  expiry?: { atMs: number; leftMs: number } | undefined;
}

export interface ChosenRow extends StoreRow {
  version: string;
  /** Value with indentation, if it is a JSON object or array. */
  json?: string | undefined;
  /** Whole value for the editor; absent if the value is too large. */
  draft?: Draft | undefined;
}

export interface CollectionShape {
  key: readonly string[];
  indexes: readonly {
    name: string;
    fields: readonly string[];
    unique: boolean;
    words?: readonly string[];
    state: string;
  }[];
}

export type RecordQuery = ConditionQuery | IndexQuery;

/** Query on any fields, in the notation of `synod collection find`. An empty text stands for the default. */
export interface ConditionQuery {
  collection: string;
  condition: string;
  sort: string;
  scan: boolean;
  index: string;
}

export interface RecordPlan {
  reads: { index: string; ranges: string[]; filter: string | undefined }[];
  sortedInMemory: string[];
  advice: string | undefined;
}

/** Query by the leading fields of an index. */
export interface IndexQuery {
  collection: string;
  index: string;
  /** Conditions as the visitor has typed them; see condition-text.ts. */
  where: [field: string, condition: string][];
}

/** Number of records at which a count stops. */
export const COUNTED_RECORDS_MAX = 10_000;

export const TOTALS_INPUTS = ['by', 'sum', 'avg', 'min', 'max', 'each', 'sort', 'limit'] as const;
/** Options of `aggregate`, as the visitor has typed them. */
export type TypedTotals = Record<(typeof TOTALS_INPUTS)[number], string>;
/** Number of groups that a table of totals shows. The days of a year fit. */
export const SHOWN_GROUPS_MAX = 400;

export interface RecordTable extends Page<RecordRow> {
  /** Fields of the key, and then the other fields of this page's records. */
  columns: string[];
  hiddenColumns: number;
}

export interface RecordRow {
  /** Key fields as JSON, for the call `record`. */
  key: string;
  cells: Cell[];
}

export interface Cell {
  kind: 'text' | 'number' | 'other';
  text: string;
}

export interface ChosenRecord {
  value: Shown;
  /** JSON for the editor; undefined if the record is too large. */
  draft: string | undefined;
  version: string;
  writtenMs: number;
  expiresAtMs?: number | undefined;
}

/** Value as the editor shows it. */
export interface Draft {
  text: string;
  /** Whether `\xNN` stands for one byte. Otherwise the text is the value. */
  escaped: boolean;
}

export const MESSAGE_STATES = ['waiting', 'delayed', 'running', 'dead'] as const;
export type MessageState = (typeof MESSAGE_STATES)[number];

export interface QueueCounts extends Record<MessageState, number> {
  name: string;
  /** Whether the numbers are lower bounds. */
  capped: boolean;
  lagMs: number;
  paused: boolean;
}

export interface QueueLimits {
  concurrency?: number | undefined;
  rate?: { max: number; perMs: number } | undefined;
}

export interface QueueSettings extends QueueLimits {
  perKey?: QueueLimits | undefined;
  deadLetterTtlMs?: number | undefined;
}

export interface NewMessage {
  queue: string;
  json: string;
  id?: string | undefined;
  group?: string | undefined;
  limitKey?: string | undefined;
  priority?: number | undefined;
  delayMs?: number | undefined;
  resultTtlMs?: number | undefined;
}

export interface Schedule {
  name: string;
  cron: string;
  timeZone: string;
  queue: string;
  nextAtMs?: number | undefined;
}

export interface Message {
  id: string;
  group?: string | undefined;
  limitKey?: string | undefined;
  priority?: number | undefined;
  state: MessageState;
  data: Shown;
  attempts: number;
  enqueuedAtMs: number;
  dueAtMs: number;
  error?: string | undefined;
}

export interface HotKey {
  key: Shown;
  node: string;
  readsPerSecond: number;
  writesPerSecond: number;
}

export interface InDoubt {
  handle: string;
  attempt: number;
  shard: number;
  ageMs: number;
}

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

/** Steps of a request, each below its cause; trace.proto explains the fields. */
export interface Story {
  traceId: string;
  steps: StoryStep[];
  /** Sentences in English that say what the story may lack. */
  notes: string[];
  silentNodes: string[];
  droppedSteps: number;
}

export interface StoryStep {
  depth: number;
  node: string;
  text: string;
  offsetMs: number;
  durationMs: number;
  running: boolean;
  /** Kind of the failure; empty after a success. */
  failure: string;
}

/** Result of `synod doctor`. Its sentences are in English. */
export interface Diagnosis {
  findings: readonly { severity: 'problem' | 'warning'; rule: string; what: string; advice: string }[];
  notChecked: readonly string[];
}

export interface Examination extends Diagnosis {
  atMs: number;
  /** Whether the visitor may read the nodes' logs and settings. */
  isRoot: boolean;
}

/** Groupings of `synod top`. `all` stands for user, application and shape together. */
export const TOP_GROUPINGS = [
  'all',
  'user',
  'application',
  'namespace',
  'data',
  'collection',
  'queue',
  'prefix',
  'shape',
] as const;
export type TopGrouping = (typeof TOP_GROUPINGS)[number];
export const TOP_SORTS = [
  'cpu',
  'time',
  'calls',
  'latency',
  'examined',
  'returned',
  'written',
  'conflicts',
  'refusals',
] as const;
export type TopSort = (typeof TOP_SORTS)[number];
export const TOP_WINDOWS = ['minute', 'hour'] as const;

export type DataKind = 'collection' | 'queue' | 'keys' | 'internal';

/** Names of a row. Null stands for "others", and a name outside the grouping is absent. */
export interface Labels {
  user?: string | null;
  application?: string | null;
  namespace?: string | null;
  kind?: DataKind | null;
  name?: string | null;
  index?: string | null;
  shape?: string | null;
}

export interface TopRow {
  labels: Labels;
  /** Times are in milliseconds, and `latency` is the mean. */
  figures: Record<TopSort, number>;
  cpuShare: number;
  latencyMsMax: number;
  advice: string;
}

export interface SlowQuery {
  labels: Labels;
  atMs: number;
  durationMs: number;
  rowsExamined: number;
  rowsReturned: number;
  plan: string;
  advice: string;
  client: string;
  node: string;
  outcome: string;
}

export interface Top extends Partly {
  coveredMs: number;
  /** Whether the visitor may see only their own calls. */
  ownOnly: boolean;
  highest: { figure: 'cpu' | 'conflicts' | 'written' | 'refusals'; row: TopRow }[];
  rows: TopRow[];
  slowQueries: SlowQuery[];
}

export const USAGE_GROUPINGS = ['data', 'namespace', 'collection', 'index', 'queue', 'prefix'] as const;
export type UsageGrouping = (typeof USAGE_GROUPINGS)[number];
/** Number of rows in each list of the page Usage. */
export const USAGE_ROWS_MAX = 50;

/** Estimated sizes of the data; `UsageReport` and `UsageRow` of @synod/accounts explain the fields. */
export interface Usage {
  atMs: number;
  bytes: number;
  rows: Record<UsageGrouping, UsageRow[]>;
  /** Largest unused indexes, and the number of all; null if they are not known. */
  unused: { count: number; indexes: { labels: Labels; bytes: number }[] } | null;
  observedMs: number;
  ownOnly: boolean;
  /** Numbers of the shards that were not measured, for each reason. */
  missing: { count: number; reason: string }[];
}

export interface UsageRow {
  labels: Labels;
  rows: number;
  bytes: number;
  indexBytes: number;
  share: number;
}

export interface QuotaView {
  namespace: string;
  limitBytes: number;
  usedBytes: number;
  state: 'roomy' | 'nearly-full' | 'full';
}
