// Interface of all services to the coordination store.
export type {
  Compare,
  Coordination,
  CoordinationEntry,
  CoordinationEvent,
  Operation,
  TransactionResult,
  WatchHandler,
} from './port';

// Metadata of the cluster in the coordination store.
export {
  clusterCodec,
  clusterKey,
  jobTokenCodec,
  jobTokensPrefix,
  nodeCodec,
  nodeKey,
  nodesPrefix,
  oracleKey,
  placementCodec,
  placementKey,
  placementPrefix,
  prefixRange,
  RESERVED_PREFIX,
  SERVICES,
  WEIGHT_RANGE,
  type ClusterRecord,
  type JobTokenRecord,
  type MetadataCodec,
  type NodeRegistration,
  type OracleRecord,
  type PlacedReplica,
  type Service,
  type ShardPlacement,
  type Symptom,
  type UnreachableNode,
} from './metadata';
export { LinkReport } from './link-report';
export { agreedMs, type Clocks, majorityMs, majorityOf } from './majority-time';
export { avoidedNodes, isCordoned, isOnAny, type SickMachine, sickMachines } from './avoided-nodes';
export { type BrokenLink, brokenLinks, groupLinks, type LinkGroup } from './broken-links';
export { type CutOffMember, cutOffMembers } from './cut-off-members';
export { createJobToken, isJobToken, jobTokenKey } from './job-token';
export { userRemovalCodec, userRemovalKey } from './user-removal';
export { jobKeys, leaderCodec, type LeaderRecord } from './job-keys';
export { DEFAULT_SHARDS, type InitialShards, initialShardsOf, SHARDS_WANTED } from './initial-shards';
export { ZONE_NAME, ZONE_WANTED, zoneSetting } from './zone';
export { RangeMirror } from './range-mirror';
export { isRefused, NodeDirectory, Registration } from './registry';
export { PlacementView, type BootstrappedCluster } from './placement';
export { initialPlacements, Planner, PLANNER_DEFAULTS, type PlannerOptions, type PlannerStatus } from './planner';
export {
  deadlineAt,
  LOGICAL_BITS,
  type Confirmation,
  type OracleClock,
  type OracleTime,
  TimestampOracle,
  type OracleOptions,
  type TimestampRange,
} from './oracle';

// Changing shape of the store: settings, storage nodes, members of shards, and moves.
export {
  DEFAULT_SETTINGS,
  initialReport,
  reportCodec,
  reportKey,
  reportsPrefix,
  settingsCodec,
  SLOW_QUERY_MS_DEFAULT,
  settingsKey,
  STORE_VERSION,
  storeNodeCodec,
  storeNodeKey,
  storePrefix,
  targetCodec,
  targetKey,
  type NodeFolder,
  type ShardMember,
  type ShardMove,
  type ShardReport,
  type ShardTarget,
  type StoreNode,
  type StoreSettings,
} from './store-records';
export {
  type CutRules,
  cutRulesOf,
  delayedShards,
  hasSpareNodes,
  type SplitLimits,
  splitLimitsOf,
} from './store/split-limits';
export { isSameFolder, nextStep, type MoveStep } from './store/move';
export { readStoreState, storeStateOf, wantedReplicas, type ShardState, type StoreState } from './store/store-state';
export { planTargets, remainingMoves, type RemainingMove, ringNodes } from './store/plan-targets';
export { StoreAdmin, type SettingsChange } from './store/store-admin';
export { bySpan, outlineShards, type ShardOutline, type SpannedState } from './store/shard-outlines';
export { Roster, votersOf } from './store/roster';
export { disputedShards, uncomparedShards } from './store/comparisons';
export { underReplicated } from './store/under-replication';
export { splitsForNodes } from './store/growth';
export { orderSplit, publishSplit } from './store/split-orders';
export { presentSpans, spanCodec, spanKey, spansAfter, spansPrefix, type SpanPlacement } from './store/spans';
export {
  BACKUP_PLACE_LENGTH_MAX,
  type BackupReport,
  forgetBackup,
  type KnownBackup,
  readBackups,
  recordBackup,
} from './store/backup-records';
export { type AgedBackup, lacksBackup, withAge } from './store/backup-health';
export {
  quotaLimitKey,
  type QuotaPart,
  quotaPartCodec,
  quotaPartKey,
  quotaPartsPrefix,
  quotasPrefix,
  setQuota,
} from './store/quota-records';
export { checkUnfenced, setFence } from './store/fences';
export { type Quota, QUOTA_WARNING_SHARE, QuotaView } from './store/quota-view';
export { UpgradeWatch } from './store/upgrade-watch';
export { foundSpan } from './store/found-span';
export { type StoreChange, StoreView } from './store/store-view';

// Client for the etcd v3 API, which Synod's consensus members and etcd serve.
export { entryFromWire } from './etcd-messages';
export { type KvRequest, spanNameOf } from './etcd-kv-stream';
export { decodeHolder, encodeHolder, lockNameOf, placeKey, queueRange } from './lock-keys';
export { EtcdCoordination, type EtcdOptions, type EtcdPorts } from './etcd-client';
export type { EtcdCredentials, PasswordCredentials } from './etcd-session';
export { credentialsSetting, readCredentials } from './etcd-credentials';
export { PULSE } from './silence-detector';
// Content of a snapshot, as the snapshot tool hands it to a restore.
export type { CoordinationRecord } from './coordination-record';
export { BackupClient, type CoordinationSource, cutOf, cutToWire, OlderLeader } from './backup-client';
export {
  type CoordinationChange,
  type CoordinationPosition,
  type Cut,
  limitChangeOf,
  type LimitRecord,
  type StampedChange,
} from './coordination-changes';
export { checkMayRaiseRevision, revisionAfterRestore } from './store/restored-revision';
