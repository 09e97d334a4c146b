/** Time limits and capacity limits of a transaction coordinator. */
export interface CoordinatorOptions {
  /** Maximum number of requests in progress. Further requests fail with `overloaded`. */
  readonly inflightMax: number;
  /** Maximum number of commits in progress. Further commits fail with `overloaded`. */
  readonly commitsMax: number;
  /** Usual time limit for the votes of the shards. Long enough for a lock wait (1 s) and the election of a new leader. */
  readonly prepareUs: number;
  /** Maximum time from the start of a commit to its answer. If the outcome is not known by then, the answer is `unknown`. */
  readonly replyUs: number;
  /** Timeout for sending a transaction's decision to a shard. It allows time for a leader election. */
  readonly phaseTwoUs: number;
  /** Length of the pause between two retries. */
  readonly tickUs: number;
  /** Maximum number of times that a decision is sent again. */
  readonly retriesMax: number;
  /**
   * Maximum number of open server-side transaction sessions. Simple clients such as grpcurl use these sessions. Further sessions fail with
   * `overloaded`.
   */
  readonly sessionsMax: number;
  /** Idle timeout of a transaction session. The coordinator drops the transaction if the client makes no call for this long. */
  readonly sessionIdleUs: number;
}

export const COORDINATOR_DEFAULTS: CoordinatorOptions = {
  inflightMax: 4_096,
  commitsMax: 8_192,
  prepareUs: 3_500_000,
  replyUs: 5_000_000,
  phaseTwoUs: 2_000_000,
  tickUs: 200_000,
  retriesMax: 5,
  sessionsMax: 1_024,
  sessionIdleUs: 60_000_000,
};
