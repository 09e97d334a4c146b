/** Time limits and capacity limits for the leader of a shard. */
export interface ShardHostOptions {
  /** Maximum time for which a write waits for locked keys. After this time, a transaction fails with a conflict. */
  readonly lockWaitUs: number;
  /** Timeout for a read blocked by pending writes. Must be shorter than the client's per-node timeout. */
  readonly readWaitUs: number;
  /** Maximum time for which the outcome of a transaction waits to share a log entry with another command. */
  readonly resolveDelayUs: number;
  /** Age at which a lock is suspected to be abandoned. A request blocked by such a lock looks up the outcome of the owning transaction. */
  readonly askAfterUs: number;
  /**
   * Minimum age of the locks that the periodic sweep examines. For each such lock, the sweep looks up the outcome of the owning
   * transaction.
   */
  readonly sweepAfterUs: number;
  /** Retention period for idle sessions. Must be much longer than a client's total retry time. */
  readonly sessionRetentionMs: number;
  /** Number of rows that garbage collection or a split reads at a time. */
  readonly collectRows: number;
  /** Time over which the load of a shard is averaged. */
  readonly loadPeriodUs: number;
  /** Maximum number of writes in progress. Further writes fail with `overloaded`. */
  readonly writesInflightMax: number;
  /** Maximum number of requests that wait for keys. Further requests fail with `overloaded`. */
  readonly waitersMax: number;
  /** Maximum number of transactions that one periodic sweep tries to finish. */
  readonly sweepMax: number;
}

export const DEFAULT_SHARD_OPTIONS: ShardHostOptions = {
  lockWaitUs: 1_000_000,
  readWaitUs: 1_500_000,
  resolveDelayUs: 100_000,
  askAfterUs: 20_000,
  sweepAfterUs: 1_000_000,
  sessionRetentionMs: 600_000,
  collectRows: 4_096,
  loadPeriodUs: 10_000_000,
  writesInflightMax: 1_024,
  waitersMax: 2_048,
  sweepMax: 128,
};
