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
export type { DiskReading, Room } from './disk/room';
export type { Identity } from './links/peer-link';
export { peerProtocol } from './links/peer-codec';
export type { ServiceReach } from './fitness/fitness';
export type { Probe } from './fitness/prober';
export type { SickPeer } from './fitness/table';
