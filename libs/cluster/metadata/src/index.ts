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
  nodeCodec,
  nodeKey,
  nodesPrefix,
  oracleKey,
  placementCodec,
  placementKey,
  prefixRange,
  RESERVED_PREFIX,
  SERVICES,
  type ClusterRecord,
  type MetadataCodec,
  type NodeRegistration,
  type OracleRecord,
  type PlacedReplica,
  type Service,
  type ShardPlacement,
} from './metadata';
export { RangeMirror } from './range-mirror';
export { NodeDirectory, Registration } from './registry';
export { PlacementView, type FoundedCluster } from './placement';
export { initialPlacements, Planner, PLANNER_DEFAULTS, type PlannerOptions, type PlannerStatus } from './planner';
export { LOGICAL_BITS, TimestampOracle, type OracleOptions, type TimestampRange } from './oracle';

// Client for the etcd v3 API, which Synod's consensus members and etcd serve.
export { EtcdCoordination, type EtcdOptions, type EtcdPorts } from './etcd-client';
export type { EtcdCredentials } from './etcd-session';
export { credentialsSetting, readCredentials } from './etcd-credentials';
export { consensusTls } from './consensus-tls';
