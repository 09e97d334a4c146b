import type { Collections } from './collections';
import type { Coordination } from './coordination';
import type { Jobs } from './jobs';
import type { KeyValues } from './key-values';
import type { Locks } from './locks';
import type { CallOptions } from './options';
import type { QueueMetrics, Queues } from './queues';
import type { Stories } from './stories';
import type {
  OneShot,
  OneShotResult,
  Snapshot,
  SnapshotOptions,
  Transaction,
  TransactionOptions,
} from './transactions';

/** Options of {@link connect}. Here, `timeoutMs` is the time to find the cluster; 8,000 by default. */
export interface ConnectOptions extends CallOptions {
  /**
   * Addresses of consensus members, such as `127.0.0.1:2379` or `http://127.0.0.1:2379`. The default comes from the environment variable
   * SYNOD_ENDPOINTS. Without that variable, the client uses the local cluster of `synod up`. After `synod up --port-base`, set the variable
   * as that command prints it.
   */
  readonly endpoints?: readonly string[];
  /**
   * Certificate folder of a secure cluster. The default is SYNOD_CERTS_DIR, or `.synod/certs` for the cluster of that folder. With a
   * password or a token, the folder needs only `ca.pem`.
   */
  readonly certsDir?: string;
  /**
   * Name of the user; defaults to the environment variable SYNOD_USER, and then to `root`. Without a password or a token, the client
   * presents the certificate `users/<user>.pem` from `certsDir`.
   */
  readonly user?: string;
  /**
   * Password of `user`. To log in as SYNOD_USER, set SYNOD_PASSWORD instead of this option. The client logs in again whenever its token
   * expires.
   */
  readonly password?: string;
  /** Token from `synod token`; by default SYNOD_TOKEN. After the token has expired, calls fail with `unauthenticated`. */
  readonly token?: string;
  /** Alternative way to pass `user` and `password`. */
  readonly credentials?: {
    /** Name of the user. */
    readonly user: string;
    /** Password of the user. */
    readonly password: string;
  };
  /** Certificate files for a cluster in which only the consensus service uses TLS. */
  readonly tls?: {
    /** Path of the certificate of the authority. */
    readonly ca: string;
    /** Path of this client's certificate. */
    readonly cert?: string;
    /** Path of this client's private key. */
    readonly key?: string;
  };
  /**
   * Whether to reach all nodes through the endpoints, as is necessary behind `ssh -L`, `docker run -p` or `kubectl port-forward`; by default
   * SYNOD_TUNNEL.
   * @example
   * ```ts no-run
   * const synod = await connect({ endpoints: ['127.0.0.1:2379'], tunnel: true });
   * ```
   */
  readonly tunnel?: boolean;
  /**
   * Zone in which this process runs, as the nodes' `--zone` names it; by default SYNOD_ZONE. Where several nodes could answer, the client
   * asks one in this zone.
   */
  readonly zone?: string;
  /** Name of this application in `synod top` and in the logs of the nodes, such as `checkout`. It has up to 64 characters. */
  readonly name?: string;
  /**
   * Namespace of the connection's keys, collections, queues, schedules, locks and jobs, such as `staging`. The default comes from
   * SYNOD_NAMESPACE; `null` ignores that variable. A namespace needs no creation.
   *
   * A name has 1 to 32 letters from a to z in either case, digits and the signs `_ . -`, and begins with no dot or dash. An empty name is an
   * error, because it is usually an unset variable. The id of a job works in every namespace.
   */
  readonly namespace?: string | null | undefined;
  /** Memory for the cache that serves gets with `maxAgeMs`, in bytes; 16 MiB by default. 0 turns the cache off. */
  readonly cacheBytes?: number;
  /**
   * Set to false to keep this connection out of OpenTelemetry. By default, the client records a span for each call if the application has registered an OpenTelemetry
   * tracer provider, or if OTEL_EXPORTER_OTLP_ENDPOINT is set.
   */
  readonly tracing?: false;
}

/** Counters of one connection, since `connect`. */
export interface ClientMetrics {
  /** Statistics of the client's cache. They cover only reads that set `maxAgeMs`. */
  readonly cache: {
    /** Number of gets that the cache has answered. */
    readonly hits: number;
    /** Number of gets that went to the cluster. */
    readonly misses: number;
    /** Fraction of gets that the cache has answered, from 0 to 1. */
    readonly hitRate: number;
    /** Estimated memory in use. */
    readonly bytes: number;
  };
  /** Counters of this connection's workers, by queue. */
  readonly queues: Readonly<Record<string, QueueMetrics>>;
}

/** Running process of the cluster. */
export interface NodeStatus {
  /** Name of the service that the process runs. */
  readonly service: string;
  /** Id of the node. */
  readonly id: string;
  /** Address of the node, as `host:port`. */
  readonly address: string;
}

/** Running processes of the cluster, and the state of its store. */
export interface ClusterStatus {
  /** Running processes. */
  readonly nodes: readonly NodeStatus[];
  /** Number of shards of the store. */
  readonly shards: number;
  /** Number of shards whose leader answered, and which can therefore serve requests. */
  readonly shardsWithLeader: number;
  /** Number of shards that gave no answer in time. They may be slow or down. The remaining shards have said that they have no leader. */
  readonly shardsWithoutAnswer: number;
  /** Number of under-replicated shards, which have fewer running replicas than configured. These shards tolerate fewer failures. */
  readonly shardsUnderReplicated: number;
}

/**
 * Connection to a cluster. While it is open, the Node process keeps running. It works with `await using`, and its calls work as callbacks,
 * as in `process.on('SIGTERM', synod.close)`.
 */
export interface Synod extends Collections, Stories, AsyncDisposable {
  /** Plain keys of the sharded store. */
  readonly kv: KeyValues;
  /** Queues, their workers, and schedules. */
  readonly queues: Queues;
  /** Locks across processes. */
  readonly locks: Locks;
  /** Keys, leases and elections of the coordination store. */
  readonly coordination: Coordination;
  /** MapReduce jobs and pipelines. */
  readonly jobs: Jobs;
  /**
   * Runs `work` as a strictly serializable transaction. After a conflict with another transaction, runs `work` again. `work` must
   * therefore have no side effects outside the transaction.
   *
   * `work` also runs again after it has waited for a turn at a hot key, after a shared commit that went on without it, after it has read an
   * expired key, and after it has declared a collection or an index that it uses. Every run sees all writes that had finished before the
   * call. A function that still runs at the time limit, or at an abort, never commits. To provoke a conflict in a test, write through a
   * second connection.
   * @returns the result of `work`
   * @throws the error of `work`; {SynodError} `conflict` after too many attempts, or if conflicts use up the time limit; `unavailable` if a
   * slow function does; `failed-precondition` if `work` returns while its reads still run, or writes outside the transaction. Nothing was
   * written in these cases. After `outcome-unknown`, all writes may have taken effect, or none.
   * @example
   * ```ts
   * await synod.transaction(async (tx) => {
   *   const balance = Number((await tx.get('alice')) ?? 100);
   *   tx.put('alice', String(balance - 10));
   *   tx.put('bob', '10');
   * });
   * ```
   */
  transaction<T>(work: (tx: Transaction) => Promise<T>, options?: TransactionOptions): Promise<T>;
  /**
   * Runs `work` once, as a read-only transaction. A snapshot takes no locks and never conflicts. While `work` runs, the store keeps its
   * versions beyond the retention time: for up to a day, or 600 times the retention time if that is less.
   * @throws {SynodError} `invalid-argument` if `options.at` lies in the future
   * @example
   * ```ts
   * await synod.kv.put('seat/7', 'ada');
   * const at = await synod.snapshot(async (now) => now.timestamp);
   * await synod.kv.put('seat/7', 'bob');
   * console.log(await synod.snapshot((past) => past.get('seat/7'), { at })); // ada
   * ```
   */
  snapshot<T>(work: (snapshot: Snapshot) => Promise<T>, options?: SnapshotOptions): Promise<T>;
  /**
   * Checks conditions and runs one of two lists of operations, all in one transaction. It takes as many round trips as a function with the
   * same steps.
   * @example
   * ```ts
   * const { succeeded, entries } = await synod.execute({
   *   conditions: [{ key: 'seat/7', exists: false }],
   *   then: [{ put: 'seat/7', value: 'ada' }, { put: 'ticket/ada', value: '7' }],
   *   else: [{ get: 'seat/7' }],
   * });
   * console.log(succeeded ? 'booked' : `taken by ${entries[0]?.value}`);
   * ```
   */
  execute(transaction: OneShot, options?: TransactionOptions): Promise<OneShotResult>;
  /**
   * Returns the running nodes and the health of the shards.
   * @example
   * ```ts
   * const { shards, shardsWithLeader } = await synod.status();
   * console.log(`${shardsWithLeader} of ${shards} shards serve requests`);
   * ```
   */
  status(options?: CallOptions): Promise<ClusterStatus>;
  /**
   * Returns the counters of this connection, without asking the cluster.
   * @example
   * ```ts
   * console.log(synod.metrics().cache.hitRate);
   * ```
   */
  metrics(): ClientMetrics;
  /**
   * Drains the workers of queues, closes the connection, and releases its locks, leases and leaderships. Calls and iterations in progress
   * end, and later calls fail with `failed-precondition`. Nothing of the connection keeps the process running afterwards.
   * @example
   * ```ts
   * const synod = await connect();
   * await synod.close();
   * ```
   */
  close(): Promise<void>;
}
