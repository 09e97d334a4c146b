import { UNDECIDED, type Decision, type DecisionRecord } from '../decision';
import { commitOnePhase, decide, prepare, resolve, type PrepareOutcome, type Work } from '../participant';
import { WORKING, type Change, type Lock, type ParticipantState, type ShardView } from '../shard-view';
import { covers, txnName, type Key, type ShardId, type Timestamp, type TxnHandle } from '../types';

/** Committed version of a key's value. */
export interface MemoryVersion<V> {
  readonly commitTs: Timestamp;
  readonly value: V;
}

/** In-memory shard for tests, implementing only two-phase commit. `V` is the value type. */
export class MemoryShard<V> implements ShardView {
  safePoint: Timestamp = 0n;
  private readonly participations = new Map<string, ParticipantState>();
  private readonly decisions = new Map<string, Decision>();
  private readonly intents = new Map<Key, { readonly lock: Lock; readonly value: V }>();
  private readonly history = new Map<Key, readonly MemoryVersion<V>[]>();

  constructor(readonly id: ShardId) {}

  participation(txn: TxnHandle): ParticipantState {
    return this.participations.get(txnName(txn)) ?? WORKING;
  }

  decision(txn: TxnHandle): DecisionRecord {
    return this.decisions.get(txnName(txn)) ?? UNDECIDED;
  }

  newestVersion(key: Key): Timestamp {
    return this.versions(key)[0]?.commitTs ?? 0n;
  }

  valueVersion(key: Key): Timestamp {
    return this.versions(key)[0]?.value === undefined ? 0n : this.newestVersion(key);
  }

  intent(key: Key): Lock | undefined {
    return this.intents.get(key)?.lock;
  }

  sharedLocks(key: Key): readonly Lock[] {
    return [...this.participations.values()]
      .filter((state) => state.phase === 'prepared')
      .filter(({ shared, ranges }) => shared.includes(key) || ranges.some((range) => covers(range, key)))
      .map(({ lock }) => lock);
  }

  keysWithIntents(): Iterable<Key> {
    return this.intents.keys();
  }

  versions(key: Key): readonly MemoryVersion<V>[] {
    return this.history.get(key) ?? [];
  }

  /** Returns all keys that have a version or an intent, in sorted order. */
  keys(): Key[] {
    return [...new Set([...this.history.keys(), ...this.intents.keys()])].sort();
  }

  /** Returns the newest version that a key had at the timestamp `ts`. Ignores intents. */
  versionAt(key: Key, ts: Timestamp): MemoryVersion<V> | undefined {
    return this.versions(key).find((version) => version.commitTs <= ts);
  }

  /** Whether all keys of the shard are unlocked. */
  get quiet(): boolean {
    return this.intents.size === 0 && [...this.participations.values()].every(({ phase }) => phase !== 'prepared');
  }

  prepare(work: Work<V>, prepTs: Timestamp): PrepareOutcome {
    const { outcome, changes } = prepare(this, work, prepTs);
    this.apply(changes);
    return outcome;
  }

  commitOnePhase(work: Work<V>, commitTs: Timestamp): PrepareOutcome {
    const { outcome, changes } = commitOnePhase(this, work, commitTs);
    this.apply(changes);
    return outcome;
  }

  decide(txn: TxnHandle, proposal: Decision, participants: readonly ShardId[] = []): Decision {
    const { outcome, changes } = decide<V>(this, this.id, txn, proposal, participants);
    this.apply(changes);
    return outcome;
  }

  resolve(txn: TxnHandle, outcome: Decision): void {
    this.apply(resolve<V>(this, txn, outcome));
  }

  clone(): MemoryShard<V> {
    const copy = new MemoryShard<V>(this.id);
    for (const [key, value] of this.participations) copy.participations.set(key, value);
    for (const [key, value] of this.decisions) copy.decisions.set(key, value);
    for (const [key, value] of this.intents) copy.intents.set(key, value);
    for (const [key, value] of this.history) copy.history.set(key, value);
    return copy;
  }

  /** Returns a fingerprint of the shard's state. Equal states give equal strings. Timestamps appear in the form `@17`. */
  fingerprint(): string {
    const part = (map: ReadonlyMap<string, unknown>): string =>
      JSON.stringify(
        [...map].sort(([a], [b]) => (a < b ? -1 : 1)),
        (_key, value: unknown) => (typeof value === 'bigint' ? `@${value}` : value),
      );
    return [this.participations, this.decisions, this.intents, this.history].map(part).join('|');
  }

  private apply(changes: readonly Change<V>[]): void {
    for (const change of changes) this.applyOne(change);
  }

  private applyOne(change: Change<V>): void {
    switch (change.kind) {
      case 'participation':
        this.participations.set(txnName(change.txn), change.state);
        return;
      case 'decision':
        this.decisions.set(txnName(change.txn), change.record);
        return;
      case 'put-intent':
        this.intents.set(change.key, { lock: change.lock, value: change.value });
        return;
      case 'drop-intent':
        this.intents.delete(change.key);
        return;
      case 'commit-intent': {
        const intent = this.intents.get(change.key);
        if (intent === undefined) throw new Error(`no intent on ${change.key}`);
        this.intents.delete(change.key);
        this.write(change.key, change.commitTs, intent.value);
        return;
      }
      case 'put-version':
        this.write(change.key, change.commitTs, change.value);
        return;
    }
  }

  /** Adds a version directly, outside any transaction. */
  write(key: Key, commitTs: Timestamp, value: V): void {
    this.history.set(key, [{ commitTs, value }, ...this.versions(key)]);
  }
}
