import { PLANNER_DEFAULTS } from '@synod/metadata';
import { DEFAULT_LOG_LIMITS } from '@synod/groups';
import { type Endpoint, parseEndpoint } from '@synod/rpc';
import {
  type AliasedSetting,
  certsDirSetting,
  countSetting,
  dataDirSetting,
  endpointsSetting,
  fileSetting,
  hostSetting,
  insecureListenSetting,
  LOG_LEVELS,
  NODE_ID,
  nodeIdSetting,
  unsupportedSetting,
  switchSetting,
} from '@synod/service-kit';
import * as z from 'zod';
import type { InitialMember } from '../membership/bootstrap';
import { durationUs } from '../leader/retention';
import { DIGEST_PERIOD_US } from '../leader/state-digests';
import { opensslCiphers } from './cipher-suites';

const MEMBERS_MAX = 7;
/** Highest possible value of `--max-request-bytes`. Larger requests could delay heartbeats. */
const REQUEST_BYTES_BOUND = 4 * 1024 * 1024;

/** Entry in `--initial-cluster`: a member and the scheme of its peer URL. */
export interface ListedMember extends InitialMember {
  readonly scheme: 'http' | 'https' | undefined;
}

const initialCluster = z
  .string({ error: 'must be members, name=http://host:port,…' })
  .transform((text, context): ListedMember[] => {
    const members = text.split(',').map((part) => readMember(part.trim()));
    const ids = members.map((member) => member?.nodeId);
    const wrong =
      members.includes(undefined) || new Set(ids).size < ids.length
        ? 'must be members, each once, name=host:port,… or name=http(s)://host:port,…'
        : members.length > MEMBERS_MAX
          ? `at most ${MEMBERS_MAX} members are possible`
          : new Set(members.map((member) => member?.scheme)).size > 1
            ? 'either all members use https, or none'
            : undefined;
    if (wrong === undefined) return members.filter((member) => member !== undefined);
    context.addIssue({ code: 'custom', message: wrong });
    return z.NEVER;
  })
  .optional()
  .describe('initial members with their peer addresses, name=http://host:port,…; default: this node alone');

function readMember(text: string): ListedMember | undefined {
  const at = text.indexOf('=');
  const nodeId = text.slice(0, at);
  if (at < 0 || !NODE_ID.test(nodeId)) return undefined;
  try {
    return { nodeId, ...parseEndpoint(text.slice(at + 1)) };
  } catch {
    return undefined;
  }
}

/** Amount of history that automatic compaction keeps, for example `1h30m`. */
const retention = z
  .union([z.number(), z.string()], { error: 'a number, or a duration such as 1h30m, is wanted' })
  .transform(String)
  .refine((text) => /^(\d+|(\d+(\.\d+)?(ns|us|µs|ms|s|m|h))+)$/.test(text), {
    error: 'a number, or a duration such as 1h30m, is wanted',
  })
  .default('0')
  .describe(
    'history that automatic compaction keeps: hours, a duration such as 1h30m, or a number of revisions; 0 keeps everything',
  );

const authToken = z
  .string({ error: 'simple, or jwt with its options, is wanted' })
  .regex(/^(simple|jwt(,[a-z-]+=[^,=]+)+)$/, 'simple, or jwt,sign-method=METHOD,pub-key=FILE,… is wanted')
  .default('simple')
  .describe('type of user tokens: simple, or jwt,sign-method=RS256,pub-key=FILE,priv-key=FILE,ttl=5m');

/** Log level. `dpanic`, `panic` and `fatal` are levels of etcd; they are treated as `error`. */
const logLevel = z
  .enum([...LOG_LEVELS, 'dpanic', 'panic', 'fatal'], { error: `one of ${LOG_LEVELS.join(', ')}` })
  .transform((level) => LOG_LEVELS.find((known) => known === level) ?? 'error')
  .default('info')
  .describe('lowest level to log');

/** Comma-separated list of log destinations. */
const logOutputs = z
  .string({ error: 'default, stderr, stdout or files are wanted' })
  .min(1, 'default, stderr, stdout or files are wanted')
  .default('default')
  .transform((text) => text.split(','))
  .describe('where to log: default, stderr, stdout or files, with commas');

/**
 * Returns a schema that parses a Go duration, such as `5m`, into microseconds. Bare numbers are nanoseconds, as in etcd's configuration
 * files.
 */
const duration = (description: string) =>
  z
    .string({ error: 'a duration such as 5m is wanted' })
    .regex(/^(\d+|(\d+(\.\d+)?(ns|us|µs|ms|s|m|h))+)$/, 'a duration such as 5m is wanted')
    .default('0')
    .transform((text) => durationUs(/^\d+$/.test(text) ? `${text}ns` : text))
    .describe(description);

const cipherSuites = z
  .string({ error: 'names of cipher suites are wanted' })
  .optional()
  .transform((names, context) => {
    try {
      return names ? opensslCiphers(names) : undefined;
    } catch (error) {
      context.addIssue({ code: 'custom', message: (error as Error).message });
      return z.NEVER;
    }
  })
  .describe("cipher suites to allow, in etcd's notation and with commas; TLS 1.3 is then off");

/** Returns the schema of a setting whose value is a comma-separated set of names. */
const namesSetting = (description: string) =>
  z
    .string({ error: 'names are wanted' })
    .optional()
    .transform((text) => (text ? new Set(text.split(',').map((name) => name.trim())) : undefined))
    .describe(description);

/** Adds etcd's flag names and `ETCD_` environment variables as aliases for a setting. */
function etcd<S extends z.ZodType>(names: string | readonly string[], schema: S): AliasedSetting<S> {
  return { schema, aliases: [names].flat().map((name) => ({ name, variablePrefix: 'ETCD_' })) };
}

/**
 * Wraps a setting's schema so that the value `unset` counts as "not set" and the default applies. Some etcd flags work this way.
 * @param unset the value that selects the default: an empty string or 0
 */
function defaultIf<S extends z.ZodType>(unset: '' | '0', schema: S) {
  const withoutUnset = (value: unknown): unknown => (String(value) === unset ? undefined : value);
  const { description = '' } = schema instanceof z.ZodOptional ? (schema.unwrap() as z.ZodType) : schema;
  return z.preprocess(withoutUnset, schema).describe(description);
}

const loopback = (port: number): Endpoint => ({ scheme: undefined, address: `127.0.0.1:${port}` });
const NO_DISCOVERY = 'there is no discovery of members: list them in --initial-cluster';

/**
 * Ignored etcd settings. Synod accepts them with a warning, so existing start scripts keep working. None affects access control or data
 * safety.
 */
export const WITHOUT_EFFECT = [
  'initialElectionTickAdvance',
  'maxSnapshots',
  'maxWals',
  'backendBatchInterval',
  'backendBatchLimit',
  'grpcKeepaliveMinTime',
  'grpcKeepaliveInterval',
  'grpcKeepaliveTimeout',
  'preVote',
  'enableV2',
  'discoveryFallback',
  'discoveryProxy',
  'discoverySrvName',
  'enablePprof',
  'metrics',
  'unsafeNoFsync',
  'logPackageLevels',
  'proxyFailureWait',
  'proxyRefreshInterval',
  'proxyDialTimeout',
  'proxyWriteTimeout',
  'proxyReadTimeout',
  'experimentalEnableV2v3',
  'experimentalBackendBboltFreelistType',
  'experimentalEnableLeaseCheckpoint',
  'experimentalCompactionBatchLimit',
  'experimentalPeerSkipClientSanVerification',
  'experimentalWatchProgressNotifyInterval',
  'experimentalWarningApplyDuration',
] as const;
const ignored = z.unknown().transform(() => undefined);

/** Settings of the consensus service. Many also accept their etcd name as an alias. */
export const SETTINGS = {
  nodeId: etcd('name', nodeIdSetting().default('default').describe('name of this node; must stay the same')),
  dataDir: etcd('dataDir', dataDirSetting().optional().describe('data folder, for this node only; default: NAME.etcd')),

  walDir: etcd('walDir', fileSetting('folder of the write-ahead log, if it is not in --data-dir')),

  host: hostSetting({ client: 2379, peer: 2380 }),
  listen: etcd('listenClientUrls', endpointsSetting('addresses to listen on for clients').default([loopback(2379)])),
  advertise: etcd(
    'advertiseClientUrls',
    endpointsSetting('addresses that clients connect to; default: --listen').optional(),
  ),
  peerListen: etcd(
    'listenPeerUrls',
    endpointsSetting('address to listen on for other members').default([loopback(2380)]),
  ),
  peerAdvertise: etcd(
    'initialAdvertisePeerUrls',
    endpointsSetting('address that other members connect to; default: the one in --initial-cluster').optional(),
  ),
  httpListen: etcd(
    'listenMetricsUrls',
    defaultIf('', endpointsSetting('further addresses of /metrics, /health and /version, besides --listen').optional()),
  ),
  certsDir: certsDirSetting(),
  insecureListen: insecureListenSetting(),

  certFile: etcd('certFile', fileSetting('certificate of this node for clients, PEM')),
  keyFile: etcd('keyFile', fileSetting('key of --cert-file, PEM')),
  trustedCaFile: etcd('trustedCaFile', fileSetting('certificate authority of the clients, PEM')),
  clientCertAuth: etcd('clientCertAuth', switchSetting('require clients to have a certificate from --trusted-ca-file')),
  peerCertFile: etcd('peerCertFile', fileSetting('certificate of this node for other members, PEM')),
  peerKeyFile: etcd('peerKeyFile', fileSetting('key of --peer-cert-file, PEM')),
  peerTrustedCaFile: etcd('peerTrustedCaFile', fileSetting('certificate authority of the members, PEM')),
  peerClientCertAuth: etcd(
    'peerClientCertAuth',
    switchSetting('require members to have a certificate from --peer-trusted-ca-file'),
  ),

  autoTls: etcd('autoTls', switchSetting('serve clients with a certificate that this node creates')),
  peerAutoTls: etcd('peerAutoTls', switchSetting('serve members with a certificate that this node creates')),
  clientCrlFile: etcd('clientCrlFile', fileSetting('list of revoked client certificates')),
  peerCrlFile: etcd('peerCrlFile', fileSetting('list of revoked member certificates')),
  clientCertAllowedHostname: etcd('clientCertAllowedHostname', fileSetting('host name that client certificates need')),
  peerCertAllowedHostname: etcd('peerCertAllowedHostname', fileSetting('host name that member certificates need')),
  peerCertAllowedCn: etcd('peerCertAllowedCn', fileSetting('common name that member certificates need')),
  cipherSuites: etcd('cipherSuites', cipherSuites),

  initialCluster: etcd('initialCluster', initialCluster),
  initialClusterState: etcd(
    'initialClusterState',
    z
      .enum(['new', 'existing'], { error: 'new or existing' })
      .default('new')
      .describe('new: bootstrap a cluster; existing: join a running one'),
  ),
  initialClusterToken: etcd(
    'initialClusterToken',
    z
      .string({ error: 'a word is wanted' })
      .regex(/^[\x21-\x7e]{1,128}$/, 'a word of 1 to 128 characters is wanted')
      .default('etcd-cluster')
      .describe('token of the cluster, the same on all initial members'),
  ),
  strictReconfigCheck: etcd(
    'strictReconfigCheck',
    switchSetting('reject membership changes that could lose the quorum', { default: true }),
  ),

  heartbeatInterval: etcd(
    'heartbeatInterval',
    countSetting('milliseconds between heartbeats while the leader is in doubt', {
      min: 10,
      max: 10_000,
      default: 100,
    }),
  ),
  electionTimeout: etcd(
    'electionTimeout',
    countSetting('milliseconds without a heartbeat before an election', { min: 50, max: 50_000, default: 1_000 }),
  ),
  leaseReads: switchSetting(
    'let the leader answer reads without asking other members; clocks must keep --max-clock-drift-ppm',
  ),
  maxClockDriftPpm: countSetting('largest clock error of a member, in parts per million', {
    min: 0,
    max: 500_000,
    // A time daemon may make a clock run up to 10 % faster or slower. The error of a quartz clock itself is smaller.
    default: 100_000,
  }),
  maxRequestBytes: etcd(
    'maxRequestBytes',
    countSetting('largest request of a client, in bytes', {
      min: 1_024,
      max: REQUEST_BYTES_BOUND,
      default: 1_536 * 1_024,
    }),
  ),
  maxTxnOps: etcd(
    'maxTxnOps',
    countSetting('maximum number of operations in a transaction', { min: 1, max: 65_536, default: 128 }),
  ),

  snapshotCount: etcd(
    'snapshotCount',
    defaultIf(
      '0',
      countSetting('log entries to keep for slow members; a member further behind gets a snapshot', {
        min: 1,
        max: 1_000_000_000,
        default: DEFAULT_LOG_LIMITS.tailInstances,
      }),
    ),
  ),
  logSegmentBytes: countSetting('size of a log file in bytes; a few files are kept', {
    min: 1 << 16,
    max: 1 << 30,
    default: DEFAULT_LOG_LIMITS.segmentBytes,
  }),
  quotaBackendBytes: etcd(
    'quotaBackendBytes',
    countSetting('maximum bytes of data in the store; above it puts are rejected; 0: 2 GiB, -1: no quota', {
      min: -1,
      max: 2 ** 50,
      default: 0,
    }),
  ),
  autoCompactionMode: etcd(
    'autoCompactionMode',
    defaultIf(
      '',
      z
        .enum(['periodic', 'revision'], { error: 'periodic or revision' })
        .default('periodic')
        .describe('periodic: keep history by time; revision: keep a number of revisions'),
    ),
  ),
  autoCompactionRetention: etcd('autoCompactionRetention', defaultIf('', retention)),
  authToken: etcd('authToken', authToken),
  authTokenTtl: etcd(
    'authTokenTtl',
    defaultIf(
      '0',
      countSetting('seconds until an unused simple token expires', { min: 1, max: 2 ** 32, default: 300 }),
    ),
  ),
  bcryptCost: etcd(
    'bcryptCost',
    countSetting('base-2 logarithm of the rounds that hash a new password', { min: 4, max: 31, default: 10 }),
  ),
  maxConcurrentStreams: etcd(
    'maxConcurrentStreams',
    countSetting('streams that a client may open on one connection; at most 4096', {
      min: 0,
      max: 2 ** 32,
      default: 0,
    }),
  ),

  diskReserveBytes: countSetting('bytes to keep free on the disk of --data-dir; below it puts are rejected', {
    min: 0,
    max: Number.MAX_SAFE_INTEGER,
    // This reserve is for a part of the log, for the pages that a large compaction writes, and for other programs.
    default: 256 * 2 ** 20,
  }),
  stateCheckSeconds: countSetting("seconds between two comparisons of the members' states", {
    min: 1,
    max: 7 * 24 * 3_600,
    default: DIGEST_PERIOD_US / 1_000_000,
  }),
  experimentalCorruptCheckTime: etcd(
    'experimentalCorruptCheckTime',
    duration('the same as a duration; 0: --state-check-seconds'),
  ),
  initialCorruptCheck: etcd(
    ['initialCorruptCheck', 'experimentalInitialCorruptCheck'],
    switchSetting('before serving clients, compare the keys with those of the other members; end if they differ'),
  ),
  repairFromPeers: switchSetting('replace a corrupt log or store with data from the other members', {
    default: true,
  }),
  enableGrpcGateway: etcd('enableGrpcGateway', switchSetting('serve the JSON gateway', { default: true })),
  hostWhitelist: etcd('hostWhitelist', namesSetting('host names for HTTP requests without TLS; *: all')),
  cors: etcd('cors', namesSetting('web sites whose pages may use the JSON gateway; *: all; default: none')),
  shards: countSetting('number of shards, a power of two; fixed when the cluster is created', {
    min: 1,
    // A single transaction assigns all shards to nodes, so their number is limited.
    max: 2_048,
    default: 16,
  }),
  foundingStorageNodes: countSetting('number of storage nodes to wait for before placing the shards', {
    min: 1,
    max: 1_000,
    default: PLANNER_DEFAULTS.bootstrapNodes,
  }),
  logLevel: etcd('logLevel', logLevel),
  debug: etcd('debug', switchSetting('the same as --log-level debug')),
  logger: etcd(
    'logger',
    z
      .enum(['json', 'zap', 'capnslog'], { error: 'json, zap or capnslog' })
      .default('json')
      .describe('format of the log: json, or a format of etcd, zap or capnslog'),
  ),
  logOutputs: etcd(['logOutputs', 'logOutput'], logOutputs),
  configFile: etcd('configFile', fileSetting('YAML file of etcd; replaces all flags and variables')),

  // These settings of etcd are rejected. Ignoring them would make the cluster less safe, or start another cluster than the operator meant.
  discovery: etcd('discovery', unsupportedSetting(NO_DISCOVERY)),
  discoverySrv: etcd('discoverySrv', unsupportedSetting(NO_DISCOVERY)),
  forceNewCluster: etcd(
    'forceNewCluster',
    unsupportedSetting(
      'save this member with "synod snapshot save FILE --data-dir FOLDER", and restore the file as a new cluster',
    ),
  ),
  proxy: etcd('proxy', unsupportedSetting('there is no proxy mode')),

  ...(Object.fromEntries(WITHOUT_EFFECT.map((name) => [name, etcd(name, ignored)])) as Record<
    (typeof WITHOUT_EFFECT)[number],
    AliasedSetting<typeof ignored>
  >),
};
