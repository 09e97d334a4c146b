export { VALUE_BYTES_MAX } from './api';
export type {
  BarrierResult,
  ChangeResult,
  GroupBootstrap,
  Group,
  GroupConfiguration,
  GroupId,
  GroupMember,
  GroupOptions,
  GroupStatus,
  Member,
  NodeId,
  Position,
  ProposeResult,
  ReconfigurableGroup,
  StateMachine,
  TransferResult,
} from './api';
export {
  DEFAULT_LOG_LIMITS,
  DEFAULT_TIMES,
  type LeaseOptions,
  type LogLimits,
  type MoveOptions,
  type RecoveredState,
  type ReplicaStep,
  type ReplicaHostOptions,
  type ReplicaHostPorts,
  type ReplicationObserver,
  type ReplicationTimes,
} from './options';
export { LostData, lostLogError } from './startup-errors';
export { ReplicaHost } from './replica-host';
export { groupKeyOf, slotPrefix, stateRange, writeGroupState, type GroupState } from './disk/group-states';
export { writeBootstrapLog } from './disk/bootstrap-log';
export { readOfflineGroup, type OfflineGroup, type OfflineGroupOptions } from './disk/offline-group';
export { StoppedLog, survivingLog, type SurvivingLog } from './disk/stopped-logs';
export type { DiskReading, Room } from './peers/room';
export type { Identity } from './links/peer-link';
export { peerProtocol } from './links/peer-codec';
export type { Probe, ServiceReach } from './service-reach';
export type { SickPeer } from './fitness/table';
