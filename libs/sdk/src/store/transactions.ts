import type { KeyPrefix, ScanRange } from '@synod/messages';
import type { RangeOptions } from '@synod/routing';
import { conceal, isTooLarge, SynodError } from '@synod/runtime';
import { type BufferedTransaction, oneShot, type StoreClient, type TransactionRow } from '@synod/store-client';
import type { Entries, Entry, ListOptions } from '../api/key-values';
import type { Bytes } from '../api/options';
import type {
  OneShot,
  OneShotResult,
  ReadOptions,
  Snapshot,
  SnapshotOptions,
  Transaction,
  TransactionOptions,
} from '../api/transactions';
import { checkBigint, checkFunction, checkInteger, checkObject, wrong } from '../arguments';
import type { Calls } from '../calls';
import type { Ending } from '../iteration';
import { guard } from '../signatures/guard';
import { SNAPSHOT, TRANSACTION_ENTRIES_OPTIONS } from '../signatures/signatures';
import { type EntriesArguments, entriesOf, type RowSource } from './entries';
import { copyOneShot } from './one-shot';
import { asBytes, asJson, asText, entryOf, expiryOf, keyOf, toJson, valueOf, versionedEntryOf } from './values';

/** Transaction of the store. The queues add `enqueue`, `cancel` and `outside` to it. */
export type StoreTransaction = Omit<Transaction, 'enqueue' | 'cancel' | 'outside'> & {
  readonly buffered: BufferedTransaction;
  /** Returns the same attempt, as the application sees it in a namespace. */
  within(prefix: KeyPrefix): StoreTransaction;
};

/** Implements `Synod.transaction`, `Synod.snapshot` and `Synod.execute`. */
export class Transactions {
  constructor(
    private readonly store: Pick<StoreClient, 'transactions' | 'futureTimes'>,
    private readonly calls: Calls,
    private readonly pageRows: number,
    private readonly prefix: KeyPrefix,
  ) {}

  async run<T>(work: (tx: StoreTransaction) => Promise<T>, options: TransactionOptions | undefined): Promise<T> {
    checkFunction(work, 'the work of a transaction');
    return this.commit(options, async (buffered) => {
      const tx = this.open(buffered);
      const value = await work(tx);
      checkReadsEnded(tx);
      return value;
    });
  }

  async snapshot<T>(work: (snapshot: Snapshot) => Promise<T>, options: SnapshotOptions | undefined): Promise<T> {
    const call = this.calls.begin(options);
    checkFunction(work, 'the work of a snapshot');
    const at = options?.at;
    if (at !== undefined) checkBigint(at, 'at');
    return (
      await this.store.transactions.read((buffered) => work(guard(this.calls, SNAPSHOT, this.open(buffered))), at, {
        call,
      })
    ).value;
  }

  async execute(transaction: OneShot, options: TransactionOptions | undefined): Promise<OneShotResult> {
    const run = oneShot(copyOneShot(this.prefix, transaction), this.store.futureTimes);
    const { succeeded, gets } = await this.commit(options, run);
    return {
      succeeded,
      entries: gets.map(({ key, value }) => value && entryOf(this.prefix.remove(Buffer.from(key)), value)),
    };
  }

  open(buffered: BufferedTransaction): OpenTransaction {
    return new OpenTransaction(buffered, this.calls, this.pageRows, this.prefix, this.store.futureTimes);
  }

  private async commit<T>(
    options: TransactionOptions | undefined,
    work: (buffered: BufferedTransaction) => Promise<T>,
  ): Promise<T> {
    const call = this.calls.begin(options);
    const maxAttempts = options?.attemptsMax;
    if (maxAttempts !== undefined && maxAttempts !== Infinity) checkInteger(maxAttempts, 'attemptsMax', 1);
    const mayShare = options?.shareCommit ?? true;
    if (typeof mayShare !== 'boolean') throw wrong(mayShare, 'shareCommit', 'true or false');
    return (await this.store.transactions.run(work, { call, maxAttempts, mayShare })).value;
  }
}

/** Throws if reads of a transaction still run. Call it as soon as the application's function has returned. */
export function checkReadsEnded(tx: StoreTransaction): void {
  if ((tx as OpenTransaction).reading === 0) return;
  // The writes that would follow these reads are missing, so a commit would apply a part of the transaction.
  const advice = 'await them all, for example with Promise.all instead of forEach; nothing was written';
  throw new SynodError(
    'failed-precondition',
    `the transaction's function returned while its reads still ran; ${advice}`,
  );
}

/** One attempt of a transaction, as its function sees it. */
export class OpenTransaction implements StoreTransaction {
  static {
    conceal(this, 'Transaction');
  }

  /** Number of reads in progress. */
  reading = 0;
  /** End of the queue of reads that are sent one at a time. */
  private singleReads: Promise<unknown> | undefined;

  constructor(
    readonly buffered: BufferedTransaction,
    readonly calls: Calls,
    private readonly pageRows: number,
    private readonly prefix: KeyPrefix,
    private readonly futureTimes: StoreClient['futureTimes'],
  ) {}

  get timestamp(): bigint {
    this.buffered.isReadTsShown = true;
    return this.buffered.readTs;
  }

  within(prefix: KeyPrefix): StoreTransaction {
    if (prefix === this.prefix) return this;
    return new OpenTransaction(this.buffered, this.calls, this.pageRows, prefix, this.futureTimes);
  }

  get(key: Bytes, options?: ReadOptions): Promise<string | undefined> {
    return this.read(key, options, asText);
  }

  getBytes(key: Bytes, options?: ReadOptions): Promise<Uint8Array | undefined> {
    return this.read(key, options, asBytes);
  }

  getJson<T>(key: Bytes, options?: ReadOptions): Promise<T | undefined> {
    return this.read(key, options, asJson<T>);
  }

  getEntry(key: Bytes, options?: ReadOptions): Promise<Entry | undefined> {
    return this.read(key, options, (own, _value, row) => versionedEntryOf({ ...row, key: own }));
  }

  entries(...args: EntriesArguments<ListOptions>): Entries<Entry> {
    return entriesOf(
      {
        name: 'entries of a transaction or snapshot',
        rules: TRANSACTION_ENTRIES_OPTIONS,
        calls: this.calls,
        pageRows: this.pageRows,
        prefix: this.prefix,
        pages: (rest, paging, ending) => this.pages(rest, paging, ending),
      },
      args,
    );
  }

  put(key: Bytes, value: Bytes, options?: unknown): void {
    this.write(key, value, options);
  }

  putJson(key: Bytes, value: unknown, options?: unknown): void {
    this.write(key, toJson(value), options);
  }

  delete(key: Bytes): void {
    this.buffered.write({ key: keyOf(this.prefix, key), value: undefined });
  }

  increment(key: Bytes, by = 1, options: unknown = {}): void {
    checkObject(options, 'options');
    checkInteger(by, 'the increment', Number.MIN_SAFE_INTEGER);
    this.buffered.increment(keyOf(this.prefix, key), by, expiryOf(options).ttlMs);
  }

  private write(key: Bytes, value: Bytes, options: unknown): void {
    const write = { key: keyOf(this.prefix, key), value: valueOf(value) };
    if (options === undefined) return this.buffered.write(write);
    checkObject(options, 'options');
    const expiry = expiryOf(options);
    this.futureTimes.checkDeadline(expiry.deadline, this.buffered);
    this.buffered.write({ ...write, ...expiry });
  }

  private async read<T>(
    given: Bytes,
    options: unknown,
    convert: (key: Buffer, value: Buffer, row: TransactionRow) => T,
  ): Promise<T | undefined> {
    const key = keyOf(this.prefix, given);
    // `keys.map(tx.get, tx)` passes an index.
    const reading = readOptionsOf(typeof options === 'number' ? undefined : options);
    this.reading++;
    try {
      const row = await this.buffered.getRow(key, reading).catch((error: unknown) => this.readAlone(key, error));
      return row && convert(this.prefix.remove(key), row.value, row);
    } finally {
      this.reading--;
    }
  }

  /** Repeats a read without its batch. A shard refuses a batch with too many bytes, but batching must not decide what a caller can read. */
  private readAlone(key: Buffer, error: unknown): Promise<TransactionRow | undefined> {
    if (!isTooLarge(error)) throw error;
    const value = (this.singleReads ?? Promise.resolve()).then(() => this.buffered.getRow(key));
    this.singleReads = value.catch(() => undefined);
    return value;
  }

  private async *pages(
    range: ScanRange,
    paging: Parameters<RowSource['pages']>[1],
    ending: Ending,
  ): ReturnType<RowSource['pages']> {
    // Every page shows the same writes. Otherwise a loop would see its own writes only beyond the end of a page.
    const all = this.buffered.ownWrites();
    const own = { within: (read: ScanRange) => all.within(read).filter(({ key }) => !this.prefix.hides(key)) };
    for (let next: RangeOptions = { start: range.start, end: range.end, ...paging }; ;) {
      this.reading++;
      const { rows, after } = await ending.race(this.buffered.scan(next, own)).finally(() => this.reading--);
      yield { rows, more: after !== undefined };
      if (after === undefined) return;
      // The transaction may have deleted many rows, so a short page is followed by longer ones.
      next = { ...next, after, limit: Math.min(2 * (next.limit ?? 1), this.pageRows) };
    }
  }
}

function readOptionsOf(options: unknown): ReadOptions {
  if (options === undefined) return {};
  checkObject(options, 'options');
  const { lock = false } = options;
  if (typeof lock !== 'boolean') throw wrong(lock, 'lock', 'true or false');
  return { lock };
}
