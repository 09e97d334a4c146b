import { DispatchClient } from '@synod/dispatch';
import { KeyPrefix, Namespace } from '@synod/messages';
import { EtcdCoordination, underReplicated } from '@synod/metadata';
import { type ClientPorts, dialCluster, type DialOptions } from '@synod/routing';
import { proveOwner } from '@synod/rpc';
import type { Call, Channels, Warn } from '@synod/runtime';
import { Executor, StoreClient } from '@synod/store-client';
import type { Synod } from './api/synod';
import { Calls, warnProcess } from './calls';
import { openCollections } from './collections';
import { openCoordination } from './coordination';
import { checkJob, ClusterJobs } from './jobs/jobs';
import { Masters, type Prove } from './jobs/masters';
import { openQueues } from './queues/queues';
import type { Shared } from './queues/shared';
import { Suspects } from './queues/suspects';
import { guard } from './signatures/guard';
import { COLLECTION, COORDINATION, JOBS, KV, LOCKS, QUEUES, SYNOD } from './signatures/signatures';
import { openStories } from './stories';
import { StoredKeyValues } from './store/key-values';
import { type CallContext, OutsideWrites } from './outside-writes';
import { Transactions } from './store/transactions';

/** Ports of a client. `connect` passes real ones, and the simulator its own. */
export interface Ports extends ClientPorts {
  readonly channels: Channels;
  /** Signer of the calls to masters. Without one, a cluster without users takes no code from this client. */
  readonly prove?: Prove | undefined;
  /** Context by which the client recognizes the calls that the function of a transaction makes. */
  readonly callContext?: CallContext;
  /** Process that the client names as the holder of its locks; by default the one that runs it. */
  readonly process?: { readonly host: string; readonly pid: number };
}

export interface ClientOptions {
  /** Addresses of consensus members as `host:port`. */
  readonly endpoints: readonly string[];
  /** Connection to the consensus members; by default one without credentials. The client closes it. */
  readonly etcd?: EtcdCoordination;
  readonly cacheBytes?: number | undefined;
  /** Name of the namespace in which all calls work; by default none. */
  readonly namespace?: string | undefined;
  /** Number of rows that an iteration fetches at a time. No result depends on it. */
  readonly pageRows?: number;
  /** Receiver of the client's warnings; by default they become process warnings. */
  readonly warn?: Warn;
  /** Receiver of errors that nobody handles; by default they become unhandled rejections. */
  readonly unhandled?: (error: Error) => void;
  /** Suspect messages of the process, if it has several clients. */
  readonly suspects?: Suspects;
  /** Origins of the calls of a gateway, whose callers share this client. The signal names a call, because all its steps pass it on. */
  readonly origins?: WeakMap<AbortSignal, string>;
  /** Closes the ports, as the last step of `close`. */
  readonly release?: () => void | Promise<void>;
}

/** The public client, and the parts behind it. Synod's own tools use the parts for what only an operator needs. */
export interface Client extends Synod {
  /** Namespace of the public calls. `stored`, `store` and `etcd` take stored keys. */
  readonly namespace: Namespace;
  /** Calls on keys that also reach the reserved ones. */
  readonly stored: Pick<Shared['store'], 'kv' | 'snapshot' | 'transaction'>;
  readonly store: StoreClient;
  readonly masters: Masters;
  readonly etcd: EtcdCoordination;
  readonly queueParts: Shared;
}

const PAGE_ROWS = 1_000;

/** Connects a client with real ports. Throws the errors of `dialCluster`. */
export async function openClient(
  options: DialOptions & Pick<ClientOptions, 'cacheBytes' | 'namespace' | 'warn'>,
  call?: Call,
): Promise<Client> {
  const { cacheBytes, namespace, warn = warnProcess } = options;
  // A wrong name must not leave a connection open.
  Namespace.of(namespace);
  const link = await dialCluster(options, call);
  return createClient({ ...link.ports, prove: proveOwner }, { ...link, cacheBytes, namespace, warn });
}

/** Assembles a client. Its functions need no `this`, so an application may destructure it. */
export function createClient(ports: Ports, options: ClientOptions): Client {
  const { endpoints, cacheBytes, pageRows = PAGE_ROWS, release } = options;
  const namespace = Namespace.of(options.namespace);
  const etcd = options.etcd ?? new EtcdCoordination(ports, { endpoints, identity: 'client' });
  const { warn = warnProcess, unhandled = (error: Error): void => void Promise.reject(error) } = options;
  const outside = new OutsideWrites(ports.callContext);
  const calls = new Calls(ports.clock, warn, options.origins, outside);
  const store = new StoreClient(
    etcd,
    () => endpoints,
    { ...ports, warn: (name, text) => calls.warnOnce(name, text), onWrites: (writes) => outside.note(writes) },
    { cacheBytes },
  );
  const masters = new Masters(
    { ...ports, routes: store.routing.routes },
    () => store.routing.candidates('mapreduce-master'),
    namespace,
  );
  const keysIn = (keys: KeyPrefix): { kv: StoredKeyValues; transactions: Transactions } => ({
    kv: new StoredKeyValues(store, calls, pageRows, keys),
    transactions: new Transactions(store, calls, pageRows, keys),
  });
  // Queues share their code with the dispatchers of the nodes, and so use stored keys.
  const stored = keysIn(KeyPrefix.STORED);
  const { kv, transactions } = keysIn(namespace.keys);
  const coordinating = openCoordination(ports, etcd, calls, namespace.coordination);
  const jobs = new ClusterJobs(ports, masters, calls);
  const dispatch = new DispatchClient(ports, store);
  const storedKeys: Client['stored'] = {
    kv: stored.kv,
    snapshot: (work, options) => stored.transactions.snapshot(work, options),
    transaction: (...args) => stored.transactions.run(...args),
  };
  const queuing = openQueues(
    {
      ...storedKeys,
      namespace,
      executor: new Executor(store),
      futureTimes: store.futureTimes,
      require: (feature, name, options) => store.router.require(feature, name, { call: calls.begin(options) }),
      open: (buffered) => stored.transactions.open(buffered),
    },
    dispatch,
    {
      run: (program, options) => jobs.runDue(program, options),
      get: (id, options) => jobs.get(id, options),
      check: (program, options) => checkJob(calls, program, options),
    },
    { ...ports, warn, unhandled, outside, suspects: options.suspects ?? new Suspects() },
    calls,
  );

  let closing: Promise<void> | undefined;
  const closeParts = async (): Promise<void> => {
    // Handlers need the client until they have ended.
    const draining = queuing.close();
    if (draining !== undefined) await draining;
    calls.close();
    dispatch.close();
    store.close();
    masters.close();
    // Releasing locks and leases needs the connections.
    await coordinating.close();
    etcd.close();
    await release?.();
  };
  const close = (): Promise<void> => (closing ??= closeParts());

  const collections = openCollections({
    store,
    namespace,
    calls,
    outside,
    pageRows,
    warn,
    waits: { ...ports, closed: calls.closed },
  });
  const collection = async (...args: Parameters<Synod['collection']>): Promise<object> =>
    guard(calls, COLLECTION, await collections.collection(...args));

  return guard<Client>(calls, SYNOD, {
    ...collections,
    ...openStories(ports, etcd, calls),
    collection: collection as Synod['collection'],
    kv: guard(calls, KV, kv),
    queues: guard(calls, QUEUES, queuing.queues),
    locks: guard(calls, LOCKS, coordinating.locks),
    coordination: guard(calls, COORDINATION, coordinating.coordination),
    jobs: guard(calls, JOBS, jobs),
    transaction: queuing.transaction,
    snapshot: (work, options) => transactions.snapshot(work, options),
    execute: (transaction, options) => transactions.execute(transaction, options),
    status: async (options) => {
      const { nodes, shards: all, store: state } = await store.status(calls.begin(options));
      // The child of an unfinished split has no keys yet, so its first election is no problem.
      const children = new Set(state.descriptors.filter(({ pending }) => pending).map(({ shard }) => shard));
      const shards = all.filter(({ shard, leader }) => leader !== undefined || !children.has(shard));
      return {
        nodes: nodes.map(({ service, nodeId: id, address }) => ({ service, id, address })),
        shards: shards.length,
        shardsWithLeader: shards.filter(({ leader }) => leader !== undefined).length,
        shardsWithoutAnswer: shards.filter(({ unanswered }) => unanswered === true).length,
        shardsUnderReplicated: underReplicated(state).length,
      };
    },
    metrics: () => ({ cache: store.recent.cache.metrics(), queues: queuing.metrics() }),
    close,
    [Symbol.asyncDispose]: close,
    namespace,
    stored: storedKeys,
    store,
    masters,
    etcd,
    queueParts: queuing.shared,
  });
}
