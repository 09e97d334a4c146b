// Every method of every client port: who may call it, what a namespace means to it, and its limits.
// `GrpcServer` enforces the limits and refuses the header. The guard of each service admits the callers.
import { NODE_ROLES } from '@synod/runtime';
import type { ServiceTypes } from '../gen/types';
import { TRANSACTION_BYTES_MAX } from '../limits';
import type { ServiceName } from '../protobuf/service-definition';
import type { Audience, EtcdAccess, MethodLimits, MethodRule, NamespaceUse } from './method-rule';

/** Services of the peer ports, which admit only nodes of the same role. */
export const PEER_SERVICES = ['synod.peer.v1.Peer', 'synod.consensus.v1.Forward'] as const;

export type ClientService = Exclude<ServiceName, (typeof PEER_SERVICES)[number]>;

const MIB = 1 << 20;
/** Limits of a request that has only names and credentials. */
const SMALL: MethodLimits = { requestBytesMax: 64 << 10, entriesMax: 4_096, deadlineMsMax: 60_000 };
const LARGE: MethodLimits = { ...SMALL, requestBytesMax: 16 * MIB, entriesMax: 2 ** 17 };
/** Limits of etcd's API. A member raises both with `--max-request-bytes`. */
const ETCD: MethodLimits = { ...SMALL, requestBytesMax: 2 * MIB, entriesMax: 2 ** 18 };
/** Limits of the service `Store`. The size leaves room for the conditions of a transaction that writes as much as it may. */
export const STORE: MethodLimits = { ...SMALL, requestBytesMax: TRANSACTION_BYTES_MAX + MIB, entriesMax: 10_000 };
/** Limits of a stream of batches. Clients split a batch at 1 MiB, and an entry has at least three bytes. */
const BATCHES: MethodLimits = { ...LARGE, entriesMax: 350_000 };

/** Marks calls that last long, or that must pass however busy the node is. */
const apart = (limits: MethodLimits): MethodLimits => ({ ...limits, isCountedApart: true });
const endless = (limits: MethodLimits): MethodLimits => ({ ...limits, deadlineMsMax: Infinity });
const read = (limits: MethodLimits): MethodLimits => ({ ...limits, isReadOnly: true });
const page = (limits: MethodLimits, reservedBytes = 2 * MIB): MethodLimits => ({ ...read(limits), reservedBytes });

const USERS = ['user'] as const;
const STORE_USERS = ['store-user'] as const;
const OPERATORS = ['operator'] as const;
const ROOT = ['administrator'] as const;
const JOB_VIEWERS = ['submitter', 'operator'] as const;
const WRITERS = ['user', ...NODE_ROLES] as const;
const READERS = ['job', ...WRITERS] as const;
const STORE_NODES = ['storage-shard', 'txn-coordinator'] as const;
/** Workers are absent: their jobs call with tokens. */
const TRUSTED_NODES = [...STORE_NODES, 'mapreduce-master'] as const;
/** Callers that route requests to the store, and so may need a relay. */
const ROUTERS = ['user', 'job', ...TRUSTED_NODES] as const;
const TIMESTAMP_CALLERS = ['user', 'job', 'consensus', ...TRUSTED_NODES] as const;

function row(
  callers: readonly Audience[],
  namespace: NamespaceUse,
  limits: MethodLimits,
  etcdAccess?: EtcdAccess,
): MethodRule {
  return { callers, namespace, ...limits, ...(etcdAccess && { etcdAccess }) };
}

const PROBE = row(['stranger'], 'shared', SMALL);
const MEMBER_ADMIN = row(ROOT, 'shared', ETCD, 'administrator');
const USER_ADMIN = row(USERS, 'shared', ETCD, 'by-permission');
const STORE_ADMIN = row(OPERATORS, 'shared', SMALL, 'administrator');
/** The handler leaves out what belongs to others, unless the caller is an operator. */
const OWN_FIGURES = row(USERS, 'shared', read(SMALL));

export const CLIENT_METHODS: {
  readonly [Name in ClientService]: { readonly [Method in keyof ServiceTypes[Name]]: MethodRule };
} = {
  // Every node.
  'grpc.health.v1.Health': { Check: PROBE, Watch: PROBE, List: PROBE },
  'grpc.reflection.v1.ServerReflection': { ServerReflectionInfo: PROBE },
  'grpc.reflection.v1alpha.ServerReflection': { ServerReflectionInfo: PROBE },
  // A worker cannot check users, so it answers only masters, which check them and relay their calls.
  'synod.node.v1.Node': {
    GetVitals: row(OPERATORS, 'shared', read(SMALL), 'administrator'),
    // Log lines can contain keys or the input of a job.
    GetLog: row(ROOT, 'shared', read(SMALL), 'administrator'),
    GetSettings: row(ROOT, 'shared', read(SMALL), 'administrator'),
    Echo: row(ROUTERS, 'shared', read(SMALL), 'open'),
  },
  'synod.trace.v1.TraceSteps': { GetSteps: row(['consensus'], 'shared', read({ ...SMALL, requestBytesMax: 1_024 })) },

  // Consensus members.
  'etcdserverpb.KV': {
    Range: row(READERS, 'refused', read(ETCD), 'by-permission'),
    Put: row(WRITERS, 'refused', ETCD, 'by-permission'),
    DeleteRange: row(WRITERS, 'refused', ETCD, 'by-permission'),
    Txn: row(WRITERS, 'refused', ETCD, 'by-permission'),
    // Members demand the role root when they apply the command.
    Compact: row(USERS, 'refused', ETCD, 'by-permission'),
  },
  'etcdserverpb.Watch': { Watch: row(READERS, 'refused', apart(ETCD), 'by-permission') },
  'etcdserverpb.Lease': {
    LeaseGrant: row(WRITERS, 'shared', apart(ETCD), 'by-permission'),
    LeaseRevoke: row(WRITERS, 'shared', apart(ETCD), 'by-permission'),
    LeaseKeepAlive: row(WRITERS, 'shared', apart(ETCD), 'by-permission'),
    LeaseTimeToLive: row(USERS, 'shared', read(ETCD), 'by-permission'),
    LeaseLeases: row(USERS, 'shared', read(ETCD), 'by-permission'),
  },
  'etcdserverpb.Cluster': {
    // Clients find the other members with it.
    MemberList: row(USERS, 'shared', ETCD, 'user'),
    MemberAdd: MEMBER_ADMIN,
    MemberRemove: MEMBER_ADMIN,
    MemberUpdate: MEMBER_ADMIN,
    MemberPromote: MEMBER_ADMIN,
  },
  'etcdserverpb.Maintenance': {
    // Every user may list alarms, as health checks do. Members demand the role root when they apply a change.
    Alarm: row(USERS, 'shared', ETCD, 'user'),
    Status: row(OPERATORS, 'shared', ETCD, 'administrator'),
    Defragment: MEMBER_ADMIN,
    Hash: MEMBER_ADMIN,
    HashKV: MEMBER_ADMIN,
    Snapshot: row(ROOT, 'refused', ETCD, 'administrator'),
    MoveLeader: MEMBER_ADMIN,
    Downgrade: MEMBER_ADMIN,
  },
  'etcdserverpb.Auth': {
    // Clients of etcd ask whether they must log in. A secure cluster hides the answer, whose revision shows when users change.
    AuthStatus: row(USERS, 'shared', ETCD, 'open'),
    Authenticate: row(['stranger'], 'shared', ETCD, 'open'),
    AuthEnable: USER_ADMIN,
    AuthDisable: USER_ADMIN,
    UserAdd: USER_ADMIN,
    UserGet: USER_ADMIN,
    UserList: USER_ADMIN,
    UserDelete: USER_ADMIN,
    UserChangePassword: USER_ADMIN,
    UserGrantRole: USER_ADMIN,
    UserRevokeRole: USER_ADMIN,
    RoleAdd: USER_ADMIN,
    RoleGet: USER_ADMIN,
    RoleList: USER_ADMIN,
    RoleDelete: USER_ADMIN,
    RoleGrantPermission: row(USERS, 'refused', ETCD, 'by-permission'),
    RoleRevokePermission: row(USERS, 'refused', ETCD, 'by-permission'),
  },
  'v3lockpb.Lock': {
    Lock: row(USERS, 'refused', apart(endless(ETCD)), 'by-permission'),
    Unlock: row(USERS, 'refused', apart(endless(ETCD)), 'by-permission'),
  },
  'v3electionpb.Election': {
    Campaign: row(USERS, 'refused', apart(endless(ETCD)), 'by-permission'),
    Proclaim: row(USERS, 'refused', endless(ETCD), 'by-permission'),
    Leader: row(USERS, 'refused', read(endless(ETCD)), 'by-permission'),
    Observe: row(USERS, 'refused', apart(ETCD), 'by-permission'),
    Resign: row(USERS, 'refused', apart(endless(ETCD)), 'by-permission'),
  },
  // Each request follows the rule of the same request as a single call. The SDK releases its locks here.
  'synod.consensus.v1.KvStream': { Exchange: row(USERS, 'refused', apart(BATCHES), 'by-permission') },
  // A timestamp reveals no data.
  'synod.consensus.v1.TimestampOracle': {
    Exchange: row(TIMESTAMP_CALLERS, 'shared', apart({ ...LARGE, requestBytesMax: MIB }), 'open'),
    GetTimestamp: row(TIMESTAMP_CALLERS, 'shared', apart(SMALL), 'open'),
  },
  'synod.consensus.v1.Access': { Resolve: row(TRUSTED_NODES, 'shared', SMALL, 'administrator') },
  'synod.consensus.v1.StoreAdmin': {
    DrainNode: STORE_ADMIN,
    UndrainNode: STORE_ADMIN,
    CordonNodes: STORE_ADMIN,
    UncordonNodes: STORE_ADMIN,
    RemoveNode: STORE_ADMIN,
    ChangeSettings: STORE_ADMIN,
    SplitShard: row(OPERATORS, 'refused', SMALL, 'administrator'),
    SetQuota: STORE_ADMIN,
    RemoveQuota: STORE_ADMIN,
    // The handler checks the caller's rights to the namespace.
    FenceNamespace: row(USERS, 'shared', SMALL, 'user'),
    FinalizeUpgrade: STORE_ADMIN,
    RecordBackup: STORE_ADMIN,
    ForgetBackup: STORE_ADMIN,
  },
  // The node at the other end checks the caller again. It never sees the headers of the relay.
  'synod.consensus.v1.Tunnel': {
    ListNodes: row(ROUTERS, 'shared', SMALL, 'user'),
    Relay: row(ROUTERS, 'refused', apart(SMALL), 'user'),
  },
  'synod.consensus.v1.Backup': {
    TakeCut: row(ROOT, 'refused', endless(read(SMALL)), 'administrator'),
    ReadChanges: row(ROOT, 'refused', endless(read(SMALL)), 'administrator'),
    RaiseRevision: row(ROOT, 'refused', ETCD, 'administrator'),
  },
  'synod.consensus.v1.Watchers': { ListWatches: row(ROOT, 'refused', read(SMALL), 'administrator') },
  // A user sees only the steps of their own calls.
  'synod.trace.v1.Trace': { GetStory: row(USERS, 'shared', read(ETCD), 'user') },

  // Storage nodes.
  'synod.storage.v1.Storage': {
    Exchange: row(['user', 'job', ...TRUSTED_NODES], 'refused', BATCHES),
    Get: row(STORE_USERS, 'chosen', read(LARGE)),
    Mutate: row(STORE_USERS, 'chosen', BATCHES),
    Scan: row(STORE_USERS, 'chosen', page(LARGE, 8 * MIB)),
    DeleteRange: row(STORE_USERS, 'chosen', LARGE),
    Watch: row(STORE_USERS, 'chosen', page(LARGE, 4 * MIB)),
    Notify: row([...STORE_USERS, ...STORE_NODES], 'refused', BATCHES),
    Status: row(OPERATORS, 'shared', SMALL),
    Activity: row(OPERATORS, 'refused', read(SMALL)),
  },
  'synod.storage.v1.Accounts': {
    GetAccounts: OWN_FIGURES,
    GetUsage: OWN_FIGURES,
    GetUsedIndexes: OWN_FIGURES,
    GetQuotas: OWN_FIGURES,
  },
  'synod.storage.v1.Dispatch': { Poll: row([...STORE_USERS, 'txn-coordinator'], 'refused', LARGE) },

  // Coordinators.
  'synod.txn.v1.TransactionCoordinator': {
    Exchange: row([...STORE_USERS, ...OPERATORS, ...STORE_NODES], 'refused', BATCHES),
    Execute: row(STORE_USERS, 'chosen', { ...LARGE, entriesMax: 2 ** 15 }),
    Begin: row(STORE_USERS, 'chosen', SMALL),
    Get: row(STORE_USERS, 'chosen', read(LARGE)),
    Put: row(STORE_USERS, 'chosen', LARGE),
    Delete: row(STORE_USERS, 'chosen', LARGE),
    Increment: row(STORE_USERS, 'chosen', LARGE),
    // A user who has lost all rights must still learn the result of an earlier commit. A first commit checks its keys.
    Commit: row(['user', 'job'], 'shared', SMALL),
    Rollback: row(STORE_USERS, 'shared', SMALL),
    Outcome: row([...STORE_USERS, ...OPERATORS, ...STORE_NODES], 'shared', SMALL),
  },
  'synod.store.v1.Store': {
    Execute: row(STORE_USERS, 'chosen', STORE),
    ListKeys: row(STORE_USERS, 'chosen', page(STORE)),
    DeclareCollection: row(STORE_USERS, 'chosen', STORE),
    ListCollections: row(STORE_USERS, 'chosen', read(STORE)),
    DropRule: row(STORE_USERS, 'chosen', STORE),
    WriteRecord: row(STORE_USERS, 'chosen', STORE),
    GetRecord: row(STORE_USERS, 'chosen', read(STORE)),
    QueryRecords: row(STORE_USERS, 'chosen', read(STORE)),
    CountRecords: row(STORE_USERS, 'chosen', read(STORE)),
    AggregateRecords: row(STORE_USERS, 'chosen', read(STORE)),
    ReportRecords: row(STORE_USERS, 'chosen', read(STORE)),
    LiveRecords: row(STORE_USERS, 'chosen', apart(read(STORE))),
    LiveCount: row(STORE_USERS, 'chosen', apart(read(STORE))),
    UpdateRecords: row(STORE_USERS, 'chosen', apart(STORE)),
    DeleteRecords: row(STORE_USERS, 'chosen', apart(STORE)),
    Enqueue: row(STORE_USERS, 'chosen', STORE),
    // Idle workers must not keep out an acknowledgement.
    Take: row(STORE_USERS, 'chosen', apart(STORE)),
    Extend: row(STORE_USERS, 'chosen', STORE),
    Acknowledge: row(STORE_USERS, 'chosen', STORE),
    Fail: row(STORE_USERS, 'chosen', STORE),
    GetResult: row(STORE_USERS, 'chosen', apart(read(STORE))),
    ConfigureQueue: row(STORE_USERS, 'chosen', STORE),
    GetQueue: row(STORE_USERS, 'chosen', read(STORE)),
    Locate: row(STORE_USERS, 'chosen', read(STORE)),
  },

  // Masters. The id of a job works in every namespace.
  'synod.mapreduce.v1.MapReduce': {
    SubmitJob: row(['submitter'], 'chosen', { ...LARGE, entriesMax: 2 ** 15 }),
    RetryJob: row(['submitter'], 'chosen', SMALL),
    ListJobs: row(JOB_VIEWERS, 'chosen', read(SMALL)),
    // The request names its namespace.
    CountRunningJobs: row(USERS, 'refused', read(SMALL)),
    GetJob: row(JOB_VIEWERS, 'shared', read(SMALL)),
    WatchJob: row(JOB_VIEWERS, 'shared', SMALL),
    CancelJob: row(JOB_VIEWERS, 'shared', SMALL),
    GetJobLogs: row(JOB_VIEWERS, 'shared', SMALL),
  },
  'synod.mapreduce.v1.Master': {
    // A worker reports a size for each partition of each task, and a size may take a single byte.
    WorkerSession: row(['mapreduce-worker'], 'refused', { ...LARGE, entriesMax: 2 ** 20 }),
    GetBundle: row(['mapreduce-worker'], 'shared', SMALL),
    FollowLeader: row(['mapreduce-master'], 'shared', SMALL),
  },

  // Workers. The handler compares the caller's token with that of the job.
  'synod.mapreduce.v1.Shuffle': { Fetch: row(['job'], 'shared', LARGE) },
};

/**
 * Returns the row of a method; undefined if no client port serves it.
 * @param path `/package.Service/Method`
 */
export function ruleOfMethod(path: string): MethodRule | undefined {
  const [, service = '', method = ''] = path.split('/');
  const services: Readonly<Record<string, Readonly<Record<string, MethodRule>>>> = CLIENT_METHODS;
  return services[service]?.[method];
}
