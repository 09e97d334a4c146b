import { covers, type Key, type Lock, type ParticipantState, type TxnHandle, txnName } from '@synod/two-phase-commit';

/** State of a transaction that has voted yes at this shard and holds its locks. */
export type Prepared = ParticipantState & { phase: 'prepared' };

const NO_LOCKS: readonly Lock[] = [];

/**
 * In-memory index of the locks that prepared transactions hold. Every replica updates the index while it applies a command, so the next
 * command sees the change (invariant `apply-depends-on-the-log`).
 */
export class LockTable {
  private readonly transactions = new Map<string, Prepared>();
  private readonly intents = new Map<Key, Lock>();
  private readonly shared = new Map<Key, readonly Lock[]>();
  /** Transactions that hold range locks. */
  private readonly scanners = new Set<Prepared>();

  /** Replaces all locks with those of the given transactions. */
  load(all: Iterable<Prepared>): void {
    this.transactions.clear();
    this.intents.clear();
    this.shared.clear();
    this.scanners.clear();
    for (const prepared of all) this.add(prepared);
  }

  get isEmpty(): boolean {
    return this.transactions.size === 0;
  }

  all(): Iterable<Prepared> {
    return this.transactions.values();
  }

  prepared(txn: TxnHandle): Prepared | undefined {
    return this.transactions.get(txnName(txn));
  }

  intent(key: Key): Lock | undefined {
    return this.intents.get(key);
  }

  /** Returns the locks of all transactions that have read the key or have scanned a range that contains the key. */
  sharedLocks(key: Key): readonly Lock[] {
    let locks = this.readersOf(key);
    for (const { lock, ranges } of this.scanners) {
      if (ranges.some((range) => covers(range, key))) locks = [...locks, lock];
    }
    return locks;
  }

  /** Returns a lock that blocks writes to the key, if any. */
  blocksWrite(key: Key): Lock | undefined {
    return this.intents.get(key) ?? this.sharedLocks(key)[0];
  }

  /** Returns the keys that prepared transactions want to write. */
  keysWithIntents(): Iterable<Key> {
    return this.intents.keys();
  }

  add(prepared: Prepared): void {
    const { lock, exclusive, shared } = prepared;
    this.transactions.set(txnName(lock.txn), prepared);
    for (const key of exclusive) this.intents.set(key, lock);
    for (const key of shared) this.shared.set(key, [...this.readersOf(key), lock]);
    if (prepared.ranges.length > 0) this.scanners.add(prepared);
  }

  remove(prepared: Prepared): void {
    const { lock, exclusive, shared } = prepared;
    this.scanners.delete(prepared);
    this.transactions.delete(txnName(lock.txn));
    for (const key of exclusive) this.intents.delete(key);
    for (const key of shared) {
      const others = this.readersOf(key).filter((other) => other !== lock);
      if (others.length === 0) this.shared.delete(key);
      else this.shared.set(key, others);
    }
  }

  private readersOf(key: Key): readonly Lock[] {
    return this.shared.get(key) ?? NO_LOCKS;
  }
}
