import { shardOf } from '@synod/consistent-hashing';
import type { Row } from '@synod/messages';
import { compareBytes, successor, SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { isWithinOneTag, type ScanRange } from './scan-range';
import type { ShardRouter } from './shard-router';

/** Minimum number of rows to request from a shard, even if the scan needs fewer. */
const SHARD_ROWS_MIN = 16;
/** Maximum number of rows in one request to a shard. */
const SHARD_ROWS_MAX = 1_000;
/** Maximum number of shards that are read at the same time. */
const PARALLEL_MAX = 16;
/** Size of the keys and values at which a page ends, in bytes. */
const PAGE_BYTES_MAX = 8 << 20;

/** Progress of a scan in one shard. */
interface Cursor {
  readonly shard: ShardId;
  /** Page most recently fetched from the shard. `taken` is the number of rows already consumed. */
  rows: readonly Row[];
  taken: number;
  /** Key at which the next page of this shard starts; undefined after the last page. */
  next: Buffer | undefined;
}

/**
 * Reads a key range at `readTs`. Asks one shard if the range lies within one hash tag, and all shards otherwise.
 * @returns the first `limit` rows, or fewer if the rows are large; `more` is true if the range has more rows
 */
export async function scanShards(
  router: ShardRouter,
  shardCount: number,
  range: ScanRange,
  options: { readonly limit: number; readonly readTs: Timestamp; readonly timeoutUs: number },
): Promise<{ rows: Row[]; more: boolean }> {
  const { limit, readTs, timeoutUs } = options;
  const shards = isWithinOneTag(range)
    ? [shardOf(range.start, shardCount)]
    : Array.from({ length: shardCount }, (_, shard) => shard);
  const share = Math.min(SHARD_ROWS_MAX, Math.max(SHARD_ROWS_MIN, Math.ceil((2 * limit) / shards.length)));
  const cursors = shards.map((shard): Cursor => ({
    shard,
    rows: [],
    taken: 0,
    next: range.start,
  }));
  const fetch = async (cursor: Cursor): Promise<void> => {
    const { shard, next: start } = cursor;
    if (start === undefined) return;
    const answer = await router.request(
      shard,
      { kind: 'scan', shard, start, end: range.end, limit: share, readTs },
      { timeoutUs },
    );
    if (answer.kind !== 'scan') throw new SynodError('corrupt', `shard ${shard} answered a scan with ${answer.kind}`);
    const last = answer.rows.at(-1);
    cursor.rows = answer.rows;
    cursor.taken = 0;
    cursor.next = answer.more && last !== undefined ? successor(last.key) : undefined;
  };
  await inParallel(cursors, fetch);

  const rows: Row[] = [];
  let bytes = 0;
  for (;;) {
    // The merge needs the next row of every shard before it can select the smallest key.
    await inParallel(cursors.filter(isDrained), fetch);
    const first = smallest(cursors);
    if (first === undefined) return { rows, more: false };
    if (rows.length === limit || bytes >= PAGE_BYTES_MAX) return { rows, more: true };
    const row = first.rows[first.taken++] as Row;
    rows.push(row);
    bytes += row.key.length + row.value.length;
  }
}

function isDrained(cursor: Cursor): boolean {
  return cursor.taken === cursor.rows.length && cursor.next !== undefined;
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
