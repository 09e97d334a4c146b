import type { QueryOrder, RowPage, ShardRange, SplitOrder } from '@synod/engine';
import { isJobRowKey, packRows, rowBounds, type StorageResponse } from '@synod/messages';
import { Layout, readQueryPart } from '@synod/records';
import { scanRoot, type ShardRouter } from '@synod/routing';
import { successor, type Timers, UNLIMITED } from '@synod/runtime';
import { type SnapshotReader, SnapshotView } from '@synod/store-client';

/**
 * Target size of a scan page. It is just below 1 MiB, the size at which a shard truncates a page. With a larger target, the shard would
 * read rows only to discard them.
 */
const PAGE_BYTES = 1_000_000;
const PAGE_ROWS = { first: 256, max: 4_000 } as const;
/** Time limit for one page. Long enough for the election of a shard's leader. */
const PAGE_US = 30_000_000;

/** Unread part of a split. */
interface Rest {
  readonly ranges: readonly ShardRange[];
  /** Number of rows that will probably fill a page. */
  readonly limit: number;
}

interface Page extends RowPage {
  readonly rest: Rest;
}

/**
 * Yields the rows of an input split in pages, one key range after another. Prefetches the next page while the caller processes the current
 * page.
 */
export async function* splitPages(
  router: ShardRouter,
  timers: Timers,
  { ranges, readTs }: SplitOrder & { kind: 'store' },
): AsyncGenerator<RowPage> {
  for (let page = await firstPage(router, { ranges, limit: PAGE_ROWS.first }, readTs); page !== undefined;) {
    // User code may block the event loop beyond the time limit of the request. A failed prefetch is therefore repeated.
    const prefetch = firstPage(router, page.rest, readTs).catch(() => undefined);
    await new Promise<void>((resolve) => timers.after(0, resolve)); // Requests leave at the end of an event-loop turn.
    yield page;
    page = (await prefetch) ?? (await firstPage(router, page.rest, readTs));
  }
}

/** Yields the records of a split that has a condition. */
export async function* queryPages(reader: SnapshotReader, readTs: bigint, query: QueryOrder): AsyncGenerator<RowPage> {
  const view = new SnapshotView(reader, readTs, () => UNLIMITED);
  for await (const rows of readQueryPart(view, new Layout(query.collection), query.condition, query)) {
    const bytes = packRows(rows);
    yield { bytes, bounds: rowBounds(bytes) };
  }
}

/** Returns the first page of the first range; undefined if there is no range. */
async function firstPage(
  router: ShardRouter,
  { ranges: [range, ...others], limit }: Rest,
  readTs: bigint,
): Promise<Page | undefined> {
  if (range === undefined) return undefined;
  const { shard } = range;
  const [start, end] = [Buffer.from(range.start), Buffer.from(range.end)];
  const request = { kind: 'scan', shard, start, end, limit, readTs, packed: true } as const;
  const { rows, resume } = packed(await scanRoot(router, request, { timeoutUs: PAGE_US }));
  const ranges = resume === undefined ? others : [{ shard, start: Buffer.from(resume), end }, ...others];
  const bounds = rowBounds(rows);
  const fitting = rows.length === 0 ? limit : Math.ceil((PAGE_BYTES / rows.length) * (bounds.length / 4));
  return { bytes: rows, bounds, rest: { ranges, limit: Math.min(fitting, PAGE_ROWS.max) } };
}

/** Converts a scan response to the packed format. Rows come unpacked if their root has split into several shards. */
function packed(answer: StorageResponse & { kind: 'scan' | 'packed' }): StorageResponse & { kind: 'packed' } {
  if (answer.kind === 'packed') return answer;
  const last = answer.more ? answer.rows.at(-1) : undefined;
  // An unpacked scan that starts among the rows of jobs returns them.
  const rows = answer.rows.filter(({ key }) => !isJobRowKey(key));
  return { kind: 'packed', rows: packRows(rows), resume: last && successor(last.key) };
}
