/** Key or value as text or as bytes. Text is stored as UTF-8. */
export type Bytes = string | Uint8Array;

/**
 * Options of every call to the cluster. Several calls may share one object with `signal`, `timeoutMs`, `maxAgeMs` and `attemptsMax`. Any
 * other option that a call lacks fails with `invalid-argument`. Within a transaction, the limits of the transaction apply.
 */
export interface CallOptions {
  /**
   * Signal that ends the call at once. The call then rejects with the reason of the signal, and sends nothing more. A write that had already
   * been sent may still take effect. Any number of calls may share a signal.
   */
  readonly signal?: AbortSignal;
  /**
   * Time limit in milliseconds, including all retries. It replaces the call's default, and may be longer. At the limit, the call fails with
   * `outcome-unknown` if a write may have taken effect, and otherwise with the kind of its last failure, usually `unavailable`.
   *
   * The defaults are:
   *
   * - 10 s for `kv.get`, and 30 s for a write of one key;
   * - 30 s for `transaction` and `execute`, and 30 s more to learn the outcome of a lost commit;
   * - 30 s for each read of a snapshot, and for each page of `kv.entries`;
   * - for jobs, 10 s to find another master, and 15 s while following a job.
   */
  readonly timeoutMs?: number;
}

/** Time from which a message may start, by the cluster's clock. At most one of the fields may be given. */
export interface StartOptions {
  /** Time before the message may start, in milliseconds; 0 by default. In a transaction it counts from `timestamp`. */
  readonly delayMs?: number | undefined;
  /**
   * Time at which the message may start. A time in the past counts as the present. It is refused if a wrong clock would start the message
   * early.
   */
  readonly runAt?: Date | undefined;
}

/** Options of one message. */
export interface MessageOptions extends StartOptions {
  /** Number of attempts after which this message becomes a dead letter; by default the worker's `attemptsMax`. May be `Infinity`. */
  readonly attemptsMax?: number | undefined;
  /** Pause before the second attempt at this message; by default the worker's `backoffMs`. */
  readonly backoffMs?: number | undefined;
  /**
   * Id against duplicates, of at most 200 bytes. While the queue remembers an id, it drops further messages with that id, even if the first
   * is done.
   */
  readonly id?: string | undefined;
  /** Time for which the queue remembers `id` after the delay, unless the message is cancelled or purged; one day by default. Needs `id`. */
  readonly idTtlMs?: number | undefined;
  /**
   * Whether the message takes the place of a waiting or delayed one with its `id`. It is never dropped as a duplicate: if the earlier
   * message runs, is done or is a dead letter, this one is added. A replacement starts with no attempts, at the end of its group. It can run
   * beside an earlier message that had already started, unless they share a `group`.
   */
  readonly replace?: boolean | undefined;
  /**
   * Group key, of at most 200 bytes. The messages of a group run one at a time, in the order of their commits. A message that is delayed or
   * waits for a retry holds up its group; a dead letter does not. A message that was held up keeps its due time, and then goes before those
   * that became due after it.
   *
   * Concurrent enqueues to one group commit one by one, in no guaranteed order. To add many messages, enqueue them in one transaction.
   */
  readonly group?: string | undefined;
  /**
   * Rank among the due messages, an integer: the lowest number starts first, as in BullMQ. The default is 0, so an urgent message needs a
   * negative one. A group keeps its order. A worker with fast handlers fetches about 100 ms of work in advance, which a new message does not
   * overtake.
   */
  readonly priority?: number | undefined;
  /** Key for the queue's `perKey` limits, such as a tenant; at most 200 bytes. */
  readonly limitKey?: string | undefined;
  /** Time for which the handler's result is kept for `queues.result`; at least 1,000. By default it is not kept. */
  readonly resultTtlMs?: number | undefined;
}
