// Types of `synod/testing`.

/** Cluster for tests. All its services run in one process, without replication. */
export interface TestCluster {
  /** Addresses of the cluster, for `connect({ endpoints })` and for `SYNOD_ENDPOINTS`. */
  readonly endpoints: readonly string[];
  /** Certificate folder, for `connect({ endpoints, certsDir })`. Only a secure cluster has the folder. */
  readonly certsDir?: string;
  /**
   * Stops the cluster and deletes its data.
   * @throws {Error} if the cluster had already ended by itself; the message contains the reason
   * @example
   * ```ts
   * const cluster = await startCluster();
   * await cluster.stop();
   * ```
   */
  stop(): Promise<void>;
  /** Stops the cluster when its `await using` declaration goes out of scope. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Options of {@link startCluster} and {@link shareCluster}. */
export interface TestClusterOptions {
  /** Path of the `synod` executable. Defaults to `main.js` next to this module. */
  readonly program?: string;
  /** Whether the cluster requires TLS and users, as with `synod up --secure`. Defaults to false. */
  readonly secure?: boolean;
  /**
   * Shards of `kv` and queues, as with `synod up --shards`: a power of two, or `auto`. Defaults to `auto`, which begins with one shard. With
   * 16, transactions cross shards as they do in a large cluster.
   */
  readonly shards?: number | 'auto';
}
