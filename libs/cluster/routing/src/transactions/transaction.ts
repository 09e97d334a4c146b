import {
  type Footprint,
  type ReadRange,
  type ReadVersion,
  TRANSACTION_BYTES_MAX,
  TRANSACTION_KEYS_MAX,
  type Write,
} from '@synod/messages';
import { compareBytes, successor, SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import { keyBytes, valueBytes, type Bytes } from '../limits';
import { checkRangeTags, contains, limitOf, rangeOf, type RangeOptions } from '../key-value/scan-range';
import type { ShardRequestOptions } from '../routing/shard-router';
import type { SnapshotReader, VersionedValue } from './snapshot-reader';

/** Page of a scan in a transaction. */
export interface TransactionPage {
  /** Rows in key order. */
  readonly rows: readonly { readonly key: Buffer; readonly value: Buffer }[];
  /** Value of `after` for the next page; undefined if the range has no more rows. */
  readonly after: Buffer | undefined;
}

/** Running transaction. The user's function receives it as an argument. */
export interface Transaction {
  /** Timestamp at which the transaction reads. */
  readonly readTs: Timestamp;
  /** Returns the value of a key at `readTs`, or undefined if the key does not exist. The transaction sees its own writes. */
  get(key: Bytes): Promise<Buffer | undefined>;
  /** Returns the values of several keys, in the order of the keys. */
  getMany(keys: readonly Bytes[]): Promise<(Buffer | undefined)[]>;
  /**
   * Returns one page of a range, including this transaction's own writes. These writes do not count towards the page's row limit. A
   * read-write transaction may only scan ranges whose keys all have the same hash tag.
   */
  scan(options: RangeOptions): Promise<TransactionPage>;
  /** Buffers a write in memory. The write takes effect when the transaction commits. */
  put(key: Bytes, value: Bytes): void;
  delete(key: Bytes): void;
}

/**
 * Client side of one transaction attempt. Reads keys from one snapshot, and keeps writes in memory until the commit.
 * Source: Kung & Robinson, "On Optimistic Methods for Concurrency Control", TODS 1981.
 */
export class BufferedTransaction implements Transaction {
  private readonly seen = new Map<string, Promise<VersionedValue>>();
  private readonly versions = new Map<string, ReadVersion>();
  private readonly buffered = new Map<string, Write>();
  private bytes = 0;
  private readonly ranges: ReadRange[] = [];
  /** Reads that were requested together and have not been sent yet. */
  private round: { readonly keys: Buffer[]; readonly values: Promise<VersionedValue[]> } | undefined;
  private ended = false;

  constructor(
    private readonly reader: Pick<SnapshotReader, 'read' | 'scan'>,
    readonly readTs: Timestamp,
    private readonly limits: ShardRequestOptions,
  ) {}

  async get(key: Bytes): Promise<Buffer | undefined> {
    this.checkOpen();
    const bytes = keyBytes(key);
    const text = name(bytes);
    return (this.buffered.get(text) ?? (await (this.seen.get(text) ?? this.fetch(bytes, text)))).value;
  }

  getMany(keys: readonly Bytes[]): Promise<(Buffer | undefined)[]> {
    return Promise.all(keys.map((key) => this.get(key)));
  }

  /** @param own writes that the page shows. Pass the same `writes()` for all pages of an iteration. */
  async scan(options: RangeOptions, own = this.writes()): Promise<TransactionPage> {
    this.checkOpen();
    const { readTs } = this;
    const range = rangeOf(options);
    const { rows: stored, more } = await this.reader.scan(range, limitOf(options), readTs, this.limits);
    const after = more ? stored.at(-1)?.key : undefined;
    // Changes beyond this page are no conflict.
    const read = { start: range.start, end: after === undefined ? range.end : successor(after) };
    this.ranges.push({ ...read, readTs, rowCount: stored.length });
    const merged = new Map(
      [...stored, ...own.filter(({ key }) => contains(read, key))].map((row) => [name(row.key), row]),
    );
    const rows = [...merged.values()].flatMap(({ key, value }) => (value === undefined ? [] : [{ key, value }]));
    return { rows: rows.sort(byKey), after };
  }

  put(key: Bytes, value: Bytes): void {
    this.write({ key: keyBytes(key), value: valueBytes(value) });
  }

  delete(key: Bytes): void {
    this.write({ key: keyBytes(key), value: undefined });
  }

  /** Returns the writes so far. */
  writes(): Write[] {
    return [...this.buffered.values()];
  }

  /** Makes all further reads and writes fail. */
  end(): void {
    this.ended = true;
  }

  /**
   * Returns the transaction's reads and writes so far. The writes are in key order.
   * @throws {SynodError} `invalid-argument` if a read-write transaction has scanned a range that spans several hash tags
   */
  footprint(): Footprint {
    const writes = this.writes().sort(byKey);
    if (writes.length > 0) checkRangeTags(this.ranges);
    return { reads: [...this.versions.values()], ranges: [...this.ranges], writes };
  }

  /** Reads a key from its shard. Reads that the caller starts together are batched into one request per shard. */
  private fetch(key: Buffer, text: string): Promise<VersionedValue> {
    this.checkRoomForKey();
    this.round ??= { keys: [], values: Promise.resolve().then(() => this.sendRound()) };
    const index = this.round.keys.push(key) - 1;
    const value = this.round.values.then(
      (values) => {
        const found = values[index] as VersionedValue;
        this.versions.set(text, { key, version: found.version });
        return found;
      },
      (error: unknown) => {
        this.seen.delete(text); // The caller may ask for the key again.
        throw error;
      },
    );
    this.seen.set(text, value);
    return value;
  }

  private sendRound(): Promise<VersionedValue[]> {
    const keys = this.round?.keys ?? [];
    this.round = undefined;
    return this.reader.read(keys, this.readTs, this.limits);
  }

  private checkOpen(): void {
    if (!this.ended) return;
    throw new SynodError(
      'failed-precondition',
      'the transaction has ended; await all of its calls before its function returns',
    );
  }

  /** Buffers a write whose key and value are checked, and which the caller does not change afterwards. */
  write(write: Write): void {
    this.checkOpen();
    const before = this.buffered.get(name(write.key));
    if (before === undefined) this.checkRoomForKey();
    const bytes = this.bytes - sizeOf(before) + sizeOf(write);
    if (bytes > TRANSACTION_BYTES_MAX) {
      throw new SynodError(
        'invalid-argument',
        `the transaction writes ${bytes} bytes: at most ${TRANSACTION_BYTES_MAX}`,
      );
    }
    this.bytes = bytes;
    this.buffered.set(name(write.key), write);
  }

  private checkRoomForKey(): void {
    const count = this.seen.size + this.buffered.size + 1;
    if (count <= TRANSACTION_KEYS_MAX) return;
    throw new SynodError('invalid-argument', `the transaction uses ${count} keys: at most ${TRANSACTION_KEYS_MAX}`);
  }
}

/** Converts a key into a string with one character for each byte. Different keys have different strings. */
function name(key: Buffer): string {
  return key.toString('latin1');
}

function sizeOf(write: Write | undefined): number {
  return write === undefined ? 0 : write.key.length + (write.value?.length ?? 0);
}

function byKey(a: Write, b: Write): number {
  return compareBytes(a.key, b.key);
}
