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
  type ClusterRecord,
  type JobTokenRecord,
  type MetadataCodec,
  type NodeRegistration,
  type OracleRecord,
  type PlacedReplica,
  type Service,
  type ShardPlacement,
} from './metadata';
export { createJobToken, isJobToken, jobTokenKey } from './job-token';
export { RangeMirror } from './range-mirror';
export { NodeDirectory, Registration } from './registry';
export { PlacementView, type FoundedCluster } from './placement';
export { initialPlacements, Planner, PLANNER_DEFAULTS, type PlannerOptions, type PlannerStatus } from './planner';
export { LOGICAL_BITS, TimestampOracle, type OracleOptions, type TimestampRange } from './oracle';

// Client for the etcd v3 API, which Synod's consensus members and etcd serve.
export { EtcdCoordination, type EtcdOptions, type EtcdPorts } from './etcd-client';
export type { EtcdCredentials, PasswordCredentials } from './etcd-session';
export { credentialsSetting, readCredentials } from './etcd-credentials';
