/** Time limits and capacity limits for the leader of a shard. */
export interface ShardHostOptions {
  /** Maximum time for which a write waits for locked keys. After this time, a transaction fails with a conflict. */
  readonly lockWaitUs: number;
  /** Maximum time for which a read waits for unfinished writes. Must be shorter than a client's timeout for one node. */
  readonly readWaitUs: number;
  /** Maximum time for which the outcome of a transaction waits to share a log entry with another command. */
  readonly resolveDelayUs: number;
  /** Age that a lock must have before a blocked request asks for the transaction's outcome. */
  readonly askAfterUs: number;
  /** Age of a lock after which the periodic sweep asks for the outcome of the lock's transaction, even if no request is blocked. */
  readonly sweepAfterUs: number;
  /** Age of a lock after which the coordinator is presumed dead. Must be longer than a normal commit takes. */
  readonly expireAfterUs: number;
  /** Time after which the shard may forget an idle session. Must be much longer than a client keeps repeating a request. */
  readonly sessionRetentionMs: number;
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
  expireAfterUs: 5_000_000,
  sessionRetentionMs: 600_000,
  writesInflightMax: 1_024,
  waitersMax: 2_048,
  sweepMax: 128,
};
