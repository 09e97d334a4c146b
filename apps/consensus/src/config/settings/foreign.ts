import { type AliasedSetting, unsupportedSetting } from '@synod/service-kit';
import * as z from 'zod';
import { etcd } from './schemas';

const NO_DISCOVERY = 'there is no discovery of members: list them in --initial-cluster';

/** Settings that etcd 3.5 names `--experimental-NAME`, and etcd 3.6 also `--NAME`. */
const GRADUATED = [
  'backendBboltFreelistType',
  'bootstrapDefragThresholdMegabytes',
  'compactionBatchLimit',
  'compactionSleepInterval',
  'distributedTracingAddress',
  'distributedTracingInstanceId',
  'distributedTracingSamplingRate',
  'distributedTracingServiceName',
  'downgradeCheckTime',
  'enableDistributedTracing',
  'maxLearners',
  'memoryMlock',
  'peerSkipClientSanVerification',
  'snapshotCatchupEntries',
  'warningApplyDuration',
  'warningUnaryRequestDuration',
];

/** Settings of etcd that cause a line in the log and nothing else. None of them restricts access or protects data. */
export const WITHOUT_EFFECT: readonly string[] = [
  // Raft and its files.
  ...['initialElectionTickAdvance', 'maxSnapshots', 'maxWals', 'preVote', 'raftReadTimeout', 'raftWriteTimeout'],
  // The storage engine. A member always syncs, and always records the remaining time of leases.
  ...['backendBatchInterval', 'backendBatchLimit', 'unsafeNoFsync', 'experimentalStopGrpcServiceOnDefrag'],
  ...['experimentalEnableLeaseCheckpoint', 'experimentalEnableLeaseCheckpointPersist'],
  'experimentalTxnModeWriteWithSharedBuffer',
  // Sockets. A member answers every ping, because Synod's own clients ping more often than etcd allows by default.
  ...['grpcKeepaliveMinTime', 'socketReuseAddress', 'socketReusePort', 'experimentalSetMemberLocaladdr'],
  // etcd's JSON gateway connects to its own server with this certificate. The gateway of a member needs no connection.
  ...['clientCertFile', 'clientKeyFile'],
  // Logs and profiles.
  ...['enableLogRotation', 'logRotationConfigJson', 'logPackageLevels', 'enablePprof', 'metrics'],
  // The v2 API and its proxy.
  ...['enableV2', 'experimentalEnableV2v3', 'v2Deprecation', 'nextClusterVersionCompatible'],
  ...['proxyFailureWait', 'proxyRefreshInterval', 'proxyDialTimeout', 'proxyWriteTimeout', 'proxyReadTimeout'],
  // Options of a discovery. The settings that start one are refused.
  ...['discoveryFallback', 'discoveryProxy', 'discoverySrvName', 'discoveryDialTimeout', 'discoveryRequestTimeout'],
  ...['discoveryKeepaliveTime', 'discoveryKeepaliveTimeout', 'discoveryInsecureTransport'],
  ...['discoveryInsecureSkipTlsVerify', 'discoveryCert', 'discoveryKey', 'discoveryCacert', 'discoveryUser'],
  'discoveryPassword',
  // Flags of etcd 0.4, which etcd itself ignores.
  ...['clusterActiveSize', 'clusterRemoveDelay', 'clusterSyncInterval', 'force', 'maxResultBuffer', 'maxRetryAttempts'],
  ...['peerHeartbeatInterval', 'peerElectionTimeout', 'retryInterval', 'snapshot', 'v', 'vv'],
  ...GRADUATED.flatMap((name) => [name, `experimental${name.charAt(0).toUpperCase()}${name.slice(1)}`]),
];

/** Settings of etcd that a member does not implement. It either refuses or ignores them. */
export const FOREIGN_SETTINGS = {
  // Ignoring these settings would make the cluster less safe, or start another cluster than the operator meant.
  discovery: etcd('discovery', unsupportedSetting(NO_DISCOVERY)),
  discoverySrv: etcd('discoverySrv', unsupportedSetting(NO_DISCOVERY)),
  discoveryToken: etcd('discoveryToken', unsupportedSetting(NO_DISCOVERY)),
  discoveryEndpoints: etcd('discoveryEndpoints', unsupportedSetting(NO_DISCOVERY)),
  forceNewCluster: etcd(
    'forceNewCluster',
    unsupportedSetting(
      'save this member with "synod snapshot save FILE --data-dir FOLDER", and restore the file as a new cluster',
    ),
  ),
  proxy: etcd('proxy', unsupportedSetting('there is no proxy mode')),

  ...(Object.fromEntries(WITHOUT_EFFECT.map((name) => [name, etcd(name, z.unknown())])) as Record<
    never,
    AliasedSetting
  >),
};
