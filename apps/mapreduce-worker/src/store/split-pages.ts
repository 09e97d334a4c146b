import type { ShardRouter } from '@synod/client';
import type { RowPage, ShardRange, SplitOrder } from '@synod/engine';
import { packRows, rowBounds, type StorageResponse } from '@synod/messages';
import { successor, SynodError, type Timers } from '@synod/runtime';

/** Maximum number of rows in a page. A page also ends at about 1 MiB. */
const PAGE_ROWS = 4_000;
/** Time limit for one page. Long enough for the election of a shard's leader. */
const PAGE_US = 30_000_000;

interface Page extends RowPage {
  /** Ranges that remain after the page. */
  readonly rest: readonly ShardRange[];
}

/** Yields the rows of a split, range after range. A shard reads the next page while the caller works on the current page. */
export async function* splitPages(
  router: Pick<ShardRouter, 'request'>,
  timers: Timers,
  { ranges, readTs }: SplitOrder & { kind: 'store' },
): AsyncGenerator<RowPage> {
  for (let page = await firstPage(router, ranges, readTs); page !== undefined;) {
    // User code may block the event loop beyond the time limit of the request. A failed prefetch is therefore repeated.
    const prefetch = firstPage(router, page.rest, readTs).catch(() => undefined);
    await new Promise<void>((resolve) => timers.after(0, resolve)); // Requests leave at the end of an event-loop turn.
    yield page;
    page = (await prefetch) ?? (await firstPage(router, page.rest, readTs));
  }
}

/** Returns the first page of the first range; undefined if there is no range. */
async function firstPage(
  router: Pick<ShardRouter, 'request'>,
  [range, ...others]: readonly ShardRange[],
  readTs: bigint,
): Promise<Page | undefined> {
  if (range === undefined) return undefined;
  const { shard } = range;
  const [start, end] = [Buffer.from(range.start), Buffer.from(range.end)];
  const request = { kind: 'scan', shard, start, end, limit: PAGE_ROWS, readTs, packed: true } as const;
  const { rows, resume } = packed(shard, await router.request(shard, request, { timeoutUs: PAGE_US }));
  const rest = resume === undefined ? others : [{ shard, start: Buffer.from(resume), end }, ...others];
  return { bytes: rows, bounds: rowBounds(rows), rest };
}

/** Returns the packed form of an answer. A storage node of an earlier release answers with single rows. */
function packed(shard: number, answer: StorageResponse): StorageResponse & { kind: 'packed' } {
  if (answer.kind === 'packed') return answer;
  if (answer.kind !== 'scan') throw new SynodError('corrupt', `shard ${shard} answered a scan with ${answer.kind}`);
  const last = answer.more ? answer.rows.at(-1) : undefined;
  return { kind: 'packed', rows: packRows(answer.rows), resume: last && successor(last.key) };
}
