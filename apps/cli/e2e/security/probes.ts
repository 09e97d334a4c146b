import { ownedTxnId } from '@synod/access';
import type { ClientService, MethodShape, ServiceTypes } from '@synod/messages';
import {
  clusterKey,
  jobKeys,
  jobTokensPrefix,
  nodeKey,
  oracleKey,
  placementKey,
  prefixRange,
  type Service,
} from '@synod/metadata';
import { datedTxnId } from '@synod/two-phase-commit';
import { type Suspect, type Fixtures, LEASE, SECRET_KEY, STOLEN_WORKER, SUSPECTS } from './secure-cluster';

/** Valid request for testing an access check. The check must accept the callers in `admits` and reject all other test callers. */
export interface Probe<Request = unknown> {
  readonly admits: readonly Suspect[];
  readonly request: Request;
  /** Callers that a service admits, overriding `admits`. Only for methods that every node serves. */
  readonly admitsAt?: Partial<Record<Service, readonly Suspect[]>>;
}

type ProbesOf<Method> = Method extends MethodShape ? readonly Probe<Method['request']['input']>[] : never;

type ProbeTable = {
  readonly [Name in ClientService]: {
    readonly at: Service | 'every node' | 'every node but consensus';
    readonly methods: { readonly [Method in keyof ServiceTypes[Name]]: ProbesOf<ServiceTypes[Name][Method]> };
  };
};

const USERS = ['userWithoutRights', 'ann', 'operator', 'root'] as const;
const TRUSTED_NODES = ['storage', 'coordinator', 'master'] as const;
const ROUTERS = [...USERS, 'jobOfAnn', ...TRUSTED_NODES] as const;
const JOB_VIEWERS = ['ann', 'operator', 'root'] as const;
const STORE_USERS = ['ann', 'jobOfAnn', 'root'] as const;

const only = <const Request>(admits: readonly Suspect[], ...requests: Request[]): Probe<Request>[] =>
  requests.map((request) => ({ admits, request }));
const root = <const Request>(...requests: Request[]) => only(['root'], ...requests);
const anybody = <const Request>(request: Request) => only(SUSPECTS, request);
/** Returns the access test for a method that exposes a node's internals. A worker admits only masters, which forward users' requests. */
const inside = (admits: readonly Suspect[], admitsAt: Probe['admitsAt'] = {}): Probe<object>[] => [
  { admits, request: {}, admitsAt: { ...admitsAt, 'mapreduce-worker': ['master'] } },
];
/** Wraps a single request in a batch message, for sending on a stream. */
const batch = <const Body>(body: Body) => ({ requests: [{ id: 1, ...body }] });

const key = Buffer.from(SECRET_KEY);
const value = Buffer.from('changed');
const absent = 'absent';

/**
 * Returns the access-test requests for every method of every service. Destructive requests name objects that do not exist. They therefore
 * also test that a server checks access before it looks up the object.
 */
export function probeTable(fixtures: Fixtures): ProbeTable {
  const reflection = { at: 'every node', methods: { ServerReflectionInfo: anybody({ listServices: '' }) } } as const;
  return {
    'grpc.health.v1.Health': {
      at: 'every node',
      methods: { Check: anybody({}), Watch: anybody({}), List: anybody({}) },
    },
    'grpc.reflection.v1.ServerReflection': reflection,
    'grpc.reflection.v1alpha.ServerReflection': reflection,
    'synod.node.v1.Node': {
      at: 'every node',
      methods: {
        GetVitals: inside(['operator', 'root']),
        GetLog: inside(['root']),
        GetSettings: inside(['root']),
        // Only a member reads the claim to be a node. The others take the caller for the user that it is.
        Echo: inside([...ROUTERS, 'userPosingAsNode'], { consensus: ROUTERS }),
      },
    },
    'synod.trace.v1.Trace': { at: 'consensus', methods: { GetStory: only(USERS, { traceId: absent }) } },
    'synod.trace.v1.TraceSteps': {
      at: 'every node but consensus',
      methods: { GetSteps: only([], { traceId: absent }) },
    },
    ...coordinationProbes(),
    ...administrationProbes(),
    ...storeProbes(fixtures),
    ...plainProbes(),
    ...jobProbes(fixtures),
  };
}

function coordinationProbes() {
  const at = 'consensus';
  const other = Buffer.from('other');
  const txn = { success: [{ requestRange: { key } }] };
  const compare = [{ key, target: 'VALUE', value } as const];
  const leader = { name: other, key: other, rev: 1, lease: LEASE };
  const metadataKeys = [
    placementKey(999),
    nodeKey('storage-shard', absent),
    nodeKey('mapreduce-worker', absent),
    oracleKey(),
  ];
  return {
    'etcdserverpb.KV': {
      at,
      methods: {
        Range: [
          ...root({ key }),
          ...only([...USERS, ...TRUSTED_NODES, 'jobOfAnn', 'stolenWorkerKey'], { key: clusterKey() }),
          ...only(['master', 'root'], prefixRange(jobTokensPrefix()), prefixRange(jobKeys.all)),
        ],
        Put: [
          ...root({ key: other, value }),
          ...only(['master'], { key: jobTokensPrefix(), value }, { key: jobKeys.all, value }),
          ...only([], ...metadataKeys.map((each) => ({ key: each, value }))),
        ],
        DeleteRange: [
          ...root({ key: other }),
          ...only([], ...[clusterKey(), ...metadataKeys].map((each) => ({ key: each }))),
        ],
        Txn: [...root(txn), ...root({ compare })],
        Compact: root({ revision: 1_000_000 }),
      },
    },
    'synod.consensus.v1.KvStream': {
      at,
      methods: {
        Exchange: [
          { put: { key: other, value } },
          { deleteRange: { key: other } },
          { range: { key } },
          { txn },
        ].flatMap((body) => root(batch(body))),
      },
    },
    'etcdserverpb.Watch': { at, methods: { Watch: root({ createRequest: { key } }) } },
    'etcdserverpb.Lease': {
      at,
      methods: {
        LeaseGrant: only([...USERS, ...TRUSTED_NODES, 'stolenWorkerKey'], { TTL: 5 }),
        LeaseKeepAlive: root({ ID: LEASE }),
        LeaseTimeToLive: root({ ID: LEASE, keys: true }),
        LeaseLeases: root({}),
        LeaseRevoke: root({ ID: LEASE + 1 }),
      },
    },
    'v3lockpb.Lock': { at, methods: { Lock: root({ name: other, lease: LEASE }), Unlock: root({ key: other }) } },
    'v3electionpb.Election': {
      at,
      methods: {
        Campaign: root({ name: key, lease: LEASE, value }),
        Proclaim: root({ leader, value }),
        Leader: root({ name: key }),
        Observe: root({ name: key }),
        Resign: root({ leader }),
      },
    },
    'synod.consensus.v1.TimestampOracle': {
      at,
      methods: {
        // Synod's own streams ignore the claim to be a node, and see only the user.
        Exchange: only([...USERS, ...TRUSTED_NODES, 'userPosingAsNode', 'jobOfAnn'], batch({ count: 1 })),
        GetTimestamp: only([...USERS, ...TRUSTED_NODES, 'jobOfAnn'], {}),
      },
    },
    'synod.consensus.v1.Tunnel': { at, methods: { ListNodes: only(ROUTERS, {}), Relay: only(ROUTERS, { node: {} }) } },
    'synod.consensus.v1.Backup': { at, methods: { TakeCut: root({}), ReadChanges: root({}), RaiseRevision: root({}) } },
    'synod.consensus.v1.Watchers': { at, methods: { ListWatches: root({}) } },
    'synod.consensus.v1.Access': { at, methods: { Resolve: only(TRUSTED_NODES, { certifiedUser: 'ann' }) } },
  } satisfies Partial<ProbeTable>;
}

function administrationProbes() {
  const at = 'consensus';
  const peerURLs = ['https://127.0.0.1:1'];
  return {
    'etcdserverpb.Cluster': {
      at,
      methods: {
        MemberList: only(USERS, {}),
        MemberAdd: root({}),
        MemberRemove: root({ ID: 7 }),
        MemberUpdate: root({ ID: 7, peerURLs }),
        MemberPromote: root({ ID: 7 }),
      },
    },
    'synod.consensus.v1.StoreAdmin': {
      at,
      methods: {
        DrainNode: only(['operator', 'root'], { nodeId: absent }),
        CordonNodes: only(['operator', 'root'], { names: [absent] }),
        UncordonNodes: only(['operator', 'root'], { names: [absent] }),
        UndrainNode: only(['operator', 'root'], { nodeId: absent }),
        RemoveNode: only(['operator', 'root'], { nodeId: absent }),
        ChangeSettings: only(['operator', 'root'], {}),
        SplitShard: only(['operator', 'root'], { shard: 9_999, slot: 1 }),
        RecordBackup: only(['operator', 'root'], { place: '/probe', momentMs: 1 }),
        ForgetBackup: only(['operator', 'root'], { place: absent }),
        SetQuota: only(['operator', 'root'], { namespace: 'probe', bytes: 1 }),
        RemoveQuota: only(['operator', 'root'], { namespace: 'probe' }),
        FenceNamespace: root({ namespace: 'probe', lift: true }),
        FinalizeUpgrade: only(['operator', 'root'], {}),
      },
    },
    'etcdserverpb.Maintenance': {
      at,
      methods: {
        Alarm: [...only(USERS, { action: 'GET' }), ...root({ action: 'DEACTIVATE', alarm: 'NOSPACE', memberID: 7 })],
        Status: only(['operator', 'root'], {}),
        Defragment: root({}),
        Hash: root({}),
        HashKV: root({}),
        Snapshot: root({}),
        MoveLeader: root({ targetID: 7 }),
        Downgrade: root({ action: 'VALIDATE', version: '3.0' }),
      },
    },
    'etcdserverpb.Auth': {
      at,
      methods: {
        AuthEnable: root({}),
        AuthDisable: root({}),
        AuthStatus: only(USERS, {}),
        Authenticate: only([], { name: 'root', password: '' }),
        UserAdd: root({ name: 'root', options: { noPassword: true } }),
        UserGet: root({ name: 'root' }),
        UserList: root({}),
        UserDelete: root({ name: absent }),
        UserChangePassword: root({ name: absent, password: 'new' }),
        UserGrantRole: root({ user: absent, role: 'root' }),
        UserRevokeRole: root({ name: absent, role: 'root' }),
        RoleAdd: root({ name: 'ann' }),
        RoleGet: root({ role: absent }),
        RoleList: root({}),
        RoleDelete: root({ role: absent }),
        RoleGrantPermission: root({ name: absent, perm: { key } }),
        RoleRevokePermission: root({ role: absent, key }),
      },
    },
  } satisfies Partial<ProbeTable>;
}

function storeProbes({ clusterId, readTs, transaction, shard }: Fixtures) {
  const keys = [key];
  const increments = [{ key }];
  const written = { key, value };
  const mutations = [{ key, put: value }];
  const handleOf = (user: string) => ({ id: ownedTxnId(datedTxnId(BigInt(readTs)), user), anchor: shard });
  const txn = handleOf('root');
  const commitAs = (user: string) => ({
    shard,
    attempt: { txn: handleOf(user), attempt: 1, priority: readTs },
    writes: [written],
  });
  const aborted = { state: 'STATE_ABORTED', attempt: 1 } as const;
  return {
    'synod.storage.v1.Accounts': {
      at: 'storage-shard',
      methods: {
        GetAccounts: only([...USERS, 'userPosingAsNode'], {}),
        GetUsage: only([...USERS, 'userPosingAsNode'], {}),
        GetUsedIndexes: only([...USERS, 'userPosingAsNode'], {}),
        GetQuotas: only([...USERS, 'userPosingAsNode'], {}),
      },
    },
    'synod.storage.v1.Dispatch': {
      at: 'storage-shard',
      methods: {
        Poll: [
          ...only(['coordinator', 'root'], batch({ queue: 'mail', count: {} })),
          ...only(['coordinator', 'root'], batch({ queue: 'mail', take: { worker: 'w', holdMs: 1 } })),
        ],
      },
    },
    'synod.storage.v1.Storage': {
      at: 'storage-shard',
      methods: {
        Get: [...root({ key }), ...root({ key, maxAgeMs: 1_000 }), ...only(STORE_USERS, { key: Buffer.from('ann/1') })],
        Mutate: root({ mutations }),
        DeleteRange: root({ prefix: Buffer.from('no such prefix/') }),
        Scan: [...root({ prefix: key }), ...root({ prefix: Buffer.from('an'), after: Buffer.from('ann/'), readTs })],
        Watch: [
          ...root({ key }, { prefix: Buffer.from('ann') }),
          ...only(STORE_USERS, { prefix: Buffer.from('ann/') }),
        ],
        Notify: only(['storage', 'coordinator', 'root'], { clusterId, subscriptions: [{ id: 1, key }] }),
        Status: only(['operator', 'root'], {}),
        Activity: only(['operator', 'root'], {}),
        Exchange: [
          ...only(['storage', 'coordinator', 'root'], batch({ get: { shard, keys } })),
          ...only(['storage', 'coordinator', 'root'], batch({ getRecent: { shard, keys, maxAgeUs: 1_000_000 } })),
          ...only(['storage', 'coordinator', 'root'], batch({ read: { shard, keys, readTs } })),
          ...only(
            ['storage', 'coordinator', 'root'],
            batch({ scan: { shard, start: Buffer.from('ann/'), end: Buffer.from('z'), limit: 1, readTs } }),
          ),
          ...only(
            ['storage', 'coordinator', 'root'],
            batch({ mutate: { shard, session: readTs, sequence: 1, mutations } }),
          ),
          ...only(['storage', 'coordinator', 'root'], batch({ commitOnePhase: commitAs('root') })),
          ...only(['storage', 'coordinator'], batch({ commitOnePhase: commitAs('ann') })),
          ...only(['storage', 'coordinator', 'root'], batch({ decide: { shard, txn, proposal: aborted } })),
          ...only([...USERS, 'userPosingAsNode', 'jobOfAnn'], batch({ identify: {} })),
          ...only(['coordinator'], batch({ prepare: commitAs('root') })),
          ...only(['coordinator'], batch({ resolve: { shard, txn, outcome: aborted } })),
          ...only(['coordinator', 'storage'], batch({ status: { shard, txn } })),
          ...only(['storage'], batch({ readIndex: {} })),
          ...only([...USERS, 'userPosingAsNode', 'jobOfAnn', 'coordinator', 'storage'], batch({ attest: {} })),
          ...only(
            [...STORE_USERS, 'coordinator', 'storage'],
            batch({ claim: { shard, priority: readTs, attempt: 1, leaseMs: 1 } }),
          ),
          ...only(
            [...STORE_USERS, 'coordinator', 'storage'],
            batch({ release: { shard, priority: readTs, attempt: 1 } }),
          ),
          ...only(
            ['storage', 'coordinator', 'root'],
            batch({ list: { shard, start: Buffer.from('ann/'), end: Buffer.from('z'), limit: 1, readTs } }),
          ),
          ...only(
            ['storage', 'coordinator', 'root'],
            batch({ dropRange: { shard, start: Buffer.from('ann/'), end: Buffer.from('b'), upTo: '1' } }),
          ),
          ...only(['root'], batch({ survey: { shard, start: Buffer.from('ann/'), end: Buffer.from('z'), limit: 1 } })),
          ...only(['storage', 'coordinator', 'root'], batch({ changes: { shard, key } })),
          ...only(
            ['storage', 'coordinator', 'root'],
            batch({ changes: { shard, key: Buffer.from('ann'), isPrefix: true } }),
          ),
          ...only(['storage', 'coordinator', 'root'], batch({ query: { shard, collection: absent, readTs } })),
          ...only(['coordinator', 'root'], batch({ increment: { shard, session: readTs, sequence: 2, increments } })),
          ...only(['coordinator', 'root'], batch({ foundSpan: { key } })),
          ...only(['storage'], batch({ raiseFloor: {} })),
          ...only(['storage'], batch({ inherit: { shard } })),
          ...only(['storage'], batch({ digest: {} })),
          ...only(['storage'], batch({ expel: {} })),
          ...only(['root'], batch({ showDispute: { shard } })),
          ...only(['root'], batch({ settleDispute: { shard, nodeId: 'none' } })),
          ...only(['storage'], batch({ ping: {} })),
          ...only([...STORE_USERS, 'coordinator', 'storage', 'master'], batch({ hold: { readTs } })),
        ],
      },
    },
    'synod.txn.v1.TransactionCoordinator': {
      at: 'txn-coordinator',
      methods: {
        Execute: [
          { then: [{ get: key }] },
          { then: [{ get: key }], readTs },
          { conditions: [{ key, exists: true }] },
          { else: [{ put: written }] },
          { else: [{ increment: { key, by: 1 } }] },
        ].flatMap((request) => root(request)),
        Begin: only(STORE_USERS, {}),
        Get: root({ transaction, key }),
        Put: root({ transaction, ...written }),
        Delete: root({ transaction, key }),
        Increment: root({ transaction, key, by: 1 }),
        Commit: only([...USERS, 'userPosingAsNode', 'jobOfAnn'], { transaction: absent }),
        Rollback: only(STORE_USERS, { transaction: absent }),
        Outcome: only(['storage', 'coordinator', 'operator', 'root'], { handle: `${txn.id}@${shard}`, attempt: 1 }),
        Exchange: [
          ...only(STORE_USERS, batch({ begin: {} })),
          ...only(['storage', 'coordinator', 'root'], batch({ commit: commitAs('root') })),
          ...only(['storage', 'coordinator'], batch({ commit: commitAs('ann') })),
          ...only(['storage', 'coordinator', 'operator', 'root'], batch({ outcome: { txn, attempt: 1 } })),
        ],
      },
    },
  } satisfies Partial<ProbeTable>;
}

function plainProbes() {
  const [collection, queue, requestId] = [absent, absent, 'probe'];
  const record = { collection, key: '{}' };
  const query = { collection };
  const message = { queue, data: '1' };
  const operations = [
    { get: SECRET_KEY },
    { put: { key: SECRET_KEY, text: 'changed' } },
    { delete: SECRET_KEY },
    { increment: { key: SECRET_KEY } },
    { getRecord: record },
    { writeRecord: { collection, put: '{}' } },
    { enqueue: message },
    { cancel: { queue, id: absent } },
    { acknowledge: { queue } },
  ];
  const transactions = [
    { conditions: [{ key: SECRET_KEY, exists: true }] },
    { conditions: [{ record, exists: true }] },
    ...operations.map((operation) => ({ else: [operation] })),
  ];
  const own = { requestId, then: [{ delete: 'ann/absent' }] };
  return {
    'synod.store.v1.Store': {
      at: 'txn-coordinator',
      methods: {
        Execute: [...transactions.flatMap((request) => root(request)), ...only(STORE_USERS, own)],
        ListKeys: [...root({}, { prefix: 'ann' }), ...only(STORE_USERS, { prefix: 'ann/' })],
        DeclareCollection: root({ collection }),
        WriteRecord: root({ write: { collection, put: '{}' } }, { requestId, write: { collection, put: '{}' } }),
        ListCollections: root({}),
        DropRule: root({ collection, check: 'positive' }, { collection, reference: 'owner' }),
        GetRecord: root(record),
        QueryRecords: root({ query }),
        CountRecords: root({ query }),
        AggregateRecords: root({ query }),
        ReportRecords: root({ query }),
        LiveRecords: root({ query }),
        LiveCount: root({ query }),
        UpdateRecords: root({ query, fields: '{"n":1}', all: true }),
        DeleteRecords: root({ query, all: true }),
        Enqueue: root({ message }),
        Take: root({ queue }),
        Extend: root({ queue }),
        Acknowledge: root({ queue }),
        Fail: root({ queue }),
        GetResult: root({ queue, id: absent }),
        ConfigureQueue: root({ queue }),
        GetQueue: root({ queue }),
        Locate: [
          ...root({ key: SECRET_KEY }, { rawKey: Buffer.from(SECRET_KEY) }, { record }, { queue }),
          ...only(STORE_USERS, { key: 'ann/absent' }),
        ],
      },
    },
  } satisfies Partial<ProbeTable>;
}

function jobProbes({ jobId, mapAttempt, bundleSha256, output }: Fixtures) {
  const hello = (nodeId: string) => ({ messages: [{ hello: { nodeId, protocol: 2 } }] });
  const sources = [{ attempt: mapAttempt }];
  return {
    'synod.mapreduce.v1.MapReduce': {
      at: 'mapreduce-master',
      methods: {
        SubmitJob: [
          ...root({ spec: { builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT', store: { prefix: key }, output } }),
          ...only(['ann', 'root'], {
            spec: { builtIn: 'BUILT_IN_PROGRAM_WORDCOUNT', store: { prefix: Buffer.from('ann/') }, output },
          }),
        ],
        GetJob: only(JOB_VIEWERS, { jobId }),
        WatchJob: only(JOB_VIEWERS, { jobId }),
        CancelJob: only(JOB_VIEWERS, { jobId: absent }),
        ListJobs: only(JOB_VIEWERS, {}),
        CountRunningJobs: root({ namespace: 'probe' }),
        RetryJob: only(['ann', 'root'], { jobId: absent }),
        GetJobLogs: only(['ann', 'root'], { jobId }),
      },
    },
    'synod.mapreduce.v1.Master': {
      at: 'mapreduce-master',
      methods: {
        WorkerSession: [...only(['stolenWorkerKey'], hello(STOLEN_WORKER)), ...only([], hello('mapreduce-worker-1'))],
        GetBundle: only(['stolenWorkerKey'], { sha256: bundleSha256 }),
        FollowLeader: only(['master'], {}),
      },
    },
    'synod.mapreduce.v1.Shuffle': { at: 'mapreduce-worker', methods: { Fetch: only(['jobOfAnn'], { sources }) } },
  } satisfies Partial<ProbeTable>;
}
