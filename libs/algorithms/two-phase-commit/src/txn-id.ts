import type { Timestamp, TxnHandle, TxnId } from './types';

/** Prefix that marks a transaction id as containing a begin timestamp. Old rows: the ids of folder format 1 are fully random. */
const DATED = 'da7ed001';
const TIMESTAMP_DIGITS = 16;

/**
 * Returns the id for a new transaction. Ids contain the begin timestamp, and sort by it. The timestamp lets a shard recognize an old
 * transaction even after its records are garbage-collected.
 * @param suffix 8 hex digits
 */
export function datedTxnId(beginTs: Timestamp, suffix = '00000000'): TxnId {
  return DATED + beginTs.toString(16).padStart(TIMESTAMP_DIGITS, '0') + suffix;
}

/** Returns the timestamp in a transaction's id; undefined if the id has no timestamp. */
export function beginTsOf({ id }: TxnHandle): Timestamp | undefined {
  return id.startsWith(DATED) ? BigInt(`0x${id.slice(DATED.length, DATED.length + TIMESTAMP_DIGITS)}`) : undefined;
}

/**
 * Reports whether a transaction began before `ts`.
 * @param undatedTs begin timestamp to assume if the transaction id contains none. Without this fallback, such an id yields false.
 */
export function beganBefore(txn: TxnHandle, ts: Timestamp, undatedTs: Timestamp | undefined): boolean {
  return (beginTsOf(txn) ?? undatedTs ?? ts) < ts;
}
