import { invariant } from '@synod/invariant';
import type { StateMachine } from '@synod/groups';
import { type BatchResult, isDefinitionKey, writesOf } from '@synod/messages';
import { crc32, type PointStore, type PointTransaction, STORE_VERSION } from '@synod/runtime';
import { Drops, rowsOfRemoval } from '@synod/table-engine';
import {
  beganBefore,
  type Change,
  commitOnePhase,
  contradicts,
  decide,
  type Decision,
  type Lock,
  type ParticipantState,
  prepare,
  type PrepareOutcome,
  resolve,
  type ShardId,
  type Timestamp,
  type TxnHandle,
  WORKING,
} from '@synod/two-phase-commit';
import { Dispute, DISPUTE_ROW } from './disputes/dispute';
import { type DropResult, dropRange } from './drop-range';
import { expire, mutate } from './apply/mutate';
import { type GcLimits, raised, withProtection } from './rows/gc-limits';
import {
  decodeCommand,
  encodedMutationsOf,
  type Garbage,
  isUnordered,
  type RowWrite,
  type ShardCommand,
} from './commands';
import { type BadIncrement, evaluateIncrements } from './apply/increments';
import { keyBytes, keyText } from './rows/key-text';
import type { Prepared } from './rows/lock-table';
import { decodePrepared, decodeSession, type Stored } from './rows/row-codec';
import { type Session, type SessionRefusal, Sessions } from './rows/sessions';
import { RowKeys, ROWS, ShardMemory, ShardRowsReader, ShardRowsWriter } from './rows/shard-rows';
import { later } from './rows/timestamps';
import { afterStep } from './splits/after-step';
import { JournalingTransaction } from './splits/journal';
import { Ownership, windowOf } from './splits/ownership';
import { decodeSpanRow, encodeSpanRow, type SpanRow } from './splits/span-row';
import type { SplitStep } from './splits/split-steps';

/** Maximum number of sessions that one `collect` command removes. */
const COLLECTED_SESSIONS_MAX = 1_024;

/** Result of applying a command. The proposer of the command receives it. */
export type ShardResult =
  | PrepareOutcome
  | BadIncrement
  | DropResult
  | { readonly kind: 'digesting' }
  /** Result of a `decide` command: the decision that the shard has stored. */
  | { readonly kind: 'record'; readonly record: Decision }
  | { readonly kind: 'resolved' }
  /** The `decide` command had no effect, because the transaction is too old: it began before the garbage-collection horizon. */
  | { readonly kind: 'collected' }
  /** Result of a command that cannot fail and returns nothing. */
  | { readonly kind: 'done' }
  /** The `resolve` command had no effect, because the shard has already applied the opposite outcome. */
  | { readonly kind: 'contradicted' }
  | ({ readonly kind: 'mutated' } & BatchResult)
  /** Result of an `expire` command. `locked` lists the keys that were not deleted because they are locked. */
  | { readonly kind: 'keys-expired'; readonly locked: readonly Buffer[] }
  /** The command had no effect, because a split has taken one of its keys. */
  | { readonly kind: 'moved' }
  | { readonly kind: 'session-refused'; readonly refusal: SessionRefusal }
  /** The command had no effect, because the shard has already applied a higher timestamp. */
  | { readonly kind: 'stale-timestamp'; readonly highestTs: Timestamp };

/** Change of the locks at this shard: a transaction is `prepared` with an unknown outcome, or has ended and has `released` its locks. */
export interface LockEvent {
  readonly kind: 'prepared' | 'released';
  readonly lock: Lock;
}

/** First store version in which a new cluster stores each value once. */
const FIRST_VERSION_WITHOUT_DUPLICATES = 4;

/**
 * Replicated state machine of a shard. Applies mutations and the steps of two-phase commit to the shard's rows. Results depend only on the
 * log, so every replica computes the same results.
 */
export class ShardStateMachine implements StateMachine<ShardResult> {
  readonly memory = new ShardMemory();
  readonly locks = this.memory.locks;
  /** Read-only view of the applied state. Available after `load`. */
  rows!: ShardRowsReader;
  /**
   * Highest timestamp applied, including commit timestamps. Invariant `shard-timestamps-increase`: every later write has a higher one.
   * Old rows: folder format 1 did not keep it, so such a shard has 0 until its next write. It is thus no bound for the stored versions.
   */
  highestTs: Timestamp = 0n;
  sessions = new Sessions();
  /** Rows that the shard must not serve or change; undefined while no dispute is open. */
  dispute: Dispute | undefined;
  ownership = new Ownership();
  private readonly beganWithDuplicates: boolean;
  private readonly events: LockEvent[] = [];
  /** Rows that `preload` has read for the next `load`. */
  private preloaded: { prefix: Buffer; prepared: Prepared[]; sessions: Session[] } | undefined;
  private keys!: RowKeys;

  constructor(
    private readonly shard: ShardId,
    /** Called after each lock change is written to the store. The calls follow log order. */
    private readonly locksChanged: (event: LockEvent) => void,
    /** Store version in which the cluster was created. The default is safe for a reader: it loses no version of an older layout. */
    initialStoreVersion = STORE_VERSION,
  ) {
    this.beganWithDuplicates = initialStoreVersion < FIRST_VERSION_WITHOUT_DUPLICATES;
  }

  get limits(): GcLimits {
    return this.memory.limits;
  }

  /**
   * Whether the history still holds a duplicate of each newest version.
   *
   * Old rows: a cluster that began in store version 1 to 3 has this layout until the cutover. The answer depends only on the cluster's
   * record and the shard's log, so all replicas change their layout at the same log entry.
   */
  get keepsDuplicates(): boolean {
    return this.beganWithDuplicates && this.memory.limits.cutoverTs === undefined;
  }

  /**
   * Whether the collector sees all rows that drops hide. A dispute keeps some from it. So does a split after its commit, and the child
   * inherits the drops only with its last rows.
   */
  get mayForgetDrops(): boolean {
    return this.dispute === undefined && (this.ownership.split?.phase ?? 'copying') === 'copying';
  }

  /** Reports whether a transaction's records may have been garbage-collected. If so, a missing record says nothing about the outcome. */
  isCollected(txn: TxnHandle): boolean {
    return beganBefore(txn, this.limits.horizon, this.limits.cutoverTs);
  }

  async preload(prefix: Buffer, store: PointStore): Promise<void> {
    const rows = new ShardRowsReader(store, new RowKeys(prefix), this.memory);
    const [prepared, sessions] = await Promise.all([rows.allPrepared(), rows.allSessions()]);
    this.preloaded = { prefix, prepared, sessions };
  }

  load(prefix: Buffer, store: PointStore): void {
    this.keys = new RowKeys(prefix);
    this.rows = new ShardRowsReader(store, this.keys, this.memory);
    const { highestTs, sessionExpiryTs } = this.rows.watermarks();
    // A shard that has never applied a write has nothing to preload.
    invariant(this.preloaded?.prefix.equals(prefix) ?? highestTs === 0n, 'apply-depends-on-the-log');
    const { prepared = [], sessions = [] } = this.preloaded ?? {};
    this.preloaded = undefined;
    this.highestTs = highestTs;
    this.memory.limits = this.rows.storedLimits();
    this.dispute = Dispute.decode(this.shard, store.get(this.keys.row(DISPUTE_ROW)));
    this.loadSpan(store.get(this.keys.span));
    this.keys.versions.loadDrops(store);
    this.locks.load(prepared);
    this.sessions = new Sessions(sessions, sessionExpiryTs);
    this.memory.replaced();
  }

  apply(transaction: PointTransaction, bytes: Uint8Array): ShardResult {
    const { row } = this.ownership;
    if (row?.kind !== 'owner' || row.split === undefined || row.split.phase === 'purging')
      return this.run(transaction, bytes);
    const journaling = new JournalingTransaction(transaction, this.keys, row.split);
    const result = this.run(journaling, bytes);
    const [{ journalCount }, { owner }] = [journaling, this.ownership];
    if (owner?.split !== undefined && journalCount > owner.split.journalCount)
      this.putSpan(transaction, { ...owner, split: { ...owner.split, journalCount } });
    return result;
  }

  private run(transaction: PointTransaction, bytes: Uint8Array): ShardResult {
    const rows = new ShardRowsWriter(transaction, this.keys, this.memory, this.keepsDuplicates);
    const command = decodeCommand(bytes);
    const writtenTs = this.highestTs;
    if (!isUnordered(bytes) && !this.advanceTo(command)) return { kind: 'stale-timestamp', highestTs: this.highestTs };
    if ('work' in command && !this.ownership.admits(command.work)) return { kind: 'moved' };
    switch (command.kind) {
      case 'split':
        this.split(transaction, rows, command.step);
        return { kind: 'done' };
      case 'mutate':
        return this.mutate(rows, command, crc32(encodedMutationsOf(bytes)));
      case 'expire': {
        const owned = command.keys.filter((key) => this.ownership.owns(key));
        return { kind: 'keys-expired', locked: expire(rows, this.locks, owned, command.ts) };
      }
      case 'drop-range':
        if (command.epoch !== this.ownership.epoch) return { kind: 'moved' };
        // Old rows: before the cutover, a write does not move the row that it replaces, so it could not leave the drop's tombstone.
        if (this.keepsDuplicates) return { kind: 'range-dropped', ts: undefined };
        return dropRange(rows, this.locks, command, writtenTs);
      case 'forget-drops':
        invariant(command.throughTs <= rows.safePoint, 'safe-point-before-collection');
        if (this.mayForgetDrops)
          rows.putDrops(new Drops(this.keys.versions.drops.all.filter(({ ts }) => ts > command.throughTs)));
        return { kind: 'done' };
      case 'prepare':
      case 'stamped-prepare': {
        const prepTs = command.kind === 'prepare' ? this.highestTs : command.prepTs;
        const { outcome, changes } = prepare(rows, command.work, prepTs);
        const evaluated = evaluateIncrements(rows, changes);
        if (!Array.isArray(evaluated)) return evaluated;
        this.change(rows, evaluated, []);
        return outcome;
      }
      case 'commit-one-phase': {
        const { outcome, changes } = commitOnePhase(rows, command.work, command.commitTs);
        const evaluated = evaluateIncrements(rows, changes);
        if (Array.isArray(evaluated)) {
          this.change(rows, evaluated, command.otherShards ?? [this.shard]);
          return outcome;
        }
        // Invariant `unlogged-refusal-is-final`: a late copy of the request must not commit after the key has become a counter.
        const { txn, attempt } = command.work.attempt;
        this.change(rows, decide<Stored>(rows, this.shard, txn, { state: 'aborted', attempt }, []).changes, []);
        return evaluated;
      }
      case 'decide': {
        const { txn, proposal, participants } = command;
        if (this.isCollected(txn)) return { kind: 'collected' };
        const { outcome, changes } = decide<Stored>(rows, this.shard, txn, proposal, participants);
        this.change(rows, changes, participants);
        return { kind: 'record', record: outcome };
      }
      case 'resolve':
        if (this.isCollected(command.txn)) return { kind: 'resolved' };
        if (contradicts(rows.participation(command.txn), command.outcome)) return { kind: 'contradicted' };
        this.change(rows, resolve<Stored>(rows, command.txn, command.outcome), []);
        return { kind: 'resolved' };
      case 'hold':
        rows.putLimits(withProtection(this.limits, { readTs: command.readTs, untilTs: command.untilTs }));
        return { kind: 'done' };
      case 'raise-floor':
        rows.putLimits(raised(this.limits, command));
        for (const { lock } of this.locks.all()) invariant(!this.isCollected(lock.txn), 'horizon-respects-locks');
        return { kind: 'done' };
      case 'collect':
        this.collect(rows, command);
        return { kind: 'done' };
      case 'overwrite':
        this.overwrite(transaction, rows, command.rows);
        return { kind: 'done' };
    }
  }

  keysRead(bytes: Uint8Array): Buffer[] {
    const { versions } = this.keys;
    const command = decodeCommand(bytes);
    if (command.kind === 'mutate') return writesOf(command.batch.mutations).map(({ key }) => versions.rowOf(key));
    if (command.kind === 'expire') return command.keys.map((key) => versions.rowOf(key));
    if (command.kind === 'collect') return command.versions.flatMap((id) => rowsOfRemoval(versions, id));
    if (!('work' in command)) return [];
    return [...command.work.reads, ...command.work.writes].map(({ key }) => versions.rowOf(keyBytes(key)));
  }

  finish(transaction: PointTransaction): void {
    if (this.highestTs === 0n) return;
    const watermarks = { highestTs: this.highestTs, sessionExpiryTs: this.sessions.expiryTs };
    new ShardRowsWriter(transaction, this.keys, this.memory).putWatermarks(watermarks);
  }

  committed(): void {
    for (const event of this.events.splice(0)) this.locksChanged(event);
  }

  /**
   * Advances the highest applied timestamp to the command's timestamp.
   * @returns false if the command's timestamp is too low. Throwing instead would crash every replica on each log replay.
   */
  private advanceTo(command: ShardCommand): boolean {
    switch (command.kind) {
      case 'mutate':
        return this.advance(command.firstTs, command.batch.mutations.length);
      case 'expire':
      case 'drop-range':
        return this.advance(command.ts, 1);
      case 'forget-drops':
      case 'hold':
      case 'raise-floor':
      case 'collect':
      case 'overwrite':
      case 'split':
      case 'prepare':
        return true;
      case 'stamped-prepare':
        return this.advance(command.prepTs, 1);
      case 'commit-one-phase':
        return this.advance(command.commitTs, 1);
      case 'decide':
      case 'resolve': {
        // A commit may lie below the highest timestamp: its locks have kept other writes away from its keys.
        const decision = command.kind === 'decide' ? command.proposal : command.outcome;
        const holdsLocks = this.locks.prepared(command.txn) !== undefined;
        if (holdsLocks && decision.state === 'committed') this.advance(decision.commitTs, 1);
        return true;
      }
    }
  }

  private advance(firstTs: Timestamp, count: number): boolean {
    if (firstTs <= this.highestTs) return false;
    this.highestTs = firstTs + BigInt(count - 1);
    return true;
  }

  private mutate(rows: ShardRowsWriter, command: ShardCommand & { kind: 'mutate' }, checksum: number): ShardResult {
    const { firstTs, sessionExpiryTs, batch } = command;
    const { session: id, owner, sequence, mutations } = batch;
    for (const expired of this.sessions.collect(sessionExpiryTs)) rows.dropSession(expired);
    let session = this.sessions.admit({ id, owner }, sequence, checksum, mutations.length);
    if (session === 'new') {
      // Invariant `repeats-come-before-ownership`: the session stays here, and answers for a batch that ran before the split.
      const runnable = this.ownership.runnable(mutations);
      if (runnable.length === 0) return { kind: 'moved' };
      const results = mutate(rows, this.locks, runnable, firstTs, command.claimed && new Set(command.claimed));
      session = { id, owner, sequence, checksum, firstTs, results };
      this.sessions.record(session);
      rows.putSession(session);
    }
    if (typeof session === 'string') return { kind: 'session-refused', refusal: session };
    return { kind: 'mutated', firstTs: session.firstTs, results: session.results };
  }

  private collect(rows: ShardRowsWriter, { versions, txns, sessionExpiryTs }: Garbage): void {
    invariant(
      versions.every(({ version }) => version <= rows.safePoint),
      'safe-point-before-collection',
    );
    invariant(
      txns.every((txn) => this.isCollected(txn)),
      'safe-point-before-collection',
    );
    const mayBeShared = this.ownership.row !== undefined;
    for (const id of versions) {
      // All copies of a deleted definition must keep one version, or no transaction that has read one copy could write the others.
      if (mayBeShared && isDefinitionKey(id.key) && rows.newestVersion(keyText(id.key)) === id.version) continue;
      rows.dropVersion(id);
    }
    for (const txn of txns) rows.dropTxn(txn);
    for (const session of this.sessions.collect(sessionExpiryTs, COLLECTED_SESSIONS_MAX)) rows.dropSession(session);
  }

  private split(transaction: PointTransaction, rows: ShardRowsWriter, step: SplitStep): void {
    const next = afterStep(this.ownership.row, step, this.locks);
    if (next === undefined) return;
    const { row } = this.ownership;
    if (step.kind === 'inherit' && row !== undefined)
      invariant(row.kind === 'receiver' && row.asOf <= step.asOf, 'copies-never-go-back');
    this.putSpan(transaction, next);
    if (step.kind === 'purge') for (const row of step.rows) transaction.remove(this.keys.row(row));
    if (step.kind !== 'inherit') return;
    if (next.kind === 'owner') {
      this.highestTs = later(this.highestTs, next.origin?.ts ?? 0n);
      rows.putLimits(
        raised(this.limits, { safePoint: step.safePoint, cutoverTs: step.cutoverTs, horizon: 0n, clockTs: 0n }),
      );
    }
    this.overwrite(transaction, rows, step.rows);
  }

  private putSpan(transaction: PointTransaction, row: SpanRow): void {
    const bytes = encodeSpanRow(row);
    transaction.put(this.keys.span, bytes);
    this.loadSpan(bytes);
  }

  private loadSpan(stored: Buffer | undefined): void {
    this.ownership = new Ownership(stored && decodeSpanRow(stored));
    const span = this.ownership.owner?.span;
    this.keys.versions.window = span && windowOf(span);
  }

  /** Writes stored rows, and updates all that this replica keeps of them in memory (invariant `apply-depends-on-the-log`). */
  private overwrite(transaction: PointTransaction, rows: ShardRowsWriter, writes: readonly RowWrite[]): void {
    let { expiryTs } = this.sessions;
    const sessions = new Map(this.sessions.all().map((session) => [keyText(this.keys.session(session)), session]));
    for (const { key, value } of writes) {
      const stored = this.keys.row(key);
      if (value === undefined) transaction.remove(stored);
      else transaction.put(stored, value);
      switch (key[0]) {
        case ROWS.dispute:
          this.dispute = Dispute.decode(this.shard, transaction.get(this.keys.row(DISPUTE_ROW)));
          break;
        case ROWS.sessions:
          if (value === undefined) sessions.delete(keyText(stored));
          else sessions.set(keyText(stored), decodeSession(value));
          break;
        case ROWS.prepared: {
          const { txn } =
            [...this.locks.all()].find(({ lock }) => stored.equals(this.keys.txn(ROWS.prepared, lock.txn)))?.lock ?? {};
          if (txn !== undefined) this.updateLocks(txn, WORKING);
          const prepared = value && decodePrepared(value);
          if (prepared !== undefined) this.updateLocks(prepared.lock.txn, prepared);
          break;
        }
        case ROWS.watermarks:
          ({ highestTs: this.highestTs, sessionExpiryTs: expiryTs } = rows.watermarks());
          break;
        case ROWS.limits:
          this.memory.limits = rows.storedLimits();
          break;
        case ROWS.span:
          this.loadSpan(transaction.get(this.keys.span));
          break;
        case ROWS.versions:
          if (stored.equals(this.keys.versions.keys.drops)) this.keys.versions.loadDrops(transaction);
          break;
        case ROWS.keysByDeadline:
          this.keys.deadlines.invalidate();
          break;
        case undefined:
        default:
      }
    }
    this.sessions = new Sessions([...sessions.values()], expiryTs);
    this.memory.replaced();
  }

  /** Writes the changes that a step of two-phase commit has produced. */
  private change(rows: ShardRowsWriter, changes: readonly Change<Stored>[], participants: readonly ShardId[]): void {
    for (const change of changes) {
      rows.change(change, participants);
      if (change.kind === 'participation') this.updateLocks(change.txn, change.state);
    }
  }

  private updateLocks(txn: TxnHandle, state: ParticipantState): void {
    const before = this.locks.prepared(txn);
    if (state.phase === 'prepared') {
      this.locks.add(state);
      this.events.push({ kind: 'prepared', lock: state.lock });
    } else if (before !== undefined) {
      this.locks.remove(before);
      this.events.push({ kind: 'released', lock: before.lock });
    }
  }
}
