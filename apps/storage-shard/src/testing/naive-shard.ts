import type { Decision, DecisionRecord, ShardId, Timestamp, TxnHandle, Work } from '@synod/two-phase-commit';
import type { Value } from '../state/rows/row-codec';

interface Attempt {
  readonly work: Work<Value>;
  readonly prepTs: Timestamp;
}

/** Slow and simple model of a shard, for comparison with the real state machine. */
export class NaiveShard {
  /** Attempts that this shard has prepared, but not yet committed or aborted. */
  private prepared: Attempt[] = [];
  private readonly told: { txn: string; outcome: Decision }[] = [];
  private readonly records = new Map<string, Decision>();
  private readonly written: { key: string; ts: Timestamp; value: Value }[] = [];

  constructor(private readonly self: ShardId) {}

  /**
   * Prepares a transaction attempt.
   * @returns the result as text
   */
  prepare(work: Work<Value>, prepTs: Timestamp): string {
    const answer = this.answer(work);
    if (answer !== 'yes') return answer;
    this.prepared.push({ work, prepTs });
    return `prepared ${prepTs}`;
  }

  onePhase(work: Work<Value>, commitTs: Timestamp): string {
    const answer = this.answer(work);
    if (answer.startsWith('prepared')) return 'refused';
    if (answer !== 'yes') return answer;
    const { txn, attempt } = work.attempt;
    this.records.set(txn.id, { state: 'committed', attempt, commitTs });
    this.write(work, commitTs);
    return 'decided';
  }

  decide(txn: TxnHandle, proposal: Decision): Decision {
    const record = this.record(txn.id);
    const open = record.state === 'none' || (record.state === 'aborted' && record.attempt < proposal.attempt);
    const decided = open ? proposal : record;
    this.records.set(txn.id, decided);
    if (this.prepared.some(({ work }) => work.attempt.txn.id === txn.id)) this.resolve(txn, decided);
    return decided;
  }

  resolve(txn: TxnHandle, outcome: Decision): void {
    const mine = this.prepared.find(({ work }) => work.attempt.txn.id === txn.id);
    if (mine !== undefined) {
      if (outcome.state === 'aborted' && outcome.attempt < mine.work.attempt.attempt) return;
      this.prepared = this.prepared.filter((attempt) => attempt !== mine);
      if (outcome.state === 'committed' && outcome.attempt === mine.work.attempt.attempt)
        this.write(mine.work, outcome.commitTs);
    }
    this.told.push({ txn: txn.id, outcome });
  }

  /** Deletes the chosen keys whose values are at or below `upTo`, one by one. Returns false, and does nothing, if one of them is locked. */
  drop(isChosen: (key: string) => boolean, upTo: Timestamp, ts: Timestamp): boolean {
    if (this.prepared.some(({ work }) => [...work.reads, ...work.writes].some(({ key }) => isChosen(key))))
      return false;
    for (const key of new Set(this.written.map((version) => version.key).filter(isChosen))) {
      const { value, version } = this.readAt(key, ts);
      if (value !== undefined && version <= upTo) this.written.push({ key, ts, value: undefined });
    }
    return true;
  }

  record(txn: string): DecisionRecord {
    return this.records.get(txn) ?? { state: 'none' };
  }

  /** Whether no key is locked and no transaction is in doubt. */
  get quiet(): boolean {
    return this.prepared.length === 0;
  }

  readAt(key: string, ts: Timestamp): { value: Value; version: Timestamp } {
    const newest = this.written
      .filter((version) => version.key === key && version.ts <= ts)
      .reduce<(typeof this.written)[number] | undefined>((a, b) => (a === undefined || b.ts > a.ts ? b : a), undefined);
    return { value: newest?.value, version: newest?.ts ?? 0n };
  }

  /** Returns the prepare timestamp of the write intent on a key, or undefined if there is none. */
  intentOn(key: string): Timestamp | undefined {
    return this.prepared.find(({ work }) => work.writes.some((write) => write.key === key))?.prepTs;
  }

  private answer({ attempt, reads, writes }: Work<Value>): string {
    const { id } = attempt.txn;
    const knows = (outcome: DecisionRecord): boolean =>
      outcome.state === 'committed' || (outcome.state === 'aborted' && outcome.attempt >= attempt.attempt);
    if (this.told.some(({ txn, outcome }) => txn === id && knows(outcome)) || knows(this.record(id))) return 'decided';
    const mine = this.prepared.find(({ work }) => work.attempt.txn.id === id);
    if (mine !== undefined)
      return mine.work.attempt.attempt === attempt.attempt ? `prepared ${mine.prepTs}` : 'refused';
    if (reads.some(({ key, version }) => this.readAt(key, 1n << 62n).version !== version)) return 'refused';
    for (const { work } of this.prepared) {
      const theirWrites = new Set(work.writes.map(({ key }) => key));
      const theirKeys = new Set([...theirWrites, ...work.reads.map(({ key }) => key)]);
      if (writes.some(({ key }) => theirKeys.has(key)) || reads.some(({ key }) => theirWrites.has(key)))
        return 'refused';
    }
    return 'yes';
  }

  private write({ writes }: Work<Value>, ts: Timestamp): void {
    for (const { key, value } of writes) this.written.push({ key, ts, value });
  }

  /** Formats the model's state for a test failure message. */
  toString(): string {
    return `shard ${this.self}: ${this.prepared.length} in doubt, ${this.written.length} versions`;
  }
}
