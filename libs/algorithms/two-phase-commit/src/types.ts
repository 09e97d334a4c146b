/**
 * Timestamp from the timestamp oracle: `physical_ms << 18 | logical`. No timestamp is issued twice, and 0 is lower than all of them. The
 * number can exceed 2^53, so it is a bigint in code, 8 bytes on disk and a string in JSON.
 */
export type Timestamp = bigint;

/** Id of a transaction: 32 lower-case hex digits; see `datedTxnId`. All attempts of the transaction have the same id. */
export type TxnId = string;

/** Index of a shard, starting at 0. */
export type ShardId = number;

/** Key, encoded as a string. Distinct keys must have distinct encodings. */
export type Key = string;

/** Range of keys from `start` up to, but not including, `end`. */
export interface Span {
  readonly start: Key;
  readonly end: Key;
}

export function covers({ start, end }: Span, key: Key): boolean {
  return start <= key && key < end;
}

/** Full name of a transaction: `txn_id@anchor`. Every intent, lock, record and request contains it. */
export interface TxnHandle {
  readonly id: TxnId;
  /**
   * Anchor shard, which stores the transaction's only decision record (invariant `one-record-per-transaction`). The first commit attempt
   * picks the shard of a key that it writes. Later attempts keep the same anchor.
   */
  readonly anchor: ShardId;
}

/** Reports whether two handles refer to the same transaction. Their ids and their anchor shards must both match. */
export function sameTxn(a: TxnHandle, b: TxnHandle): boolean {
  return a.id === b.id && a.anchor === b.anchor;
}

/** Formats a transaction as `txn_id@anchor`. */
export function txnName(txn: TxnHandle): string {
  return `${txn.id}@${txn.anchor}`;
}

/** One attempt to run and commit a transaction. */
export interface TxnAttempt {
  readonly txn: TxnHandle;
  /** Number of the attempt, starting at 1. Each attempt runs the client's function from the start, and may read and write different keys. */
  readonly attempt: number;
  /**
   * Read timestamp of the transaction's first attempt. All later attempts use the same value. A transaction with a lower value is older and
   * has priority.
   */
  readonly priority: Timestamp;
}
