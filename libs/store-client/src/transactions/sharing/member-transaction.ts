import { rangeWith, type ScanRange, type Write } from '@synod/messages';
import type { RangeOptions, ShardRequestOptions, VersionedValue } from '@synod/routing';
import type { Timestamp } from '@synod/two-phase-commit';
import type { OwnWrites } from '../own-writes';
import type { SnapshotReader } from '../snapshot-reader';
import { BufferedTransaction, type TransactionPage, type TransactionRow } from '../transaction';
import { type JointFootprint, nameOf } from './joint-footprint';

type Reader = Pick<SnapshotReader, 'read' | 'scan'>;

/** State of the store for the next member of a shared commit. */
export interface SharedSnapshot {
  readonly readTs: Timestamp;
  /** Stored values that have been read at `readTs`, by the name of their key. */
  readonly values: Map<string, VersionedValue>;
  /** Writes of the members before. They do not change while a member runs. */
  readonly earlier: Pick<JointFootprint, 'writeOf' | 'within'>;
  /** Whether the commit holds no run of another member yet. */
  readonly isFirst: boolean;
}

/** The shared commit has taken the claims, and its snapshot never moves. */
const ALL_CLAIMED = { lock: () => Promise.resolve(undefined), holds: () => true };

/**
 * Run of a function within a shared commit. It sees the writes of earlier members. It also reads the stored rows below them, so its limits
 * and its footprint are those of a transaction that runs alone.
 */
export class MemberTransaction extends BufferedTransaction {
  private readonly earlier: SharedSnapshot['earlier'];
  private readonly isFirst: boolean;
  /** Whether the function has seen a version, a deadline or a sum that only the commit decides. */
  private hasSeenUndecided = false;

  constructor(reader: Reader, snapshot: SharedSnapshot, limits: ShardRequestOptions) {
    super(cached(reader, snapshot.values), snapshot.readTs, limits, ALL_CLAIMED);
    this.earlier = snapshot.earlier;
    this.isFirst = snapshot.isFirst;
  }

  /**
   * Whether the run must not count. Invariant `one-version-per-value`: the write of an earlier member has no version, because a later member
   * may replace it in the same commit. Only the first member may use the timestamp. It does not name the state that a later member reads,
   * and two members that build a key from it would overwrite each other.
   */
  get needsOwnCommit(): boolean {
    return this.hasSeenUndecided || (this.isReadTsShown && !this.isFirst);
  }

  override async scan(
    options: RangeOptions,
    own: Pick<OwnWrites, 'within'> = this.ownWrites(),
  ): Promise<TransactionPage> {
    const within = (range: ScanRange): Write[] => {
      const writes = this.earlier.within(range).filter(({ key }) => rangeWith(options.hidden ?? [], key) === undefined);
      for (const write of writes) this.meet(write, undefined);
      return [...writes.map(copyOf), ...own.within(range)];
    };
    const { rows, after } = await super.scan(options, { within });
    return { rows: rows.map((row) => (this.earlier.writeOf(row.key) ? this.withoutVersion(row) : row)), after };
  }

  protected override readonly overlay = (key: Buffer, stored?: TransactionRow): TransactionRow | undefined => {
    const write = this.earlier.writeOf(key);
    if (write === undefined) return stored;
    this.meet(write, stored);
    const row = this.rowAfter(copyOf(write), stored);
    return row && this.withoutVersion(row);
  };

  private meet({ by, ttlMs, deadline }: Write, stored: TransactionRow | undefined): void {
    // After the end of this run, later members add their writes.
    this.checkOpen();
    // A new deadline may have passed already.
    const hasNewDeadline = ttlMs !== undefined || (deadline !== undefined && deadline !== stored?.deadline);
    if (by !== undefined || hasNewDeadline) this.hasSeenUndecided = true;
  }

  /** Returns a row that notices any use of its version. */
  private withoutVersion({ key, value, deadline }: TransactionRow): TransactionRow {
    const notice = (): void => void (this.hasSeenUndecided = true);
    return {
      key,
      value,
      deadline,
      get version() {
        notice();
        return 0n;
      },
    };
  }
}

/** Returns a reader that asks the shards only for keys that no member has read. */
function cached(reader: Reader, values: SharedSnapshot['values']): Reader {
  return {
    scan: reader.scan,
    async read(keys, readTs, options, admit) {
      const known = keys.map((key) => values.get(nameOf(key)));
      admit?.(known.filter((value) => value !== undefined));
      const missing = keys.filter((_, index) => known[index] === undefined);
      const fetched = missing.length === 0 ? [] : await reader.read(missing, readTs, options, admit);
      for (const [index, key] of missing.entries()) values.set(nameOf(key), fetched[index] as VersionedValue);
      return keys.map((key) => copyOf(values.get(nameOf(key)) as VersionedValue));
    },
  };
}

/** Copies a value, because a function may change the bytes that it has read. */
function copyOf<T extends { readonly value?: Buffer | undefined }>(holder: T): T {
  return { ...holder, value: holder.value && Buffer.from(holder.value) };
}
