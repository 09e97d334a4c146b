/// <reference lib="esnext.disposable" />
/**
 * Kinds of failure. The kind tells a caller whether the request took effect, and how to react. The RPC library maps each kind to a gRPC
 * status.
 *
 * | kind | did the request take effect? | what the caller should do |
 * | --- | --- | --- |
 * | `invalid-argument`, `not-found`, `already-exists`, `failed-precondition` | no | correct the request |
 * | `unauthenticated` | no | sign in again, or present valid credentials |
 * | `permission-denied` | no | use another identity or another listener |
 * | `conflict` | no | run the whole transaction again |
 * | `expired` | no | read a newer snapshot; the store has forgotten the requested snapshot or outcome |
 * | `not-leader`, `wrong-shard` | no | look for the responsible node again, or send the request to `hint` |
 * | `unavailable` | no; only an idempotent request may have taken effect | wait briefly and send the request again |
 * | `overloaded` | no | wait longer before the next attempt |
 * | `no-space` | no | delete data, or wait until the operator has made room |
 * | `outcome-unknown` | maybe | ask for the outcome by request id or transaction id |
 * | `corrupt` | maybe | leave the decision to the operator |
 * | `unimplemented` | no | use another method |
 */
export type ErrorKind = 'invalid-argument' | 'not-found' | 'already-exists' | 'failed-precondition' | 'unauthenticated' | 'permission-denied' | 'conflict' | 'expired' | 'not-leader' | 'wrong-shard' | 'unavailable' | 'overloaded' | 'no-space' | 'outcome-unknown' | 'corrupt' | 'unimplemented';
/** Error that callers are expected to handle. Its message describes the failure, its location and the remedy. */
export declare class SynodError extends Error {
    readonly kind: ErrorKind;
    /** Details of the error. For `not-leader` and `wrong-shard`, `hint` is the address or node to try instead. */
    readonly details: {
        readonly hint?: string;
        readonly cause?: unknown;
    };
    constructor(kind: ErrorKind, message: string, 
    /** Details of the error. For `not-leader` and `wrong-shard`, `hint` is the address or node to try instead. */
    details?: {
        readonly hint?: string;
        readonly cause?: unknown;
    });
}
/** Error that stops a node after its removal from the cluster. Counts as a normal exit, because the operator asked for the removal. */
export declare class NodeRemoved extends SynodError {
    /** @param where name of the group or cluster from which the node was removed */
    constructor(nodeId: string, where: string);
}

/** Key in the coordination store, with its value and metadata. */
export interface CoordinationKey {
    readonly key: string;
    readonly value: string;
    readonly bytes: Uint8Array;
    /** Revision of the store at which the key was created. */
    readonly createRevision: bigint;
    /** Revision of the store at which the key was last changed. */
    readonly modRevision: bigint;
    /** Id of the lease to which the key belongs; undefined if there is none. */
    readonly lease: bigint | undefined;
}
/** Change of a key, as reported by `Coordination.watch`. */
export interface CoordinationChange {
    readonly type: 'put' | 'delete';
    /** The key and its new value. After a deletion, the value is empty. */
    readonly entry: CoordinationKey;
    readonly revision: bigint;
}
/** Lease that this process keeps alive. When the lease ends, the keys attached to it are deleted. */
export interface Lease extends AsyncDisposable {
    readonly id: bigint;
    /**
     * Abort signal that fires when the lease ends. It also fires if the cluster has been unreachable for so long that the lease may have
     * expired.
     */
    readonly signal: AbortSignal;
    /** Ends the lease and deletes its keys. */
    revoke(): Promise<void>;
}
/** Options for a lease. Also used for locks and elections, which are backed by a lease. */
export interface LeaseOptions extends CallOptions {
    /** Time to live of the lease, in milliseconds; 10,000 by default, at least 2,000. If this process dies, the lease expires after this time. */
    readonly ttlMs?: number;
}
/** Handle that a candidate receives when it wins an election. */
export interface Leadership extends AsyncDisposable {
    /** Fencing token, which increases with each new leader; see `Lock.fencingToken`. */
    readonly fencingToken: bigint;
    /** Signal that is aborted when the leadership is lost. */
    readonly signal: AbortSignal;
    /** Gives up the leadership. The next candidate becomes the leader. */
    resign(): Promise<void>;
}
/** Options of `Coordination.put`. */
export interface PutOptions extends CallOptions {
    readonly lease?: Lease;
    /** Expected `modRevision` of the key; 0n means that the key must not exist. If absent, the write is unconditional. */
    readonly ifRevision?: bigint;
}
/** Options of `Coordination.watch`. */
export interface WatchOptions {
    readonly signal?: AbortSignal;
    /** First revision to report. By default, the watch starts with the next change. */
    readonly fromRevision?: bigint;
}
/**
 * Coordination store of the cluster, for small and important data such as configuration. It is the store that `etcdctl` and other clients of
 * the etcd v3 API reach. `synod.kv` is a different store, for large amounts of data.
 * @example
 * ```ts
 * await synod.coordination.put('config/theme', 'dark');
 * const theme = await synod.coordination.get('config/theme');
 * console.log(theme?.value, theme?.modRevision);
 * ```
 */
export interface Coordination {
    /** Returns a key's value and metadata; undefined if the key does not exist. */
    get(key: Bytes, options?: CallOptions): Promise<CoordinationKey | undefined>;
    /** Returns all keys with a prefix, in byte order. */
    list(prefix: Bytes, options?: CallOptions): Promise<readonly CoordinationKey[]>;
    /**
     * Writes a value.
     * @returns the new revision of the key; undefined if the condition `ifRevision` was not met, and nothing was written
     */
    put(key: Bytes, value: Bytes, options?: PutOptions): Promise<bigint | undefined>;
    /** Deletes a key. Returns false if the key did not exist. */
    delete(key: Bytes, options?: CallOptions): Promise<boolean>;
    /**
     * Begins to watch all keys with a prefix. Later changes arrive in order and without gaps, also after a lost connection.
     * The iteration throws `permission-denied` or `unauthenticated` if the user loses access to the keys.
     * @example
     * ```ts
     * const changes = await synod.coordination.watch("config/");
     * await synod.coordination.put("config/theme", "light");
     * for await (const { type, entry } of changes) {
     *   console.log(type, entry.key, entry.value);
     *   break;
     * }
     * ```
     */
    watch(prefix: Bytes, options?: WatchOptions): Promise<AsyncIterable<CoordinationChange>>;
    /** Creates a lease and renews it until it is revoked. */
    lease(options?: LeaseOptions): Promise<Lease>;
    /** Campaigns in an election and waits to become the leader. Waits indefinitely unless `timeoutMs` is set. */
    elect(election: string, value?: Bytes, options?: LeaseOptions): Promise<Leadership>;
}

/** Input and output of a job. An option that is set overrides the program's default. */
export interface JobOptions extends CallOptions {
    /** Input: a folder, a glob pattern for files, or `store:PREFIX` for keys of the store. */
    readonly input?: string;
    /** Output: `store:PREFIX`, or a folder. The folder must not exist yet, and is created when the job succeeds. */
    readonly output?: string;
    /** Number of reduce tasks and output files. By default, the number depends on the size of the data. */
    readonly reducers?: number;
    /** Size of the input of one map task. By default, the size depends on the input and the cluster. */
    readonly splitBytes?: number;
    /** Regular expression that the built-in `grep` program searches for. */
    readonly pattern?: string;
    /** Rule by which `wordcount` and `index` split text into words; `unicode` by default. */
    readonly words?: 'unicode' | 'whitespace';
}
/** Phase of a job. `succeeded`, `failed` and `cancelled` are final. */
export type JobState = 'planning' | 'mapping' | 'reducing' | 'committing' | 'succeeded' | 'failed' | 'cancelled';
/** State of a job at one moment. */
export interface JobProgress {
    readonly state: JobState;
    /** Progress of the job, in percent. */
    readonly percent: number;
    /** Reason why the job failed or was cancelled; otherwise empty. */
    readonly reason: string;
    /** Counters of the program, summed over all tasks. */
    readonly counters: Readonly<Record<string, number>>;
    /** Estimate of the time left, if an estimate is possible. */
    readonly remainingMs: number | undefined;
    /** Number of records and keys that the job has skipped. */
    readonly skipped: number;
    /** Record or key that made the job fail, if known. */
    readonly badRecord: BadRecord | undefined;
    /** Cause of the latest machine fault, such as a full disk; empty if there was none. Machine faults delay a job, but do not fail it. */
    readonly lastFault: string;
}
/** Record or key on which the code of a job failed. */
export interface BadRecord {
    /** One-line description of the failure, with all details. */
    readonly message: string;
    /** File or store key that contains the bad input record. Empty if the failure occurred in `reduce` or `combine`. */
    readonly document: string;
    /** Byte offset of the record in its file or store value. */
    readonly offset: number;
    /** First few characters of the record or key that caused the failure. */
    readonly preview: string;
    /** Position in the job's source code, as `file:line:column`. Empty if unknown. */
    readonly source: string;
}
/** Console output of one attempt of a task. */
export interface JobLog {
    readonly attempt: string;
    /** Worker that ran the attempt. */
    readonly nodeId: string;
    readonly text: string;
    /** Number of bytes that the worker dropped because of the log limit. */
    readonly droppedBytes: number;
}
/** Handle to a MapReduce job that was submitted to the cluster. */
export interface Job {
    readonly id: string;
    /**
     * Yields progress updates until the job ends. Breaking out of the iteration does not cancel the job.
     * @throws {SynodError} if the job fails or is cancelled
     */
    progress(options?: Pick<CallOptions, 'signal'>): AsyncIterable<JobProgress>;
    /**
     * Waits until the job ends. A timeout or an abort signal stops only the wait, not the job.
     * @throws {SynodError} if the job fails or is cancelled; `outcome-unknown` if the job may still be running
     */
    done(options?: CallOptions): Promise<JobProgress>;
    /**
     * Cancels the job. The output folder is not created, but results that were already written to the store remain. Returns false if it is
     * too late to cancel.
     */
    cancel(options?: CallOptions): Promise<boolean>;
    /** Restarts a failed or cancelled job. The new job runs the same code over the whole input, and reads the input's current contents. */
    retry(options?: CallOptions): Promise<Job>;
    /** Yields the console output that the job has written so far. The logs of a lost worker are missing. */
    logs(options?: Pick<CallOptions, 'signal'>): AsyncIterable<JobLog>;
    /** Returns the records and keys that the job has skipped under `onError: 'skip'`. */
    skipped(options?: CallOptions): Promise<readonly BadRecord[]>;
}
/** Entry in a list of jobs: a job, with its state at the time of listing. */
export interface ListedJob extends Job {
    /** Name of the program. */
    readonly program: string;
    readonly output: string;
    readonly latest: JobProgress;
}
/**
 * MapReduce jobs over files or over the store.
 * @example
 * ```ts
 * await synod.kv.put('notes/1', 'to be or not to be');
 * const job = await synod.jobs.run('wordcount', { input: 'store:notes/', output: './counts' });
 * for await (const { percent } of job.progress()) console.log(`${percent} %`);
 *
 * for (const { id, program, latest } of await synod.jobs.list()) console.log(id, program, latest.state);
 * ```
 */
export interface Jobs {
    /**
     * Starts a job.
     * @param program `wordcount`, `index`, `grep`, `sort`, or the path of a TypeScript file whose default export is a job
     */
    run(program: string, options?: JobOptions): Promise<Job>;
    /**
     * Returns a running or recently finished job.
     * @throws {SynodError} `not-found` if there is no such job
     */
    get(id: string, options?: CallOptions): Promise<ListedJob>;
    /** Lists the running and recently finished jobs of all clients, oldest first. */
    list(options?: CallOptions): Promise<readonly ListedJob[]>;
}

/** Key with its value. */
export interface KeyValue {
    /** Key as text. Bytes that are not UTF-8 appear as `\uFFFD`; use `keyBytes` for such keys. */
    readonly key: string;
    readonly keyBytes: Uint8Array;
    /** Value as text. Bytes that are not UTF-8 appear as `\uFFFD`; use `bytes` for such values. */
    readonly value: string;
    readonly bytes: Uint8Array;
}
/** Range of keys, in byte order. */
export interface KeyRange {
    /** Key prefix to match. Cannot be combined with `start` or `end`. */
    readonly prefix?: Bytes;
    /** First key of the range. */
    readonly start?: Bytes;
    /** Exclusive end of the key range. */
    readonly end?: Bytes;
}
/** Options for reading one key. */
export interface GetOptions extends CallOptions {
    /**
     * Maximum staleness of the value, in milliseconds. A stale read can be served by the client's cache or by any replica, but it may miss
     * recent writes, even your own. The default, 0, reads the newest value.
     */
    readonly maxAgeMs?: number;
}
/** Options for writing one key. */
export interface WriteOptions extends CallOptions {
    /**
     * Time to live, in milliseconds. The store deletes the key after this time, usually within a second.
     *
     * `increment` and `append` keep a key's existing expiry time. All other writes replace the expiry time, or remove it if `ttlMs` is
     * omitted.
     */
    readonly ttlMs?: number;
}
/**
 * Keys and values of the sharded store. By default, each call is linearizable: it sees every write that had finished before the call.
 *
 * Concurrent calls are batched automatically, so `Promise.all` is the fast way to write many keys. Each call has its own outcome. The client
 * retries after a network failure or a change of leader, and a write never takes effect twice.
 *
 * A key has 1 to 1,024 bytes, and a value at most 1 MiB.
 * @example
 * ```ts
 * await synod.kv.put('notes/1', 'buy milk');
 * await synod.kv.putJson('notes/2', { text: 'call Ada', urgent: true });
 * for await (const { key, value } of synod.kv.entries({ prefix: 'notes/' })) console.log(key, value);
 * ```
 */
export interface KeyValues {
    /**
     * Returns a value as text; undefined if the key does not exist.
     * @throws {SynodError} `failed-precondition` if the value is not UTF-8 text
     */
    get(key: Bytes, options?: GetOptions): Promise<string | undefined>;
    /** Returns a value as bytes; undefined if the key does not exist. */
    getBytes(key: Bytes, options?: GetOptions): Promise<Uint8Array | undefined>;
    /**
     * Returns a value that was stored with `putJson`; undefined if the key does not exist.
     * @throws {SynodError} `failed-precondition` if the value is not JSON
     */
    getJson<T = unknown>(key: Bytes, options?: GetOptions): Promise<T | undefined>;
    /** Stores a value. If the call fails with `outcome-unknown`, it is safe to call it again. */
    put(key: Bytes, value: Bytes, options?: WriteOptions): Promise<void>;
    /** Stores a value as JSON. */
    putJson(key: Bytes, value: unknown, options?: WriteOptions): Promise<void>;
    /** Deletes a key. Does nothing if the key does not exist. */
    delete(key: Bytes, options?: CallOptions): Promise<void>;
    /**
     * Stores a value only if the key does not exist.
     * @returns whether the value was stored
     */
    insert(key: Bytes, value: Bytes, options?: WriteOptions): Promise<boolean>;
    /**
     * Replaces a key's value only if it equals `expected`.
     * @param expected required current value, or undefined if the key must not exist
     * @param value new value, or undefined to delete the key
     * @returns whether the value was replaced
     */
    compareAndSet(key: Bytes, expected: Bytes | undefined, value: Bytes | undefined, options?: WriteOptions): Promise<boolean>;
    /**
     * Adds to a counter and returns the sum. The counter is stored as decimal text. A missing key counts as 0.
     * @param by integer to add, 1 by default; may be negative
     * @throws {SynodError} `failed-precondition` if the stored value or the sum is not a safe integer
     */
    increment(key: Bytes, by?: number, options?: WriteOptions): Promise<number>;
    /**
     * Adds bytes to the end of a value and returns the new length in bytes. A missing key counts as empty.
     * @throws {SynodError} `failed-precondition` if the value would exceed 1 MiB
     */
    append(key: Bytes, value: Bytes, options?: WriteOptions): Promise<number>;
    /** Yields the key-value pairs in a range, in byte order. Reads from a snapshot taken at the start of the iteration. */
    entries(range?: KeyRange, options?: CallOptions): AsyncIterable<KeyValue>;
}

/** Options for acquiring a lock. Each lock is backed by a lease: if this process dies, the cluster releases the lock after `ttlMs`. */
export type LockOptions = LeaseOptions;
/** Lock that this process holds. */
export interface Lock extends AsyncDisposable {
    /**
     * Fencing token: a number that increases with each new lock holder. Send it with every write to an external system. That system should
     * reject any token lower than the highest token it has seen. This blocks writes from a process that has lost the lock without noticing.
     */
    readonly fencingToken: bigint;
    /** Signal that is aborted when the lock is lost, for example because the cluster was not reachable for `ttlMs`. */
    readonly signal: AbortSignal;
    /** Releases the lock. The next client in the queue gets it. */
    release(): Promise<void>;
}
/**
 * Locks that at most one client holds at a time. Other clients wait in a queue.
 * @example
 * ```ts
 * await synod.locks.with('checkout', { ttlMs: 10_000 }, async ({ signal, fencingToken }) => {
 *   if (!signal.aborted) await synod.kv.put('checkout/last', String(fencingToken));
 * });
 * ```
 */
export interface Locks {
    /**
     * Waits for a lock, runs `work` and releases the lock.
     * @returns the result of `work`
     */
    with<T>(name: string, work: (lock: Lock) => Promise<T>): Promise<T>;
    with<T>(name: string, options: LockOptions, work: (lock: Lock) => Promise<T>): Promise<T>;
    /** Waits for a lock and acquires it. The caller must release the lock. Waits indefinitely unless `timeoutMs` is set. */
    acquire(name: string, options?: LockOptions): Promise<Lock>;
}

/** Key or value as text or as bytes. Text is stored as UTF-8. */
export type Bytes = string | Uint8Array;
/** Options of every call to the cluster. */
export interface CallOptions {
    /**
     * Signal that ends the call early. The call then rejects with the reason of the signal. A write may still take effect.
     */
    readonly signal?: AbortSignal;
    /** Timeout in milliseconds. On timeout, the call fails with a `SynodError` of kind `unavailable` or `outcome-unknown`. */
    readonly timeoutMs?: number;
}

/** Options of `connect`. */
export interface ConnectOptions extends CallOptions {
    /**
     * Addresses of consensus members, such as `127.0.0.1:2379`. The default comes from the environment variable SYNOD_ENDPOINTS. Without that
     * variable, the client uses the local cluster of `synod up`.
     */
    readonly endpoints?: readonly string[];
    /**
     * Certificate folder of a secure cluster. The default is SYNOD_CERTS_DIR, or `.synod/certs` for the local cluster. With a password or a
     * token, the folder needs only `ca.pem`.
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
    /** Older way to pass `user` and `password`. */
    readonly credentials?: {
        readonly user: string;
        readonly password: string;
    };
    /** Certificate files for a cluster in which only the consensus service uses TLS. `cert` and `key` identify this client. */
    readonly tls?: {
        readonly ca: string;
        readonly cert?: string;
        readonly key?: string;
    };
    /** Memory for the cache that serves gets with `maxAgeMs`, in bytes; 16 MiB by default. 0 turns the cache off. */
    readonly cacheBytes?: number;
    /**
     * Set to false to disable tracing. By default, the client records a span for each call if the application has registered an OpenTelemetry
     * tracer provider, or if OTEL_EXPORTER_OTLP_ENDPOINT is set.
     */
    readonly tracing?: false;
}
/** Counters of one connection, since `connect`. */
export interface ClientMetrics {
    /** Statistics of the client's cache. They cover only reads that set `maxAgeMs`. */
    readonly cache: {
        readonly hits: number;
        readonly misses: number;
        /** Fraction of gets that the cache has answered, from 0 to 1. */
        readonly hitRate: number;
        /** Estimated memory in use. */
        readonly bytes: number;
    };
}
/** Running process of the cluster. */
export interface NodeStatus {
    readonly service: string;
    readonly id: string;
    readonly address: string;
}
/** Running processes of the cluster, and the state of its store. */
export interface ClusterStatus {
    readonly nodes: readonly NodeStatus[];
    /** Number of shards of the store. */
    readonly shards: number;
    /** Number of shards that have a leader and can therefore serve requests. */
    readonly shardsWithLeader: number;
    /** Number of under-replicated shards, which have fewer running replicas than configured. These shards tolerate fewer failures. */
    readonly shardsUnderReplicated: number;
}
/** Connection to a cluster. While it is open, the Node process keeps running. */
export interface Synod extends AsyncDisposable {
    readonly kv: KeyValues;
    readonly locks: Locks;
    readonly coordination: Coordination;
    readonly jobs: Jobs;
    /**
     * Runs `work` as a strictly serializable transaction. After a conflict with another transaction, runs `work` again. `work` must
     * therefore have no side effects outside the transaction.
     * @returns the result of `work`
     * @throws the error of `work`, and {SynodError} `conflict` after too many attempts; nothing was written in both cases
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
     * Runs `work` once, as a read-only transaction. A snapshot takes no locks and never conflicts.
     * @throws {SynodError} `invalid-argument` if `options.at` lies in the future
     */
    snapshot<T>(work: (snapshot: Snapshot) => Promise<T>, options?: SnapshotOptions): Promise<T>;
    /**
     * Checks conditions and runs one of two lists of operations, all in one transaction.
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
    status(options?: CallOptions): Promise<ClusterStatus>;
    /** Returns the counters of this connection, without asking the cluster. */
    metrics(): ClientMetrics;
    /** Closes the connection. Calls in progress fail. */
    close(): Promise<void>;
}

/** Read-only view of the store at one moment. After the transaction has ended, all calls fail with `failed-precondition`. */
export interface Snapshot {
    /** Timestamp at which the keys are read. Pass it to `Synod.snapshot` to read the same state again. */
    readonly timestamp: bigint;
    /** Returns a value as text; undefined if the key does not exist. Concurrent reads are batched. */
    get(key: Bytes): Promise<string | undefined>;
    getBytes(key: Bytes): Promise<Uint8Array | undefined>;
    getJson<T = unknown>(key: Bytes): Promise<T | undefined>;
    /**
     * Yields the keys of a range in byte order, with their values. If the transaction writes anything, the range must lie within one hash
     * tag, such as the prefix `{cart}/`. A concurrent insert into the range then counts as a conflict.
     */
    entries(range?: KeyRange): AsyncIterable<KeyValue>;
}
/** Running transaction. Reads see one snapshot and the transaction's own writes. The writes take effect together, or not at all. */
export interface Transaction extends Snapshot {
    /** Buffers a write, which takes effect when the transaction commits. */
    put(key: Bytes, value: Bytes): void;
    putJson(key: Bytes, value: unknown): void;
    /** Deletes a key when the transaction commits. */
    delete(key: Bytes): void;
}
/** Options of `Synod.transaction`. */
export interface TransactionOptions extends CallOptions {
    /** Maximum number of transaction attempts; 100 by default. */
    readonly attemptsMax?: number;
}
/** Options of `Synod.snapshot`. */
export interface SnapshotOptions extends CallOptions {
    /**
     * Timestamp at which to read; by default the present. Pass the `timestamp` of an earlier snapshot or transaction. Reads may fail with
     * `expired` if the timestamp is older than the store's retention time.
     */
    readonly at?: bigint;
}
/** Condition on one key in a one-shot transaction (see `Synod.execute`). */
export type Condition = {
    readonly key: Bytes;
    readonly equals: Bytes;
} | {
    readonly key: Bytes;
    readonly exists: boolean;
};
/** Read or write of one key in a one-shot transaction. */
export type Operation = {
    readonly get: Bytes;
} | {
    readonly put: Bytes;
    readonly value: Bytes;
} | {
    readonly delete: Bytes;
};
/** Transaction described as a plain object, for `Synod.execute`. */
export interface OneShot {
    readonly conditions?: readonly Condition[];
    /** Operations to run if all conditions hold. */
    readonly then?: readonly Operation[];
    /** Operations to run if a condition does not hold. */
    readonly else?: readonly Operation[];
}
/** Result of `Synod.execute`. */
export interface OneShotResult {
    /** Whether all conditions were true. */
    readonly succeeded: boolean;
    /** One entry for each `get` that ran, in order; undefined for a key that does not exist. */
    readonly entries: readonly (KeyValue | undefined)[];
}

/**
 * Connects to a cluster.
 * @throws {SynodError} `unavailable` if no cluster answers within `timeoutMs`, by default 8,000
 */
export declare function connect(options?: ConnectOptions): Promise<Synod>;
