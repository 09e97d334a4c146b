import {
  addToCounter,
  bounded,
  checkExpiry,
  checkInteger,
  checkTtl,
  contains,
  counterError,
  expires,
  type Expiry,
  type Footprint,
  isCountedKey,
  type ReadRange,
  type ReadVersion,
  type Row,
  ROW_BYTES_MIN,
  type ScanRange,
  tooManyRows,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEYS_MAX,
  TRANSACTION_RANGES_MAX,
  TRANSACTION_ROWS_MAX,
  TTL_MS_MAX,
  withVisibleStart,
  type Write,
} from '@synod/messages';
import { deadlineAt, LOGICAL_BITS } from '@synod/metadata';
import {
  type Bytes,
  keyBytes,
  limitOf,
  rangeOf,
  type RangeOptions,
  type ShardRequestOptions,
  valueBytes,
  type VersionedValue,
} from '@synod/routing';
import { type Call, compareBytes, successor, SynodError, tooLarge, UNLIMITED } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { OwnWrites } from './own-writes';
import { joinedRange, type MayScan, mergedRanges } from './read-ranges';
import type { SnapshotReader } from './snapshot-reader';
import type { TransactionClaims } from './transaction-claims';

/**
 * Key as a transaction sees it. After a write of the transaction itself, the version is 0, and a time to live counts from the read
 * timestamp, because the commit timestamp is still open.
 */
export type TransactionRow = Row;

/** Page of a scan in a transaction. */
export interface TransactionPage {
  /** Rows in the order of the scan. */
  readonly rows: readonly TransactionRow[];
  /** Value of `after` for the next page; undefined if the range has no more rows. */
  readonly after: Buffer | undefined;
}

export interface ReadOptions {
  /** Whether to wait for a turn at the key before reading it. */
  readonly lock?: boolean | undefined;
}

/** Keys that travel in one read, and their values. */
interface Round {
  readonly keys: Buffer[];
  readonly values: Promise<VersionedValue[]>;
}

/** Maximum number of tries to move the snapshot, which concurrent reads can prevent. */
const MOVES_MAX = 3;

/** Running transaction. The user's function receives it as an argument. */
export interface Transaction {
  /** Timestamp at which the transaction reads. A locking read may raise it; all earlier reads then hold at the new timestamp too. */
  readonly readTs: Timestamp;
  /** Returns the value of a key at `readTs`, or undefined if the key does not exist. The transaction sees its own writes. */
  get(key: Bytes, options?: ReadOptions): Promise<Buffer | undefined>;
  /** Reads as `get` does, and returns the version and the deadline too. */
  getRow(key: Bytes, options?: ReadOptions): Promise<TransactionRow | undefined>;
  /** Returns the values of several keys, in the order of the keys. */
  getMany(keys: readonly Bytes[], options?: ReadOptions): Promise<(Buffer | undefined)[]>;
  /** Returns one page of a range, including this transaction's own writes. These writes do not count towards the page's row limit. */
  scan(options: RangeOptions): Promise<TransactionPage>;
  /** Buffers a write in memory. The write takes effect when the transaction commits. */
  put(key: Bytes, value: Bytes, expiry?: Expiry): void;
  delete(key: Bytes): void;
  /** Adds to a key's integer at the commit, without reading the key. */
  increment(key: Bytes, by: number, ttlMs?: number): void;
  /** Reports whether a key that the transaction has read has this deadline. A write with it keeps a deadline, and sets no new one. */
  hasRead(deadline: Timestamp): boolean;
}

/**
 * Client side of one transaction attempt. Reads keys from one snapshot, and keeps writes in memory until the commit.
 * Source: Kung & Robinson, "On Optimistic Methods for Concurrency Control", TODS 1981.
 */
export class BufferedTransaction implements Transaction {
  private readonly seen = new Map<string, Promise<VersionedValue>>();
  private readonly versions = new Map<string, ReadVersion>();
  private readonly buffered = new Map<string, Write>();
  /** Result of `ownWrites` until the next write. */
  private own: OwnWrites | undefined;
  private bytes = 0;
  /** Number of distinct rows that were read or written, and of those among them that count as keys. */
  private rowCount = 0;
  private keyCount = 0;
  private ranges: ReadRange[] = [];
  /** Reads that were requested together and have not been sent yet. */
  private round: Round | undefined;
  private ended = false;
  /** Whether the function has used a collection or an index that is newer than the snapshot. It then runs again. */
  needsNewerDefinition = false;
  /** Whether the application has seen `readTs`, and may take it for the name of the state that it reads. */
  isReadTsShown = false;
  /** Ranges that the scans have asked for, or that they were merged into. */
  scanned: ScanRange[] = [];
  /** Keys that the transaction has read after their deadline. */
  private readonly expired: { readonly key: Buffer; readonly deadline: Timestamp }[] = [];
  /** Deadlines of the keys that the transaction has read, in milliseconds. */
  private deadlinesMs: Set<bigint> | undefined;
  /** Keys that were claimed when they were read. */
  private readonly contended: Buffer[] = [];
  /** Locking reads that were requested together and have not asked for their claims yet. */
  private lockRound: { readonly keys: Buffer[]; readonly done: Promise<void> } | undefined;
  private lastLock: Promise<unknown> | undefined;
  private fetches = 0;
  private readBytes = 0;
  /** Called with the size of all values read so far, and of the rows of a large transaction. If it throws, the read or write fails. */
  admitBytes: ((bytes: number) => void) | undefined;
  /** Called after the function has returned. It may read, and fails the transaction if it throws. */
  beforeCommit: (() => Promise<void>) | undefined;
  /** Replaces a stored row by the one that the transaction must see. */
  protected readonly overlay?: (key: Buffer, stored?: TransactionRow) => TransactionRow | undefined;

  constructor(
    private readonly reader: Pick<SnapshotReader, 'read' | 'scan'>,
    private snapshotTs: Timestamp,
    private readonly limits: ShardRequestOptions,
    /** Absent in a read-only transaction, whose snapshot never moves. */
    private readonly claims?: Pick<TransactionClaims, 'lock' | 'holds'>,
  ) {}

  get readTs(): Timestamp {
    return this.snapshotTs;
  }

  get isReadOnly(): boolean {
    return this.claims === undefined;
  }

  /** Size of the buffered writes, and number of rows in use. */
  get size(): { readonly writtenBytes: number; readonly rowCount: number } {
    return { writtenBytes: this.bytes, rowCount: this.rowCount };
  }

  get call(): Call {
    return this.limits.call ?? UNLIMITED;
  }

  async get(key: Bytes, options?: ReadOptions): Promise<Buffer | undefined> {
    return (await this.getRow(key, options))?.value;
  }

  async getRow(key: Bytes, options?: ReadOptions): Promise<TransactionRow | undefined> {
    this.checkOpen();
    const bytes = keyBytes(key);
    const text = name(bytes);
    const own = this.buffered.get(text);
    if (own !== undefined && own.by === undefined) return this.rowAfter(own, undefined);
    if (options?.lock === true && this.claims?.holds(bytes) === false) {
      await this.lock(bytes, this.claims);
      this.checkOpen();
    }
    const { value, version, deadline } = await (this.seen.get(text) ?? this.fetch(bytes, text));
    const stored = value && { key: bytes, value, version, deadline };
    const row = this.overlay === undefined ? stored : this.overlay(bytes, stored);
    return own === undefined ? row : this.rowAfter(own, row);
  }

  getMany(keys: readonly Bytes[], options?: ReadOptions): Promise<(Buffer | undefined)[]> {
    return Promise.all(keys.map((key) => this.get(key, options)));
  }

  /** @param own writes that the page shows. Pass the same `ownWrites()` for all pages of an iteration. */
  async scan(options: RangeOptions, own: Pick<OwnWrites, 'within'> = this.ownWrites()): Promise<TransactionPage> {
    this.checkOpen();
    const { readTs } = this;
    const { reverse = false, keysOnly = false, hidden } = options;
    const range = withVisibleStart(rangeOf(options), hidden);
    this.scanned.push(bounded(range));
    const limit = limitOf(options);
    const { rows: stored, more } = await this.reader.scan(range, limit, readTs, {
      ...this.limits,
      reverse,
      keysOnly,
      hidden,
    });
    for (const { key, deadline } of stored) this.noteDeadline(key, deadline);
    const after = more ? stored.at(-1)?.key : undefined;
    // Changes beyond this page are no conflict.
    const read =
      after === undefined ? range : reverse ? { ...range, start: after } : { ...range, end: successor(after) };
    this.addRange({ ...bounded(read), readTs });
    const merged = new Map<string, TransactionRow | undefined>(stored.map((row) => [name(row.key), row]));
    for (const write of own.within(read)) {
      const before = merged.get(name(write.key));
      merged.set(name(write.key), this.rowAfter(write, keysOnly ? before && { deadline: before.deadline } : before));
    }
    const rows = [...merged.values()].filter((row) => row !== undefined);
    return { rows: rows.sort((a, b) => (reverse ? byKey(b, a) : byKey(a, b))), after };
  }

  put(key: Bytes, value: Bytes, expiry?: Expiry): void {
    const write = { key: keyBytes(key), value: valueBytes(value) };
    this.write(expiry === undefined ? write : { ...write, ttlMs: expiry.ttlMs, deadline: expiry.deadline });
  }

  delete(key: Bytes): void {
    this.write({ key: keyBytes(key), value: undefined });
  }

  increment(key: Bytes, by: number, ttlMs?: number): void {
    checkInteger(by, 'the increment');
    checkTtl(ttlMs, 'ttl_ms');
    const write = { key: keyBytes(key), value: undefined, by, ttlMs };
    const before = this.buffered.get(name(write.key));
    if (before === undefined) return this.write(write);
    const kept = expires(before) ? before : { ...before, ttlMs };
    if (before.by === undefined) return this.write({ ...kept, value: applied(write, before.value) });
    if (!Number.isSafeInteger(before.by + by)) throw counterError(write.key, 'too-large');
    this.write({ ...kept, by: before.by + by });
  }

  /** Returns a key that the transaction has read during another transaction's turn, and writes. Its commit would almost surely fail. */
  contendedKey(): Buffer | undefined {
    return this.contended.find((key) => this.buffered.has(name(key)) && this.claims?.holds(key) === false);
  }

  /** Returns the keys that the transaction has read although their deadline is at or below `ts`. `ts` must not exceed `readTs`. */
  keysExpiredAt(ts: Timestamp): Buffer[] {
    return this.expired.filter(({ deadline }) => deadline <= ts).map(({ key }) => key);
  }

  hasRead(deadline: Timestamp): boolean {
    return this.deadlinesMs?.has(deadline >> LOGICAL_BITS) === true;
  }

  /** Returns the writes so far. */
  writes(): Write[] {
    return [...this.buffered.values()];
  }

  /** Returns the writes so far, for scans. */
  ownWrites(): OwnWrites {
    return (this.own ??= new OwnWrites(this.writes()));
  }

  /** Makes all further reads and writes fail. */
  end(): void {
    this.ended = true;
  }

  /** Returns the transaction's reads and writes so far. The writes are in key order. */
  footprint(): Footprint {
    const writes = this.writes().sort(byKey);
    return { reads: [...this.versions.values()], ranges: [...this.ranges], writes };
  }

  /** Merges the ranges that a commit has no room for. The function must have ended. */
  mergeRanges(mayScan: MayScan): void {
    const merged = mergedRanges(this.ranges, mayScan);
    const isCovered = ({ start, end }: ScanRange): boolean =>
      merged.some((range) => contains(range, start) && end.compare(range.end) <= 0);
    this.ranges = merged;
    // The turn after a conflict must cover the closed gaps, or their writers could starve the transaction.
    if (merged.length <= TRANSACTION_RANGES_MAX)
      this.scanned = [...merged, ...this.scanned.filter((range) => !isCovered(range))];
  }

  private noteDeadline(key: Buffer, deadline: Timestamp | undefined): void {
    if (deadline !== undefined && deadline <= this.readTs && !this.isReadOnly) this.expired.push({ key, deadline });
  }

  /** Records a page that was read. The pages of one iteration become one range. */
  private addRange(page: ReadRange): void {
    // A search among thousands, as for a large feed, would take quadratic time. The commit merges those.
    const searched = this.ranges.length > TRANSACTION_RANGES_MAX ? [] : this.ranges;
    const index = searched.findLastIndex(({ start, end }) => end.equals(page.start) || start.equals(page.end));
    const known = this.ranges[index];
    const joined = known && joinedRange(known, page);
    if (joined === undefined) this.ranges.push(page);
    else this.ranges[index] = joined;
  }

  /** Returns the row that one of the transaction's own writes leaves. */
  protected rowAfter(write: Write, before: Partial<TransactionRow> | undefined): TransactionRow | undefined {
    const value = applied(write, before?.value);
    const kept = write.by === undefined ? undefined : before?.deadline;
    const deadline = kept ?? (write.ttlMs === undefined ? write.deadline : deadlineAt(this.readTs, write));
    return value && { key: write.key, value, version: 0n, deadline };
  }

  /** Reads a key from its shard. Reads that the caller starts together are batched into one request per shard. */
  private fetch(key: Buffer, text: string): Promise<VersionedValue> {
    this.countRow(key, text);
    this.fetches++;
    if (this.round === undefined || this.round.keys.length === TRANSACTION_KEYS_MAX) this.round = this.newRound();
    const index = this.round.keys.push(key) - 1;
    const value = this.round.values.then(
      (values) => {
        const found = values[index] as VersionedValue;
        this.versions.set(text, { key, version: found.version });
        this.noteDeadline(key, found.deadline);
        if (found.deadline !== undefined) (this.deadlinesMs ??= new Set()).add(found.deadline >> LOGICAL_BITS);
        if (found.claimed) this.contended.push(key);
        return found;
      },
      (error: unknown) => {
        this.seen.delete(text); // The caller may ask for the key again.
        if (!this.buffered.has(text)) this.forgetRow(key);
        throw error;
      },
    );
    this.seen.set(text, value);
    return value;
  }

  /** Claims a key, and moves the snapshot behind the grant. Keys that the caller asks for together are claimed together, in order. */
  private lock(key: Buffer, claims: Pick<TransactionClaims, 'lock'>): Promise<void> {
    if (this.lockRound === undefined) {
      const keys: Buffer[] = [];
      const done = Promise.resolve(this.lastLock).then(async () => {
        this.lockRound = undefined;
        const ts = this.ended ? undefined : await claims.lock(keys);
        if (ts !== undefined) await this.moveSnapshot(ts);
      });
      this.lockRound = { keys, done };
      this.lastLock = done.catch(() => undefined);
    }
    this.lockRound.keys.push(key);
    return this.lockRound.done;
  }

  /**
   * Moves the snapshot to a later timestamp if every read so far has the same result there (invariant `one-snapshot-per-attempt`).
   * Otherwise the attempt goes on with its old snapshot, and the commit finds out whether it must run again.
   * Source: Riegel, Felber & Fetzer, "A Lazy Snapshot Algorithm with Eager Validation", DISC 2006.
   */
  private async moveSnapshot(ts: Timestamp): Promise<void> {
    for (let move = 0; move < MOVES_MAX && this.scanned.length === 0; move++) {
      const { fetches } = this;
      await Promise.allSettled(this.seen.values());
      const earlier = [...this.versions.values()];
      const keys = earlier.map(({ key }) => key);
      if (keys.length > TRANSACTION_KEYS_MAX) return;
      const later = keys.length === 0 ? [] : await this.reader.read(keys, ts, this.limits);
      if (earlier.some(({ version }, index) => later[index]?.version !== version)) return;
      if (fetches !== this.fetches || this.scanned.length > 0 || this.ended) continue;
      this.snapshotTs = ts;
      return;
    }
  }

  private newRound(): Round {
    const keys: Buffer[] = [];
    const send = (): Promise<VersionedValue[]> => {
      if (this.round?.keys === keys) this.round = undefined;
      return this.reader.read(keys, this.readTs, this.limits, this.admitBytes && ((values) => this.admit(values)));
    };
    return { keys, values: Promise.resolve().then(send) };
  }

  /** Asks for the memory of the rows so far, and of values that are about to be kept. */
  private admit(values: readonly VersionedValue[]): void {
    const bytes = values.reduce((sum, { value }) => sum + (value?.length ?? 0), this.readBytes);
    this.admitBytes?.(bytes + Math.max(0, this.rowCount - TRANSACTION_KEYS_MAX) * ROW_BYTES_MIN);
    this.readBytes = bytes;
  }

  checkOpen(): void {
    if (!this.ended) return;
    throw new SynodError(
      'failed-precondition',
      'the transaction has ended; await all of its calls before its function returns',
    );
  }

  /** Buffers a write whose key and value are checked, and which the caller does not change afterwards. */
  write(write: Write): void {
    this.checkOpen();
    checkExpiry(write, 'the write');
    if (write.deadline !== undefined && (write.deadline - this.readTs) >> LOGICAL_BITS > TTL_MS_MAX)
      throw new SynodError('invalid-argument', 'the deadline of the key lies more than 100 years ahead');
    const text = name(write.key);
    const before = this.buffered.get(text);
    const bytes = this.bytes - sizeOf(before) + sizeOf(write);
    if (bytes > TRANSACTION_BYTES_MAX) {
      throw tooLarge(`the transaction writes ${bytes} bytes: at most ${TRANSACTION_BYTES_MAX}`);
    }
    this.countRow(write.key, text);
    this.bytes = bytes;
    this.buffered.set(text, write);
    this.own = undefined;
  }

  /** Buffers writes of different keys: all of them, or none if one is refused. */
  writeAll(writes: readonly Write[]): void {
    const { bytes, keyCount, rowCount } = this;
    const replaced = writes.map(({ key }) => this.buffered.get(name(key)));
    try {
      for (const write of writes) this.write(write);
      if (this.rowCount > TRANSACTION_KEYS_MAX) this.admit([]);
    } catch (error) {
      for (const { key } of writes) this.buffered.delete(name(key));
      for (const write of replaced) if (write !== undefined) this.buffered.set(name(write.key), write);
      this.bytes = bytes;
      this.keyCount = keyCount;
      this.rowCount = rowCount;
      throw error;
    }
  }

  private countRow(key: Buffer, text: string): void {
    if (this.seen.has(text) || this.buffered.has(text)) return;
    const keyCount = this.keyCount + Number(isCountedKey(key));
    if (keyCount > TRANSACTION_KEYS_MAX) {
      const advice = 'use several transactions';
      throw tooLarge(`the transaction uses ${keyCount} keys and records: at most ${TRANSACTION_KEYS_MAX}; ${advice}`);
    }
    if (this.rowCount === TRANSACTION_ROWS_MAX) throw tooManyRows(this.rowCount + 1);
    this.keyCount = keyCount;
    this.rowCount++;
  }

  private forgetRow(key: Buffer): void {
    this.keyCount -= Number(isCountedKey(key));
    this.rowCount--;
  }
}

/** Converts a key into a string with one character for each byte. Different keys have different strings. */
function name(key: Buffer): string {
  return key.toString('latin1');
}

/** Returns the value of a key after a write. */
function applied({ key, value, by }: Write, before: Buffer | undefined): Buffer | undefined {
  if (by === undefined) return value;
  const sum = addToCounter(before, by);
  if (typeof sum === 'string') throw counterError(key, sum);
  return Buffer.from(String(sum));
}

function sizeOf(write: Write | undefined): number {
  return write === undefined ? 0 : write.key.length + (write.value?.length ?? 0);
}

function byKey(a: Write, b: Write): number {
  return compareBytes(a.key, b.key);
}
