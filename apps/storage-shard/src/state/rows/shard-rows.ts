import { invariant } from '@synod/invariant';
import { dependentsOf, expires, isOrderedKey } from '@synod/messages';
import { deadlineAt } from '@synod/metadata';
import {
  type Drop,
  type Drops,
  garbageBelow,
  type GarbagePage,
  mergedPage,
  type MergedPageOptions,
  removeVersion,
  type ScanPage,
  type StoredPageOptions,
  storedPages,
  type StoredReading,
  type StoredVersions,
  type Version,
  VersionCursor,
  type VersionId,
  Versions,
} from '@synod/table-engine';
import {
  ByteReader,
  ByteWriter,
  type KeyRange,
  type PointReader,
  type PointStore,
  readRange,
  type StoredValue,
  successor,
  type PointTransaction,
} from '@synod/runtime';
import {
  beganBefore,
  datedTxnId,
  type DecisionRecord,
  type Key,
  type Lock,
  type ParticipantState,
  type ShardView,
  type Timestamp,
  type TxnHandle,
  UNDECIDED,
  WORKING,
  type Decision,
  type Change,
  type ShardId,
} from '@synod/two-phase-commit';
import { DeadlineIndex } from './deadline-index';
import { decodeLimits, encodeLimits, type GcLimits, NO_LIMITS } from './gc-limits';
import { keyBytes } from './key-text';
import { LockTable, type Prepared } from './lock-table';
import {
  decodeDecision,
  decodeIntent,
  decodePrepared,
  decodeSession,
  decodeStoredDecision,
  decodeWatermarks,
  encodeDecision,
  encodeIntent,
  encodePrepared,
  encodeSession,
  encodeStoredDecision,
  encodeWatermarks,
  readHandle,
  type StoredDecision,
  type Value,
  type Watermarks,
  writeHandle,
  type Stored,
} from './row-codec';
import type { Session, SessionName } from './sessions';

/**
 * Kinds of rows of a shard. The key of each row starts with the shard's prefix. The next byte is the number of the row's kind. These
 * numbers are part of the disk format and are never reused.
 *
 * | number | rest of the key | value |
 * | --- | --- | --- |
 * | 1 | encoded user key, inverted commit timestamp (newest first) | version in folder format 1; converted at startup |
 * | 2 | user key | intent: lock with an uncommitted value |
 * | 3 | user key | Old rows: shared locks of folder format 1; ignored |
 * | 4 | transaction id, anchor shard | locked keys and attempt of a prepared transaction |
 * | 5 | transaction id, anchor shard | outcome of a finished transaction, to reject late requests |
 * | 6 | transaction id, anchor shard | decision record; only at the anchor shard |
 * | 7 | session id, owner if any | latest batch of the session, with its results |
 * | 8 | nothing | watermarks |
 * | 9 | nothing | safe point, horizon, protected timestamps and cutover |
 * | 13 | deadline, user key | nothing; see `DeadlineIndex` |
 * | 14 | user key | deadline of the key's row of kind 13 |
 * | 15 | nothing | open dispute; see `Dispute` |
 * | 16 | key of a disputed row | the row on each replica; see `Evidence` |
 * | 17 | nothing | span and unfinished split; see `SpanRow` |
 * | 18 | index of the entry | key of a row that has changed during a split |
 * | 32 | see `Versions` | committed values, deletions and dropped ranges |
 */
export const ROWS = {
  formerVersions: 1,
  intents: 2,
  prepared: 4,
  ended: 5,
  decisions: 6,
  sessions: 7,
  watermarks: 8,
  limits: 9,
  keysByDeadline: 13,
  deadlinesByKey: 14,
  dispute: 15,
  evidence: 16,
  span: 17,
  journal: 18,
  versions: 32,
} as const;

/** Approximate maximum size of a scan page, so that the page fits into one message. */
const PAGE_BYTES_MAX = 1 << 20;

/** Builds the store keys for the rows of one shard. */
export class RowKeys {
  readonly deadlines: DeadlineIndex;
  readonly versions: Versions;
  readonly watermarks: Buffer;
  readonly limits: Buffer;
  readonly span: Buffer;

  /** @param prefix prefix of all keys of the shard in the store */
  constructor(private readonly prefix: Buffer) {
    this.deadlines = new DeadlineIndex(
      this.start(ROWS.keysByDeadline).finish(),
      this.start(ROWS.deadlinesByKey).finish(),
    );
    this.versions = new Versions(this.start(ROWS.versions).finish());
    this.watermarks = this.start(ROWS.watermarks).finish();
    this.limits = this.start(ROWS.limits).finish();
    this.span = this.start(ROWS.span).finish();
  }

  /** Returns the store key of a row. `inShard` begins with the row's kind. */
  row(inShard: Buffer): Buffer {
    return Buffer.concat([this.prefix, inShard]);
  }

  /** Returns a store key without the shard's prefix. */
  inShard(stored: Buffer): Buffer {
    return stored.subarray(this.prefix.length);
  }

  intent(key: Key): Buffer {
    return this.start(ROWS.intents).raw(keyBytes(key)).finish();
  }

  session({ id, owner }: SessionName): Buffer {
    const to = this.start(ROWS.sessions).int64(id);
    return (owner === undefined ? to : to.int64(owner)).finish();
  }

  txn(kind: number, txn: TxnHandle): Buffer {
    return writeHandle(this.start(kind), txn).finish();
  }

  /** Returns the key range of the rows of all transactions that began in `[fromTs, toTs)`, according to the timestamps in their ids. */
  datedTxns(kind: number, fromTs: Timestamp, toTs: Timestamp): KeyRange {
    const bound = (ts: Timestamp): Buffer => this.txn(kind, { id: datedTxnId(ts), anchor: 0 });
    return { start: bound(fromTs), end: bound(toTs) };
  }

  /** Decodes the transaction handle from the key of a row. */
  txnOf(stored: Buffer): TxnHandle {
    return readHandle(new ByteReader(stored.subarray(this.prefix.length + 1), 'key of a transaction'));
  }

  /** Range of all rows of the shard. */
  get whole(): KeyRange {
    return { start: this.prefix, end: this.start(0xff).finish() };
  }

  all(kind: number): KeyRange {
    return { start: this.start(kind).finish(), end: this.start(kind + 1).finish() };
  }

  private start(kind: number): ByteWriter {
    return new ByteWriter().raw(this.prefix).byte(kind);
  }
}

/** Observer of a replica's versions. It is called while a command is applied, and must not change the replica. */
export interface VersionListener {
  written(key: Uint8Array, ts: Timestamp): void;
  /** Called for a drop, in place of `written` for each of its keys. */
  dropped(drop: Drop): void;
  /** Called when rows have changed without `written`: at startup, by a snapshot, or by the settlement of a dispute. */
  replaced(): void;
}

/** State that a replica keeps in memory beside its rows. */
export class ShardMemory {
  readonly locks = new LockTable();
  /** In-memory copy of the row that stores the garbage-collection limits. */
  limits = NO_LIMITS;
  /** Number of versions written since the replica started. Not replicated. */
  versionsWritten = 0;
  /** Total size of the written values, in bytes. */
  bytesWritten = 0;
  /** Number of calls of `replaced`. */
  replacements = 0;
  /** Number of drops since the replica started. */
  dropCount = 0;
  listener: VersionListener | undefined;
  /** Observer of each written version, while this replica measures quotas. It must not change the replica. */
  meter: ((key: Buffer, value: Value) => void) | undefined;

  /** Records that versions may have changed without being written; see `VersionListener.replaced`. */
  replaced(): void {
    this.replacements++;
    this.listener?.replaced();
  }
}

/** Replicated state of one shard, stored as rows in the node's store. Locks are looked up in memory. */
export class ShardRows implements ShardView {
  constructor(
    private readonly reader: PointReader,
    readonly keys: RowKeys,
    protected readonly memory: ShardMemory,
  ) {}

  get safePoint(): Timestamp {
    return this.memory.limits.safePoint;
  }

  get undatedTs(): Timestamp | undefined {
    return this.memory.limits.cutoverTs;
  }

  participation(txn: TxnHandle): ParticipantState {
    const prepared = this.memory.locks.prepared(txn);
    if (prepared !== undefined) return prepared;
    const ended = this.reader.get(this.keys.txn(ROWS.ended, txn));
    if (ended === undefined) return WORKING;
    const decision = decodeDecision(ended);
    return decision.state === 'committed'
      ? { phase: 'committed', attempt: decision.attempt, commitTs: decision.commitTs }
      : { phase: 'aborted', attempt: decision.attempt };
  }

  decision(txn: TxnHandle): DecisionRecord {
    return this.storedDecision(txn)?.record ?? UNDECIDED;
  }

  storedDecision(txn: TxnHandle): StoredDecision | undefined {
    const row = this.reader.get(this.keys.txn(ROWS.decisions, txn));
    return row === undefined ? undefined : decodeStoredDecision(row);
  }

  valueVersion(key: Key): Timestamp {
    return this.liveVersion(keyBytes(key));
  }

  newestVersion(key: Key): Timestamp {
    return this.keys.versions.newestTimestamp(this.reader, keyBytes(key)) ?? 0n;
  }

  intent(key: Key): Lock | undefined {
    return this.memory.locks.intent(key);
  }

  keysWithIntents(): Iterable<Key> {
    return this.memory.locks.keysWithIntents();
  }

  sharedLocks(key: Key): readonly Lock[] {
    return this.memory.locks.sharedLocks(key);
  }

  /** Returns the newest committed version of a key. The version may be a deletion. */
  newest(key: Uint8Array): Version | undefined {
    return this.keys.versions.newest(this.reader, key);
  }

  /** Returns the timestamp at which a key expires; undefined for a permanent or missing key. */
  newestDeadline(key: Uint8Array): Timestamp | undefined {
    return this.keys.versions.newestDeadline(this.reader, key);
  }

  /** Reports whether a key has an uncommitted value with a time to live or a deadline. */
  intentExpires(key: Key): boolean {
    const row = this.reader.get(this.keys.intent(key));
    return row !== undefined && expires(decodeIntent(row));
  }

  /** Returns the version of a key's value; 0 if the key does not exist. */
  liveVersion(key: Uint8Array): Timestamp {
    return this.keys.versions.liveTimestamp(this.reader, key) ?? 0n;
  }

  /** Returns the keys that expire together with a key. Only expiring rows of collections have any. */
  dependents(key: Buffer): Buffer[] {
    const row = isOrderedKey(key) ? this.newest(key) : undefined;
    return row?.deadline === undefined ? [] : (dependentsOf({ key, value: row.value }) ?? []);
  }

  storedLimits(): GcLimits {
    const row = this.reader.get(this.keys.limits);
    return row === undefined ? NO_LIMITS : decodeLimits(row);
  }

  watermarks(): Watermarks {
    const row = this.reader.get(this.keys.watermarks);
    return row === undefined ? { highestTs: 0n, sessionExpiryTs: 0n } : decodeWatermarks(row);
  }
}

/** Extension of `ShardRows` with range reads. Range reads are asynchronous, so they cannot be used while a log command is applied. */
export class ShardRowsReader extends ShardRows {
  constructor(
    readonly store: PointStore,
    keys: RowKeys,
    memory: ShardMemory,
  ) {
    super(store, keys, memory);
  }

  /** Returns the newest committed version of a key at or below `ts`. The version may be a deletion. */
  readAt(key: Uint8Array, ts: Timestamp): Promise<Version | undefined> {
    return this.keys.versions.readAt(this.store, key, ts);
  }

  /**
   * Returns a page of the keys in `[start, end)` that exist at `ts`, with their values. The page can be empty even if more keys follow.
   * Commands that are applied after this call do not change the page.
   * @param end undefined for no upper limit
   * @param slice see `PageOptions.slice`
   */
  page(
    start: Uint8Array,
    end: Uint8Array | undefined,
    ts: Timestamp,
    limit: number,
    slice?: Promise<void>,
  ): Promise<ScanPage> {
    return this.keys.versions.page(this.store, { start, end, timestamp: ts, limit, bytesMax: PAGE_BYTES_MAX, slice });
  }

  /** Returns a page of the keys of this shard and of other shards in the same store, merged into one order. */
  pageWith(others: readonly ShardRowsReader[], options: Omit<MergedPageOptions, 'bytesMax'>): Promise<ScanPage> {
    const sources = [this, ...others].map(({ keys }) => keys.versions);
    return mergedPage(this.store, sources, { ...options, bytesMax: PAGE_BYTES_MAX });
  }

  /** Returns pages whose rows stay in the memory of the store. */
  storedPages(
    wanted: readonly StoredPageOptions[],
    reading: Omit<StoredReading, 'bytesMax'>,
  ): Promise<StoredVersions[]> {
    return storedPages(this.store, this.keys.versions, wanted, { bytesMax: PAGE_BYTES_MAX, ...reading });
  }

  cursorAt(ts: Timestamp, prefix: Buffer, suffixes: readonly StoredValue[]): VersionCursor {
    return new VersionCursor(this.store, this.keys.versions, ts, prefix, suffixes);
  }

  /** Searches for old versions that are safe to delete. Reads at or above the safe point do not need them. */
  oldVersions(pageRows: number): AsyncGenerator<GarbagePage> {
    return garbageBelow(this.keys.versions, this.store, this.safePoint, pageRows);
  }

  /** Yields, in pages, the transactions that began in `[fromTs, toTs)`. Includes only those with a stored decision record or outcome. */
  async *endedTxns(fromTs: Timestamp, toTs: Timestamp, limit: number): AsyncGenerator<TxnHandle[]> {
    const { undatedTs } = this;
    // Old rows: the ids of folder format 1 are undated and random, so only a read of all rows finds them.
    const includesUndated = undatedTs !== undefined && fromTs <= undatedTs && undatedTs < toTs;
    const isWanted = (txn: TxnHandle): boolean =>
      beganBefore(txn, toTs, undatedTs) && !beganBefore(txn, fromTs, undatedTs);
    for (const kind of [ROWS.ended, ROWS.decisions]) {
      const range = includesUndated ? this.keys.all(kind) : this.keys.datedTxns(kind, fromTs, toTs);
      for (let start: Uint8Array | undefined = range.start; start !== undefined;) {
        const keys: Buffer[] = (await readRange(this.store, { start, end: range.end, limit })).map(({ key }) => key);
        const txns = keys.map((key) => this.keys.txnOf(key)).filter(isWanted);
        if (txns.length > 0) yield txns;
        const last = keys[limit - 1];
        start = last && successor(last);
      }
    }
  }

  /** Reads all transactions that are prepared at this shard and not finished. */
  async allPrepared(): Promise<Prepared[]> {
    return (await readRange(this.store, this.keys.all(ROWS.prepared))).map(({ value }) => decodePrepared(value));
  }

  async allSessions(): Promise<Session[]> {
    return (await readRange(this.store, this.keys.all(ROWS.sessions))).map(({ value }) => decodeSession(value));
  }
}

/** Writable view of a shard's rows within one store transaction. */
export class ShardRowsWriter extends ShardRows {
  constructor(
    private readonly transaction: PointTransaction,
    keys: RowKeys,
    memory: ShardMemory,
    private readonly keepsDuplicates = false,
  ) {
    super(transaction, keys, memory);
  }

  /** Writes one change that a step of two-phase commit has produced. */
  change(change: Change<Stored>, participants: readonly ShardId[]): void {
    const { transaction, keys } = this;
    switch (change.kind) {
      case 'participation':
        return this.putParticipation(change.txn, change.state);
      case 'decision': {
        const stored = encodeStoredDecision({ record: change.record, participants });
        return transaction.put(keys.txn(ROWS.decisions, change.txn), stored);
      }
      case 'put-intent':
        return transaction.put(keys.intent(change.key), encodeIntent(change.lock, change.value.value, change.value));
      case 'drop-intent':
        return transaction.remove(keys.intent(change.key));
      case 'commit-intent':
        return this.commitIntent(change.key, change.commitTs);
      case 'put-version': {
        const { key, commitTs, value } = change;
        return this.putVersion(keyBytes(key), commitTs, value.value, deadlineAt(commitTs, value));
      }
    }
  }

  putSession(session: Session): void {
    this.transaction.put(this.keys.session(session), encodeSession(session));
  }

  dropSession(name: SessionName): void {
    this.transaction.remove(this.keys.session(name));
  }

  putLimits(limits: GcLimits): void {
    this.memory.limits = limits;
    this.transaction.put(this.keys.limits, encodeLimits(limits));
  }

  dropVersion(id: VersionId): void {
    removeVersion(this.keys.versions, this.transaction, id);
  }

  /** @param added drop that is new among `drops`, if any */
  putDrops(drops: Drops, added?: Drop): void {
    this.keys.versions.putDrops(this.transaction, drops);
    if (added === undefined) return;
    this.memory.dropCount++;
    this.memory.listener?.dropped(added);
  }

  /** Removes the decision record and the outcome of a transaction. */
  dropTxn(txn: TxnHandle): void {
    for (const kind of [ROWS.ended, ROWS.decisions]) this.transaction.remove(this.keys.txn(kind, txn));
  }

  putWatermarks(watermarks: Watermarks): void {
    this.transaction.put(this.keys.watermarks, encodeWatermarks(watermarks));
  }

  /** Makes the uncommitted value of a key visible from `commitTs` on. */
  private commitIntent(key: Key, commitTs: Timestamp): void {
    const intent = this.transaction.get(this.keys.intent(key));
    invariant(intent !== undefined, 'prepared-keeps-its-intents');
    this.transaction.remove(this.keys.intent(key));
    const stored = decodeIntent(intent);
    this.putVersion(keyBytes(key), commitTs, stored.value, deadlineAt(commitTs, stored));
  }

  putVersion(key: Uint8Array, commitTs: Timestamp, value: Value, deadline?: Timestamp): void {
    this.memory.versionsWritten++;
    this.memory.bytesWritten += value?.length ?? 0;
    // Old rows: until the cutover, a cluster that began in store version 1 to 3 stores each value twice.
    this.keys.versions[this.keepsDuplicates ? 'putTwice' : 'put'](this.transaction, key, commitTs, value, deadline);
    this.memory.listener?.written(key, commitTs);
    this.memory.meter?.(Buffer.from(key.buffer, key.byteOffset, key.length), value);
    if (deadline !== undefined) this.keys.deadlines.set(this.transaction, key, deadline);
  }

  /** Removes a key from the index of deadlines. */
  dropDeadline(key: Uint8Array): void {
    this.keys.deadlines.remove(this.transaction, key);
  }

  private putParticipation(txn: TxnHandle, state: ParticipantState): void {
    const prepared = this.keys.txn(ROWS.prepared, txn);
    if (state.phase === 'prepared') return this.transaction.put(prepared, encodePrepared(state));
    this.transaction.remove(prepared);
    const ended = this.keys.txn(ROWS.ended, txn);
    if (state.phase === 'working') return this.transaction.remove(ended);
    const { attempt } = state;
    const decision: Decision =
      state.phase === 'committed'
        ? { state: 'committed', attempt, commitTs: state.commitTs }
        : { state: 'aborted', attempt };
    this.transaction.put(ended, encodeDecision(decision));
  }
}
