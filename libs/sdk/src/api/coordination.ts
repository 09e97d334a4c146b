import type { Bytes, CallOptions } from './options';

/** Key in the coordination store, with its value and metadata. */
export interface CoordinationKey {
  /** Key as text. */
  readonly key: string;
  /** Value as text. */
  readonly value: string;
  /** Value as bytes. */
  readonly bytes: Uint8Array;
  /** Revision of the store at which the key was created. */
  readonly createRevision: bigint;
  /** Revision of the store at which the key was last changed. */
  readonly modRevision: bigint;
  /** Id of the lease to which the key belongs; undefined if there is none. */
  readonly lease: bigint | undefined;
}

/** Change of a key, as reported by {@link Coordination.watch}. */
export interface CoordinationChange {
  /** Kind of the change. */
  readonly type: 'put' | 'delete';
  /** The key and its new value. After a deletion, the value is empty. */
  readonly entry: CoordinationKey;
  /** Revision of the store at the change. */
  readonly revision: bigint;
}

/** Lease that this process keeps alive. When the lease ends, the keys attached to it are deleted. */
export interface Lease extends AsyncDisposable {
  /** Id of the lease, as `etcdctl` and {@link CoordinationKey.lease} know it. */
  readonly id: bigint;
  /**
   * Abort signal that fires when the lease ends. It also fires if the cluster has been unreachable for so long that the lease may have
   * expired.
   */
  readonly signal: AbortSignal;
  /**
   * Ends the lease and deletes its keys.
   * @example
   * ```ts
   * const lease = await synod.coordination.lease();
   * await synod.coordination.put('servers/a', 'up', { lease });
   * await lease.revoke();
   * console.log(await synod.coordination.get('servers/a')); // undefined
   * ```
   */
  revoke(): Promise<void>;
}

/** Options for a lease. Also used for locks and elections, which are backed by a lease. */
export interface LeaseOptions extends CallOptions {
  /** Time to live of the lease, in milliseconds; 10,000 by default, at least 2,000. If this process dies, the lease expires after this time. */
  readonly ttlMs?: number;
}

/** Handle that a candidate receives when it wins an election. */
export interface Leadership extends AsyncDisposable {
  /** Fencing token, which increases with each new leader; see {@link Lock.fencingToken}. */
  readonly fencingToken: bigint;
  /** Signal that is aborted when the leadership is lost. */
  readonly signal: AbortSignal;
  /**
   * Gives up the leadership. The next candidate becomes the leader.
   * @example
   * ```ts
   * const leadership = await synod.coordination.elect('mailer');
   * await leadership.resign();
   * ```
   */
  resign(): Promise<void>;
}

/** Options of {@link Coordination.put}. */
export interface PutOptions extends CallOptions {
  /** Lease with which the key ends. */
  readonly lease?: Lease;
  /** Expected `modRevision` of the key; 0n means that the key must not exist. If absent, the write is unconditional. */
  readonly ifRevision?: bigint;
}

/** Options of {@link Coordination.watch}. */
export interface WatchOptions {
  /** Signal that ends the watch and its loops. */
  readonly signal?: AbortSignal;
  /** Time limit for beginning the watch, in milliseconds. */
  readonly timeoutMs?: number;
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
  /**
   * Returns a key's value and metadata; undefined if the key does not exist.
   * @example
   * ```ts
   * await synod.coordination.put('config/theme', 'dark');
   * console.log((await synod.coordination.get('config/theme'))?.value); // dark
   * ```
   */
  get(key: Bytes, options?: CallOptions): Promise<CoordinationKey | undefined>;
  /**
   * Returns all keys with a prefix, in byte order and as of one revision.
   * @example
   * ```ts
   * for (const { key, value } of await synod.coordination.list('config/')) console.log(key, value);
   * ```
   */
  list(prefix: Bytes, options?: CallOptions): Promise<readonly CoordinationKey[]>;
  /**
   * Writes a value.
   * @returns the new revision of the key; undefined if the condition `ifRevision` was not met, and nothing was written
   * @example
   * ```ts
   * await synod.coordination.put('config/theme', 'dark');
   * console.log(await synod.coordination.put('config/theme', 'light', { ifRevision: 0n })); // undefined
   * ```
   */
  put(key: Bytes, value: Bytes, options?: PutOptions): Promise<bigint | undefined>;
  /**
   * Deletes a key. Returns false if the key did not exist.
   * @example
   * ```ts
   * console.log(await synod.coordination.delete('config/theme')); // false
   * ```
   */
  delete(key: Bytes, options?: CallOptions): Promise<boolean>;
  /**
   * Begins to watch all keys with a prefix. Later changes arrive in order and without gaps, also after a lost connection. A loop that is
   * entered again goes on where the last one was left.
   *
   * The loop throws `failed-precondition` if changes were compacted, or the cluster was replaced or restored: read the keys again, and then
   * watch again. It throws `permission-denied` or `unauthenticated` if the user loses access to the keys. It ends without an error when the
   * signal aborts or the client is closed.
   * @example
   * ```ts
   * const changes = await synod.coordination.watch('config/');
   * await synod.coordination.put('config/theme', 'light');
   * for await (const { type, entry } of changes) {
   *   console.log(type, entry.key, entry.value);
   *   break;
   * }
   * ```
   */
  watch(prefix: Bytes, options?: WatchOptions): Promise<AsyncIterable<CoordinationChange>>;
  /**
   * Creates a lease and renews it until it is revoked.
   * @example
   * ```ts
   * await using lease = await synod.coordination.lease({ ttlMs: 5_000 });
   * await synod.coordination.put('servers/a', '10.0.0.7', { lease });
   * ```
   */
  lease(options?: LeaseOptions): Promise<Lease>;
  /**
   * Campaigns in an election and waits to become the leader. Waits indefinitely unless `timeoutMs` is set.
   * @throws {LockBusyError} if somebody else leads when the time is over; its message quotes the leader's value
   * @example
   * ```ts
   * await using leadership = await synod.coordination.elect('mailer', 'server-a');
   * console.log(leadership.signal.aborted); // false
   * ```
   */
  elect(election: string, value?: Bytes, options?: LeaseOptions): Promise<Leadership>;
}
