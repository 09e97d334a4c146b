import type { Timestamp, TxnHandle, TxnId } from './types';

/** First digits of every id that contains a begin timestamp. Clients of earlier releases use fully random ids. */
const DATED = 'da7ed001';
const TIMESTAMP_DIGITS = 16;

/**
 * Returns the id for a new transaction. The id contains the begin timestamp, so a shard can tell a forgotten transaction from a new
 * transaction. Ids sort by age.
 * @param suffix 8 hex digits
 */
export function datedTxnId(beginTs: Timestamp, suffix = '00000000'): TxnId {
  return DATED + beginTs.toString(16).padStart(TIMESTAMP_DIGITS, '0') + suffix;
}

/** Returns the timestamp in a transaction's id; undefined if the id has no timestamp. */
export function beginTsOf({ id }: TxnHandle): Timestamp | undefined {
  return id.startsWith(DATED) ? BigInt(`0x${id.slice(DATED.length, DATED.length + TIMESTAMP_DIGITS)}`) : undefined;
}

/** Reports whether a transaction's id contains a timestamp below `ts`. */
export function beganBefore(txn: TxnHandle, ts: Timestamp): boolean {
  return (beginTsOf(txn) ?? ts) < ts;
}
