import { checkInteger, checkTtl, type Mutation, type Row } from '@synod/messages';
import type { Timestamp } from '@synod/two-phase-commit';
import type { DirectClient, Mutated } from './direct-client';
import { checkOption, keyBytes, valueBytes, type Bytes } from '../limits';
import { readTimestamp } from '../read-timestamp';
import type { RecentReader } from './recent-reader';
import type { Routing } from '../routing/routing';
import { MergedScan, scanShards } from './scan';
import { limitOf, rangeOf, type RangeOptions } from './scan-range';
import type { ShardRouter } from '../routing/shard-router';
import type { SnapshotHolds } from '../snapshot-holds';
import type { SnapshotReader } from '../transactions/snapshot-reader';
import type { TimestampClient } from '../timestamp-client';

export interface ScanOptions extends RangeOptions {
  /** Read timestamp; defaults to now. For a consistent scan, reuse the first page's timestamp on all later pages. */
  readonly readTs?: Timestamp;
}

export interface ScanPage {
  /** Rows, sorted by key in byte order. */
  readonly rows: readonly Row[];
  readonly more: boolean;
  readonly readTs: Timestamp;
}

const READ_TIMEOUT_US = 10_000_000;
const WRITE_TIMEOUT_US = 30_000_000;
const SCAN_TIMEOUT_US = 30_000_000;

/** Reads and writes keys of the sharded store. Calls are linearizable by default. A write that fails with `outcome-unknown` may have taken effect. */
export class KeyValueClient {
  constructor(
    private readonly parts: {
      readonly routing: Routing;
      readonly router: ShardRouter;
      readonly reader: SnapshotReader;
      readonly holds: SnapshotHolds;
      readonly timestamps: TimestampClient;
      readonly direct: DirectClient;
      readonly recent: RecentReader;
    },
  ) {}

  /**
   * Returns the value of a key; undefined if the key does not exist.
   * @param maxAgeMs maximum staleness of the value, in milliseconds; 0 for the current value
   */
  async get(key: Bytes, maxAgeMs = 0): Promise<Buffer | undefined> {
    checkOption(maxAgeMs, 'maxAgeMs');
    if (maxAgeMs > 0) return (await this.parts.recent.get(keyBytes(key), maxAgeMs, READ_TIMEOUT_US)).value;
    return (await this.parts.direct.get(keyBytes(key), READ_TIMEOUT_US)).value;
  }

  /** Returns the values of several keys, in the order of `keys`. All values are from the same moment. */
  async getMany(keys: readonly Bytes[]): Promise<(Buffer | undefined)[]> {
    const wanted = keys.map(keyBytes);
    const readTs = await this.parts.timestamps.next();
    const found = await this.parts.holds.during(readTs, () => this.parts.reader.read(wanted, readTs, READ_TIMEOUT_US));
    return found.map(({ value }) => value);
  }

  async put(key: Bytes, value: Bytes, ttlMs?: number): Promise<void> {
    await this.mutate({ kind: 'put', key: keyBytes(key), value: valueBytes(value), ttlMs });
  }

  /** Deletes a key. Does nothing if the key does not exist. */
  async delete(key: Bytes): Promise<void> {
    await this.mutate({ kind: 'put', key: keyBytes(key), value: undefined });
  }

  /** Writes a key only if the key does not exist, and returns whether it was written. */
  async insert(key: Bytes, value: Bytes, ttlMs?: number): Promise<boolean> {
    return this.compareAndSet(key, undefined, valueBytes(value), ttlMs);
  }

  /**
   * Writes a key only if its value equals `expected`. An undefined `expected` matches a missing key; an undefined `value` deletes the key.
   * @returns whether the key was written
   */
  async compareAndSet(
    key: Bytes,
    expected: Bytes | undefined,
    value: Bytes | undefined,
    ttlMs?: number,
  ): Promise<boolean> {
    const before = expected === undefined ? undefined : valueBytes(expected, 'the expected value');
    const after = value === undefined ? undefined : valueBytes(value);
    const result = await this.mutate({
      kind: 'compare-and-set',
      key: keyBytes(key),
      expected: before,
      value: after,
      ttlMs,
    });
    return result.outcome === 'written';
  }

  /** Adds to an integer that is stored as decimal text, and returns the sum. A missing key counts as 0. */
  async increment(key: Bytes, by: number, ttlMs?: number): Promise<number> {
    checkInteger(by, 'the increment');
    return (await this.mutate({ kind: 'increment', key: keyBytes(key), by, ttlMs })).number;
  }

  /** Adds bytes to the end of a value, and returns the new length. A missing key counts as empty. */
  async append(key: Bytes, value: Bytes, ttlMs?: number): Promise<number> {
    return (await this.mutate({ kind: 'append', key: keyBytes(key), value: valueBytes(value), ttlMs })).number;
  }

  /** Returns one page of rows in a key range, read from a consistent snapshot. */
  async scan(options: ScanOptions = {}): Promise<ScanPage> {
    const range = rangeOf(options);
    const limit = limitOf(options);
    const { shardCount } = await this.parts.routing.ready();
    const readTs = await readTimestamp(this.parts.timestamps, options.readTs, 'readTs');
    const page = await this.parts.holds.during(readTs, () =>
      scanShards(this.parts.router, shardCount, range, { limit, readTs, timeoutUs: SCAN_TIMEOUT_US }),
    );
    return { ...page, readTs };
  }

  /**
   * Yields all rows of a key range from one consistent snapshot. Protects the snapshot from garbage collection until the iteration ends.
   */
  async *rows(options: Omit<ScanOptions, 'limit'> & { readonly pageRows?: number } = {}): AsyncGenerator<Row> {
    const range = rangeOf(options);
    const limit = limitOf(options.pageRows === undefined ? {} : { limit: options.pageRows });
    const { shardCount } = await this.parts.routing.ready();
    const readTs = await readTimestamp(this.parts.timestamps, options.readTs, 'readTs');
    const scan = new MergedScan(this.parts.router, shardCount, range, { limit, readTs, timeoutUs: SCAN_TIMEOUT_US });
    const hold = this.parts.holds.hold(readTs);
    try {
      for (;;) {
        const { rows, more } = await scan.nextPage();
        yield* rows;
        if (!more) return;
      }
    } finally {
      hold.release();
    }
  }

  private mutate(mutation: Mutation): Promise<Mutated> {
    checkTtl(mutation.ttlMs, 'ttlMs');
    return this.parts.direct.mutate(mutation, WRITE_TIMEOUT_US);
  }
}
