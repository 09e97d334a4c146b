import { shardOf } from '@synod/consistent-hashing';
import type { Row } from '@synod/messages';
import { type Call, compareBytes, successor, SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { isWithinOneTag, type ScanRange } from './scan-range';
import type { ShardRequestOptions, ShardRouter } from '../routing/shard-router';

/** Minimum number of rows to request from a shard, even if the scan needs fewer. */
const SHARD_ROWS_MIN = 16;
/** Maximum number of rows in one request to a shard. */
const SHARD_ROWS_MAX = 1_000;
/** Maximum number of shards that are read at the same time. */
const PARALLEL_MAX = 16;
/** Page size limit in bytes. A page ends when its keys and values reach this total size. */
const PAGE_BYTES_MAX = 8 << 20;

/** Progress of a scan in one shard. */
interface Cursor {
  readonly shard: ShardId;
  /** Rows fetched from the shard. `taken` is the number of rows already consumed. */
  rows: readonly Row[];
  taken: number;
  /** Key at which the next page of this shard starts; undefined after the last page. */
  next: Buffer | undefined;
}

interface ScanLimits extends ShardRequestOptions {
  /** Maximum number of rows in a page. */
  readonly limit: number;
  readonly readTs: Timestamp;
}

/** Returns the first page of a `MergedScan`. */
export function scanShards(
  router: ShardRouter,
  shardCount: number,
  range: ScanRange,
  options: ScanLimits,
): Promise<{ rows: Row[]; more: boolean }> {
  return new MergedScan(router, shardCount, range, options).nextPage();
}

/**
 * Scan of a key range at one timestamp. Reads one shard if the range lies within one hash tag, and all shards otherwise. Each row is
 * fetched only once: rows that do not fit in a page are buffered for the next page.
 */
export class MergedScan {
  private readonly cursors: readonly Cursor[];

  constructor(
    private readonly router: ShardRouter,
    shardCount: number,
    private readonly range: ScanRange,
    private readonly options: ScanLimits,
  ) {
    const shards = isWithinOneTag(range)
      ? [shardOf(range.start, shardCount)]
      : Array.from({ length: shardCount }, (_, shard) => shard);
    this.cursors = shards.map((shard) => ({ shard, rows: [], taken: 0, next: range.start }));
  }

  /** Returns the next `limit` rows, or fewer if the rows are large. `more` is true if the range has more rows. */
  async nextPage(call = this.options.call): Promise<{ rows: Row[]; more: boolean }> {
    const rows: Row[] = [];
    let bytes = 0;
    await this.refill(call);
    for (;;) {
      const first = smallest(this.cursors);
      if (first === undefined) return { rows, more: false };
      if (rows.length === this.options.limit || bytes >= PAGE_BYTES_MAX) return { rows, more: true };
      const row = first.rows[first.taken++] as Row;
      rows.push(row);
      bytes += row.key.length + row.value.length;
      // The merge needs the next row of every shard before it can select the smallest key.
      if (first.taken === first.rows.length) await this.fetch(first, call);
    }
  }

  /**
   * Prefetches rows, in parallel, from every shard whose buffered rows are at least half consumed. Without prefetching, the merge would
   * wait for one shard at a time.
   */
  private refill(call: Call | undefined): Promise<void> {
    const low = this.cursors.filter(({ rows, taken }) => 2 * taken >= rows.length);
    return inParallel(low, (cursor) => this.fetch(cursor, call));
  }

  private async fetch(cursor: Cursor, call: Call | undefined): Promise<void> {
    const { shard, next: start } = cursor;
    if (start === undefined) return;
    const { limit, readTs } = this.options;
    const share = Math.min(SHARD_ROWS_MAX, Math.max(SHARD_ROWS_MIN, Math.ceil((2 * limit) / this.cursors.length)));
    const answer = await this.router.request(
      shard,
      { kind: 'scan', shard, start, end: this.range.end, limit: share, readTs },
      { ...this.options, call },
    );
    if (answer.kind !== 'scan') throw new SynodError('corrupt', `shard ${shard} answered a scan with ${answer.kind}`);
    const last = answer.rows.at(-1);
    cursor.rows = [...cursor.rows.slice(cursor.taken), ...answer.rows];
    cursor.taken = 0;
    cursor.next = answer.more && last !== undefined ? successor(last.key) : undefined;
  }
}

function smallest(cursors: readonly Cursor[]): Cursor | undefined {
  let best: Cursor | undefined;
  let bestKey: Buffer | undefined;
  for (const cursor of cursors) {
    const key = cursor.rows[cursor.taken]?.key;
    if (key !== undefined && (bestKey === undefined || compareBytes(key, bestKey) < 0)) [best, bestKey] = [cursor, key];
  }
  return best;
}

async function inParallel<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const queue = [...items];
  const worker = async (): Promise<void> => {
    for (let item = queue.shift(); item !== undefined; item = queue.shift()) await work(item);
  };
  await Promise.all(Array.from({ length: Math.min(PARALLEL_MAX, items.length) }, worker));
}
