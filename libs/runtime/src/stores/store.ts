import type {
  Entry,
  ForwardRange,
  KeyRange,
  PointReader,
  PointSnapshot,
  PointStore,
  PointTransaction,
  ReadPurpose,
} from './point-store';

/** Synchronous read access to keys and ranges. */
export interface StoreReader extends PointReader {
  /**
   * Iterates lazily over a key range, in order. Except on a snapshot, the iteration must finish within one event-loop turn.
   *
   * `StoreTransaction.range` includes the transaction's own writes. The caller must not commit a transaction while iterating over
   * `Store.range` (invariant `range-reads-one-version`).
   */
  range(range: KeyRange): Iterable<Entry>;
}

/** Transaction that can also read ranges. */
export interface StoreTransaction extends PointTransaction, StoreReader {}

/** Snapshot with synchronous range reads. The caller may spread a range read over several event-loop turns. */
export interface StoreSnapshot extends PointSnapshot {
  range(range: KeyRange): Iterable<Entry>;
}

/** Store that also reads ranges synchronously, even inside a transaction. The commands of the etcd API need such reads. */
export interface Store extends PointStore, StoreReader {
  transaction<T>(work: (transaction: StoreTransaction) => T): T;
  snapshot(within?: ForwardRange, purpose?: ReadPurpose): StoreSnapshot;
}
