import { isShardCount } from '@synod/consistent-hashing';
import { DEFAULT_LOG_LIMITS, DEFAULT_TIMES, type LogLimits, type ReplicationTimes } from '@synod/groups';
import { type Endpoint, formatUrl, isWildcard, type TlsFiles } from '@synod/rpc';
import {
  type ConfigSources,
  flagsOf,
  givenText,
  readSettings,
  type ReadSettings,
  unknownVariables,
  UsageError,
} from '@synod/service-kit';
import { readTokenOptions, type TokenOptions } from '../auth/token-options';
import type { InitialMember } from '../membership/bootstrap';
import { readEtcdFile } from './etcd-file';
import { listenersOf, type Listener } from './listeners';
import { readRetention, type Retention } from '../leader/retention';
import { SETTINGS, WITHOUT_EFFECT } from './settings';
import { tlsFilesOf } from './tls-config';

/** Default storage quota, as in etcd. */
const QUOTA_BYTES = 2 * 2 ** 30;
/** Minimum number of heartbeats in an election timeout, as in etcd. With fewer, the loss of a single heartbeat could start an election. */
const HEARTBEATS_PER_ELECTION = 5;

type Read = ReadSettings<typeof SETTINGS>;

/** Listen addresses and TLS certificate for either client or peer traffic. */
export interface Served {
  readonly listeners: readonly Listener[];
  /** Advertised addresses, which clients or peers use to reach this member. */
  readonly advertised: readonly Endpoint[];
  readonly tls: TlsFiles | undefined;
  /** Whether the member creates the certificate itself. */
  readonly createsCertificate: boolean;
}

export type ConsensusConfig = ReturnType<typeof readConfig>;

/**
 * Reads the service's configuration from flags, environment variables and the configuration file.
 * @throws {UsageError} if a setting is missing or invalid; the message names the setting
 */
export function readConfig(given: ConfigSources) {
  const { sources, unknownKeys } = sourcesOf(given);
  const read = readSettings('consensus', 'a member of the coordination service (etcd v3 API)', SETTINGS, sources);
  const { values } = read;
  const warnings = [
    ...unknownKeys.map((key) => `${key} is not a setting of consensus; ignored`),
    ...unknownVariables(SETTINGS, sources.env, 'ETCD_').map((name) => `${name} is not a setting of consensus; ignored`),
    ...WITHOUT_EFFECT.flatMap((name) => read.sources[name] ?? []).map(
      (source) => `${source} has no effect here; ignored`,
    ),
  ];
  if (!isShardCount(values.shards)) throw new UsageError(`--shards ${values.shards}: must be a power of two`);
  if (values.certsDir !== undefined) refusePlaintext(read);
  const clients = readClients(read, warnings);
  const { peers, initialMembers } = readPeers(read, warnings);
  const joins = values.initialClusterState === 'existing';
  if (!joins && initialMembers.length % 2 === 0) {
    const name = read.sources.initialCluster ?? '--initial-cluster';
    const spare = initialMembers.length / 2 - 1;
    warnings.push(
      `${name}: of ${initialMembers.length} members ${spare} may fail, as with ${initialMembers.length - 1} members, but every write waits for one more member`,
    );
  }
  return {
    nodeId: values.nodeId,
    dataDir: dataDirOf(read),
    walDir: values.walDir,
    host: values.host,
    log: {
      level: values.debug ? ('debug' as const) : values.logLevel,
      format: values.logger,
      outputs: values.logOutputs,
    },
    clients,
    peers,
    http: readHttp(read, clients, warnings),
    initialMembers,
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
    quotaBytes: quotaOf(values.quotaBackendBytes),
    diskReserveBytes: values.diskReserveBytes,
    /** Time between two corruption checks, which compare the members' states. */
    stateCheckUs: values.experimentalCorruptCheckTime || values.stateCheckSeconds * 1_000_000,
    initialCorruptCheck: values.initialCorruptCheck,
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
    strictReconfigCheck: values.strictReconfigCheck,
    repairFromPeers: values.repairFromPeers,
    /** Whether to authenticate clients by the name in their TLS certificate. */
    clientCertAuth: values.clientCertAuth || values.certsDir !== undefined,
    /** Certificate folder of a secure cluster; undefined if the cluster is not secure. */
    certsDir: values.certsDir,
    shards: values.shards,
    foundingStorageNodes: values.foundingStorageNodes,
    /** Warnings about the settings. The caller must log them. */
    warnings,
  };
}

/** Throws a `UsageError` if a setting has an `http://` address. */
function refusePlaintext({ values, sources }: Read): void {
  for (const name of ['listen', 'advertise', 'peerListen', 'peerAdvertise', 'httpListen', 'initialCluster'] as const) {
    const plain = values[name]?.find(({ scheme }) => scheme === 'http');
    if (plain === undefined) continue;
    throw new UsageError(
      `${sources[name] ?? name} ${formatUrl(plain)}: with --certs-dir every port has TLS; write https://`,
    );
  }
}

function dataDirOf({ values }: Read): string {
  return values.dataDir ?? `${values.nodeId}.etcd`;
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

function retentionOf({ values, sources }: Read): Retention | undefined {
  const { autoCompactionMode, autoCompactionRetention } = values;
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

function readClients(read: Read, warnings: string[]): Served {
  const { values, sources } = read;
  const tls = tlsFilesOf(read, 'client', dataDirOf(read));
  const flag = sources.listen ?? '--listen';
  const { listeners } = readListeners(read, values.listen, { flag, certFlag: '--cert-file', tls }, warnings);
  const advertised = values.advertise ?? values.listen;
  const wildcard = advertised.find(({ address }) => isWildcard(address));
  if (wildcard !== undefined) {
    throw new UsageError(
      `${sources.advertise ?? flag} ${formatUrl(wildcard)} is no address that clients can connect to: set one with --advertise or --advertise-client-urls`,
    );
  }
  return {
    listeners,
    tls,
    createsCertificate: values.autoTls && values.certFile === undefined,
    advertised: withScheme(advertised, listeners),
  };
}

function readPeers(read: Read, warnings: string[]): { peers: Served; initialMembers: InitialMember[] } {
  const { values, sources } = read;
  const { nodeId, peerListen } = values;
  const tls = tlsFilesOf(read, 'peer', dataDirOf(read));
  const flag = sources.peerListen ?? '--peer-listen';
  const { listeners } = readListeners(read, peerListen, { flag, certFlag: '--peer-cert-file', tls }, warnings);
  const advertised = values.peerAdvertise?.[0];
  if ((values.peerAdvertise?.length ?? 0) > 1) {
    throw new UsageError(
      `${sources.peerAdvertise ?? ''}: a member has one peer address; give the one that other members connect to`,
    );
  }
  const own = advertised ?? peerListen[0];
  const initialMembers = values.initialCluster ?? [{ nodeId, address: '', scheme: undefined, ...own }];
  const listed = initialMembers.find((member) => member.nodeId === nodeId);
  if (listed === undefined) {
    throw new UsageError(`${sources.initialCluster ?? '--initial-cluster'} does not contain this node, ${nodeId}`);
  }
  // Use the scheme in the list of members, because the other members use it too. If the list has none, use https if a listener of this node
  // has TLS.
  const scheme = listed.scheme ?? (listeners.some((each) => each.tls) ? 'https' : 'http');
  if (!listeners.some((each) => each.tls === (scheme === 'https'))) {
    throw new UsageError(
      `${sources.initialCluster ?? flag} has this node at ${scheme}://${listed.address}, but ${flag} serves no ${scheme}`,
    );
  }
  if (advertised?.scheme !== undefined && advertised.scheme !== scheme) {
    throw new UsageError(
      `${sources.peerAdvertise ?? ''} ${formatUrl(advertised)}: --initial-cluster has this node with ${scheme}`,
    );
  }
  const { address } = advertised ?? listed;
  return {
    peers: {
      listeners,
      tls,
      createsCertificate: values.peerAutoTls && values.peerCertFile === undefined,
      advertised: [{ scheme, address }],
    },
    initialMembers: initialMembers.map((member) => ({
      nodeId: member.nodeId,
      address: member === listed ? address : member.address,
    })),
  };
}

/** Returns the additional listeners for metrics and health. The client port serves the same pages. */
function readHttp(read: Read, clients: Served, warnings: string[]): readonly Listener[] {
  const { values, sources } = read;
  const flag = sources.httpListen ?? '--http-listen';
  // Outside a secure cluster, these listeners use plain HTTP unless the URL says https, because most health probes have no client certificate.
  return (values.httpListen ?? []).flatMap((endpoint) => {
    const tls = endpoint.scheme === 'https' || values.certsDir !== undefined ? clients.tls : undefined;
    return readListeners(read, [endpoint], { flag, certFlag: '--cert-file', tls }, warnings).listeners;
  });
}

function readListeners(
  { values }: Read,
  endpoints: readonly Endpoint[],
  { flag, certFlag, tls }: { flag: string; certFlag: string; tls: TlsFiles | undefined },
  warnings: string[],
): { readonly listeners: readonly Listener[] } {
  const { insecureListen } = values;
  const found = listenersOf(endpoints, { flag, certFlag, hasCertificate: tls !== undefined, insecureListen });
  warnings.push(...found.warnings);
  return found;
}

/** Adds a scheme to endpoints that have none: https if any listener uses TLS, otherwise http. */
function withScheme(endpoints: readonly Endpoint[], listeners: readonly Listener[]): Endpoint[] {
  const tls = listeners.some((each) => each.tls);
  return endpoints.map(({ scheme, address }) => ({ scheme: scheme ?? (tls ? 'https' : 'http'), address }));
}
