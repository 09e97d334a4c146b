import { slotPrefix, type SurvivingLog } from '@synod/groups';
import { InvariantViolation } from '@synod/invariant';
import { TIMESTAMP_MAX } from '@synod/messages';
import { type PointStore, type PointTransaction, prefixEnd, readRange, SynodError, withSnapshot } from '@synod/runtime';
import { keysChangedAfter, type KeyWindow, type ScanEntry } from '@synod/table-engine';
import {
  beganBefore,
  type Decision,
  type ShardId,
  type Timestamp,
  type TxnHandle,
  txnName,
} from '@synod/two-phase-commit';
import { type GcLimits, NO_LIMITS } from '../../state/rows/gc-limits';
import { later } from '../../state/rows/timestamps';
import { DigestingMachine } from '../../state/digesting-machine';
import { prefixOf } from '../../state/shard-groups';
import { decodeCommand, encodeCommand, isResolve } from '../../state/commands';
import { decodeDecision, decodeStoredDecision } from '../../state/rows/row-codec';
import { RowKeys, ROWS, ShardRows } from '../../state/rows/shard-rows';
import { ShardStateMachine } from '../../state/shard-state-machine';

/** Amount of replayed data between two flushes to scratch space, in bytes. */
const FLUSH_BYTES = 16 << 20;
const PAGE_ROWS = 1_000;

export type Committed = Decision & { readonly state: 'committed' };

/** Commit of a transaction, as one shard has recorded it. */
export interface Commit {
  readonly txn: TxnHandle;
  readonly decision: Committed;
  /** Participants, with or without the anchor. Undefined if the record does not name them. */
  readonly participants: readonly ShardId[] | undefined;
}

/** Copy of a shard from a stopped node, with the surviving log applied by the production state machine. */
export class ShardCopy {
  /** Number of log entries that were applied on top of the stored state. */
  replayedCount = 0;
  /** Number of replayed entries that the group may never have chosen. */
  unconfirmedCount = 0;
  /** State before the first unconfirmed entry. The shard's real log certainly begins with the entries up to there. */
  private certain: { readonly highestTs: Timestamp; readonly limits: GcLimits } = { highestTs: 0n, limits: NO_LIMITS };
  /** Children that the shard had before the first unconfirmed entry. */
  certainChildren: readonly ShardId[] = [];
  /** Names of the transactions whose commit was replayed without their prepare. The copy has their outcome, but not their writes. */
  private readonly hollow = new Set<string>();
  readonly machine: ShardStateMachine;
  private readonly prefix: Buffer;
  private readonly keys: RowKeys;

  constructor(
    readonly shard: ShardId,
    private readonly store: PointStore,
    readonly log: SurvivingLog,
  ) {
    this.machine = new ShardStateMachine(shard, () => undefined);
    this.prefix = slotPrefix(prefixOf(shard), log.state.slot);
    this.keys = new RowKeys(this.prefix);
  }

  /** Safe point that the shard has certainly logged. */
  get certainSafePoint(): Timestamp {
    return this.certain.limits.safePoint;
  }

  /** Timestamp up to which the copy contains every write and every prepare. An idle shard has a low value, although nothing is missing. */
  get completeThroughTs(): Timestamp {
    return later(this.certain.highestTs, this.certainSafePoint);
  }

  /**
   * Reads every stored row of the shard, so that damage shows while another copy can still be chosen.
   * @throws {SynodError} `corrupt` if a row is damaged
   */
  async verify(): Promise<void> {
    await withSnapshot(this.store, async (snapshot) => {
      for await (const row of snapshot.range({ start: this.prefix, end: prefixEnd(this.prefix) as Buffer })) void row;
    });
  }

  /**
   * Checks that the node had not begun to erase the shard, for a node whose log cannot tell. An erasure removes the watermarks first.
   * @throws {SynodError} `corrupt` if there are versions, but no watermarks
   */
  async verifyNotErased(): Promise<void> {
    if (this.store.get(this.keys.watermarks) !== undefined) return;
    const first = await readRange(this.store, { ...this.keys.all(ROWS.versions), limit: 1 });
    if (first.length > 0) throw new SynodError('corrupt', 'the replica is partly erased');
  }

  /** Applies the surviving log to the stored state. */
  async replay(): Promise<void> {
    const digesting = new DigestingMachine(this.machine);
    await this.load(digesting);
    this.noteCertain();
    for (const { instance, commands, learned } of this.log.entries) {
      const isCertain = this.log.hasQuorum || (learned && this.unconfirmedCount === 0);
      try {
        this.store.transaction((transaction) => {
          for (const [index, command] of commands.entries()) {
            if (!isCertain && isResolve(command)) this.noteIfHollow(transaction, command);
            digesting.apply(transaction, command, { instance, index });
          }
          digesting.finish(transaction);
        });
      } catch (error) {
        // A vote for a value that was never chosen can contradict the later entries. The log ends there.
        if (isCertain || !(error instanceof InvariantViolation)) throw error;
        return this.load(digesting);
      }
      // `digesting.committed` would start to hash rows.
      this.machine.committed();
      this.replayedCount++;
      if (isCertain) this.noteCertain();
      else this.unconfirmedCount++;
      if (this.store.pendingBytes >= FLUSH_BYTES) await this.store.flush();
    }
  }

  /** Turns the intents of a transaction in doubt into versions. */
  async commit(txn: TxnHandle, outcome: Committed): Promise<void> {
    this.store.transaction((transaction) => {
      this.machine.apply(transaction, encodeCommand({ kind: 'resolve', txn, outcome }));
      this.machine.finish(transaction);
    });
    this.machine.committed();
    if (this.store.pendingBytes >= FLUSH_BYTES) await this.store.flush();
  }

  /** Returns the outcome of a transaction that this copy has recorded, as its anchor or as a participant. */
  outcomeOf(txn: TxnHandle): Decision | undefined {
    if (txn.anchor === this.shard) return this.machine.rows.storedDecision(txn)?.record;
    const row = this.store.get(this.keys.txn(ROWS.ended, txn));
    return row && decodeDecision(row);
  }

  /** Reports whether the copy has the writes of a commit, as versions or as intents, or has had them and dropped the record since. */
  contains({ txn, decision }: Commit): boolean {
    const outcome = this.outcomeOf(txn);
    if (outcome?.state === 'committed') return outcome.commitTs === decision.commitTs && !this.hollow.has(txnName(txn));
    const lock = this.machine.locks.prepared(txn)?.lock;
    if (lock !== undefined)
      return txn.anchor !== this.shard && lock.attempt === decision.attempt && lock.prepTs <= decision.commitTs;
    // The shard has refused such a transaction since it logged the safe point.
    return outcome === undefined && beganBefore(txn, this.certainSafePoint, this.certain.limits.cutoverTs);
  }

  /** Yields the commits above `ts` that this copy has recorded. */
  async *commitsAfter(ts: Timestamp): AsyncGenerator<Commit> {
    const snapshot = this.store.snapshot(undefined, 'maintenance');
    try {
      for await (const { key, value } of snapshot.range(this.keys.all(ROWS.decisions))) {
        const { record, participants } = decodeStoredDecision(value);
        if (record.state !== 'committed' || record.commitTs <= ts) continue;
        const isUnknown = participants.length === 1 && participants[0] === this.shard;
        yield { txn: this.keys.txnOf(key), decision: record, participants: isUnknown ? undefined : participants };
      }
      for await (const { key, value } of snapshot.range(this.keys.all(ROWS.ended))) {
        const decision = decodeDecision(value);
        const txn = this.keys.txnOf(key);
        if (decision.state === 'committed' && decision.commitTs > ts && txn.anchor !== this.shard)
          yield { txn, decision, participants: undefined };
      }
    } finally {
      snapshot.release();
    }
  }

  /** Limits the keys that `pages` and `keysChangedAfter` yield. Call it after the last change of the copy. */
  showOnly(window: KeyWindow): void {
    this.machine.rows.keys.versions.window = window;
  }

  keysChangedAfter(ts: Timestamp): AsyncGenerator<Buffer> {
    return keysChangedAfter(this.machine.rows.keys.versions, this.store, ts);
  }

  /** Yields the newest values of all keys, in pages of about 1 MiB. */
  async *pages(): AsyncGenerator<readonly ScanEntry[]> {
    for (let start: Buffer | undefined = Buffer.alloc(0); start !== undefined;) {
      const { entries, resume } = await this.machine.rows.page(start, undefined, TIMESTAMP_MAX, PAGE_ROWS);
      yield entries;
      start = resume;
    }
  }

  private noteCertain(): void {
    const { highestTs, limits, ownership } = this.machine;
    this.certain = { highestTs, limits };
    this.certainChildren = ownership.owner?.children ?? [];
  }

  private async load(machine: DigestingMachine): Promise<void> {
    await machine.preload(this.prefix, this.store);
    machine.load(this.prefix, this.store);
  }

  private noteIfHollow(transaction: PointTransaction, bytes: Uint8Array): void {
    const command = decodeCommand(bytes);
    if (command.kind !== 'resolve' || command.outcome.state !== 'committed') return;
    const { txn, outcome } = command;
    const state = new ShardRows(transaction, this.keys, this.machine.memory).participation(txn);
    if (state.phase === 'committed' || this.machine.isCollected(txn)) return;
    if (state.phase !== 'prepared' || state.lock.attempt !== outcome.attempt || state.lock.prepTs > outcome.commitTs)
      this.hollow.add(txnName(txn));
  }
}
