import { DEFAULT_LOG_LIMITS, DEFAULT_TIMES, type LogLimits, type ReplicationTimes } from '@synod/groups';
import { initialShardsOf, SHARDS_WANTED } from '@synod/metadata';
import {
  type ConfigSources,
  flagsOf,
  givenText,
  type LogFormat,
  readSettings,
  unknownVariables,
  UsageError,
  storeCacheBytes,
} from '@synod/service-kit';
import { readTokenOptions, type TokenOptions } from '../auth/token-options';
import { readRetention, type Retention } from '../leader/retention';
import { addressesOf } from './addresses';
import { corruptionChecksOf } from './corruption-checks';
import { readEtcdFile } from './etcd-file';
import { type Read, SETTINGS } from './settings';
import { GATES_WITHOUT_EFFECT } from './settings/feature-gates';
import { WITHOUT_EFFECT } from './settings/foreign';

/** Default storage quota, as in etcd. */
export const QUOTA_BYTES = 2 * 2 ** 30;
/** Minimum number of heartbeats in an election timeout, as in etcd. With fewer, the loss of a single heartbeat could start an election. */
const HEARTBEATS_PER_ELECTION = 5;
/** Shortest interval between progress notifications, as in etcd. */
const PROGRESS_US_MIN = 100_000;
/** Shortest keepalive interval, as in etcd, and shortest timeout. Each connection is checked at this rate. */
const KEEPALIVE_MS_MIN = 1_000;

export type ConsensusConfig = ReturnType<typeof readConfig>;

/**
 * Reads the service's configuration from flags, environment variables and the configuration file.
 * @throws {UsageError} if a setting is missing or invalid; the message names the setting
 */
export function readConfig(given: ConfigSources) {
  const { sources, unknownKeys } = sourcesOf(given);
  const read = readSettings('consensus', 'a member of the coordination service (etcd v3 API)', SETTINGS, sources);
  const { values } = read;
  // A misspelt `client-cert-auth` would leave the port open.
  if (unknownKeys.length > 0)
    throw new UsageError(`${unknownKeys[0]} is not a setting of consensus; correct it, or remove it`);
  const notes = [
    ...unknownVariables(SETTINGS, sources.env, 'ETCD_').map((name) => `${name} is not a setting of consensus; ignored`),
    ...withoutEffect(read),
  ];
  if (values.oracleLease && !values.leaseReads) throw new UsageError('--oracle-lease needs --lease-reads');
  const shards = initialShardsOf(String(values.shards));
  if (shards === undefined) throw new UsageError(`--shards ${values.shards}: must be ${SHARDS_WANTED}`);
  const dataDir = values.dataDir ?? `${values.nodeId}.etcd`;
  const addresses = addressesOf(read, dataDir, notes);
  const { initialMembers } = addresses;
  const joins = values.initialClusterState === 'existing';
  if (!joins && initialMembers.length % 2 === 0) {
    const name = read.sources.initialCluster ?? '--initial-cluster';
    const spare = initialMembers.length / 2 - 1;
    notes.push(
      `${name}: of ${initialMembers.length} members ${spare} may fail, as with ${initialMembers.length - 1} members, but every write waits for one more member`,
    );
  }
  return {
    nodeId: values.nodeId,
    dataDir,
    walDir: values.walDir,
    host: values.host,
    log: {
      level: values.debug ? ('debug' as const) : values.logLevel,
      format: logFormatOf(read),
      outputs: values.logOutputs,
    },
    ...addresses,
    /** Whether the node joins a running cluster. Ignored if the data folder already belongs to a member. */
    joins,
    initialClusterToken: values.initialClusterToken,
    times: timesOf(read),
    limits: { requestBytesMax: values.maxRequestBytes, txnOperationsMax: values.maxTxnOps },
    logLimits: logLimitsOf(read),
    /**
     * Options for the leader lease. If undefined, the lease is disabled, and a majority of the members must confirm each linearizable read.
     */
    leases: values.leaseReads ? { maxClockDriftPpm: values.maxClockDriftPpm } : undefined,
    oracleLease: values.oracleLease,
    zone: values.zone,
    quotaBytes: quotaOf(values.quotaBackendBytes),
    diskReserveBytes: values.diskReserveBytes,
    cacheBytes: storeCacheBytes('consensus', given.env),
    ...corruptionChecksOf(read),
    retention: retentionOf(read),
    authToken: tokensOf(read),
    jsonGateway: values.enableGrpcGateway,
    /** Restrictions for HTTP requests on the client port. */
    httpAccess: {
      ...(values.hostWhitelist === undefined ? {} : { hosts: values.hostWhitelist }),
      ...(values.cors === undefined ? {} : { origins: values.cors }),
    },
    simpleTokenTtlUs: values.authTokenTtl * 1_000_000,
    /** Cost factor of bcrypt for new passwords: the base-2 logarithm of the number of rounds. */
    passwordCostLog2: values.bcryptCost,
    /** Maximum number of open streams on one connection of a client. */
    clientStreamsMax: values.maxConcurrentStreams || Infinity,
    clientKeepalive: keepaliveOf(read),
    /** Time between the progress notifications of a watch; undefined for the default. */
    watchProgressUs: values.watchProgressNotifyInterval
      ? Math.max(PROGRESS_US_MIN, values.watchProgressNotifyInterval)
      : undefined,
    strictReconfigCheck: values.strictReconfigCheck,
    repairFromPeers: values.repairFromPeers,
    /** Whether to authenticate clients by the name in their TLS certificate. */
    clientCertAuth: values.clientCertAuth || values.certsDir !== undefined,
    /** Certificate folder of a secure cluster; undefined if the cluster is not secure. */
    certsDir: values.certsDir,
    shards,
    foundingStorageNodes: values.foundingStorageNodes,
    /** Notes about the settings. The caller must log them. */
    notes,
  };
}

/**
 * Returns the sources to read settings from. If an etcd configuration file is given, flags and environment variables are ignored, as in
 * etcd.
 */
function sourcesOf(given: ConfigSources): { readonly sources: ConfigSources; readonly unknownKeys: readonly string[] } {
  const file = givenText(SETTINGS, 'configFile', given);
  return file === undefined ? { sources: given, unknownKeys: [] } : readEtcdFile(file, flagsOf(SETTINGS));
}

/** Converts etcd's value for the storage quota to bytes: 0 means the default, and a negative number means no quota. */
function quotaOf(bytes: number): number {
  return bytes === 0 ? QUOTA_BYTES : bytes < 0 ? Infinity : bytes;
}

function tokensOf({ values, sources }: Read): TokenOptions {
  try {
    return readTokenOptions(values.authToken);
  } catch (error) {
    throw new UsageError(`${sources.authToken ?? '--auth-token'}: ${(error as Error).message}`);
  }
}

function retentionOf({ values, sources }: Read): Retention | 'quota' | undefined {
  const { autoCompactionMode, autoCompactionRetention } = values;
  if (autoCompactionRetention === undefined) return values.quotaBackendBytes < 0 ? undefined : 'quota';
  try {
    return readRetention(autoCompactionMode, autoCompactionRetention);
  } catch (error) {
    const name = sources.autoCompactionRetention ?? '--auto-compaction-retention';
    throw new UsageError(`${name} ${JSON.stringify(autoCompactionRetention)}: ${(error as Error).message}`);
  }
}

function logLimitsOf({ values }: Read): LogLimits {
  return { ...DEFAULT_LOG_LIMITS, tailInstances: values.snapshotCount, segmentBytes: values.logSegmentBytes };
}

function timesOf({ values, sources }: Read): ReplicationTimes {
  const { heartbeatInterval, electionTimeout } = values;
  if (electionTimeout < HEARTBEATS_PER_ELECTION * heartbeatInterval) {
    const name = sources.electionTimeout ?? sources.heartbeatInterval ?? '--election-timeout';
    throw new UsageError(
      `${name}: an election timeout of ${electionTimeout} ms is less than ${HEARTBEATS_PER_ELECTION} heartbeat intervals of ${heartbeatInterval} ms`,
    );
  }
  const heartbeatUs = heartbeatInterval * 1_000;
  return {
    ...DEFAULT_TIMES,
    heartbeatUs,
    electionTimeoutUs: electionTimeout * 1_000,
    // The clock ticks at least twice in each heartbeat interval, so that heartbeats are sent on time.
    tickUs: Math.min(DEFAULT_TIMES.tickUs, heartbeatUs / 2),
  };
}

/** Converts etcd's keepalive settings to limits of the client port. */
function keepaliveOf({ values }: Read): { readonly keepaliveTimeMs?: number; readonly keepaliveTimeoutMs?: number } {
  const { grpcKeepaliveInterval: intervalUs, grpcKeepaliveTimeout: timeoutUs } = values;
  if (intervalUs === 0 || timeoutUs === 0) return { keepaliveTimeMs: Infinity };
  const ms = (us: number): number => Math.max(KEEPALIVE_MS_MIN, Math.round(us / 1_000));
  return {
    ...(intervalUs === undefined ? {} : { keepaliveTimeMs: ms(intervalUs) }),
    ...(timeoutUs === undefined ? {} : { keepaliveTimeoutMs: ms(timeoutUs) }),
  };
}

function logFormatOf({ values: { logger, logFormat } }: Read): LogFormat {
  if (logFormat === 'console') return logFormat;
  return logFormat === 'json' && logger === 'capnslog' ? 'zap' : logger;
}

/** Returns one note for each setting and feature gate that the member ignores. */
function withoutEffect({ values, sources }: Read): string[] {
  const sourceOf: Readonly<Partial<Record<string, string>>> = sources;
  const gates = GATES_WITHOUT_EFFECT.filter((gate) => values.featureGates?.has(gate));
  return [
    ...WITHOUT_EFFECT.flatMap((name) => sourceOf[name] ?? []),
    ...gates.map((gate) => `${sources.featureGates} ${gate}`),
  ].map((source) => `${source} has no effect here; ignored`);
}
