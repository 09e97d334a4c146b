import { shardOf } from '@synod/consistent-hashing';
import type { ListResult, Row } from '@synod/messages';
import { type Call, compareBytes, successor, SynodError, UNLIMITED } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { isWithinOneTag, type ScanRange } from './scan-range';
import type { ShardRequestOptions, ShardRouter } from '../routing/shard-router';

/** Number of rows up to which every node is asked for a whole page. Such a page never needs a second request. */
const WHOLE_PAGE_ROWS = 64;
/** Minimum number of rows to request from a shard of a release without lists. */
const SHARD_ROWS_MIN = 16;
/** Maximum number of rows in one request. */
const REQUEST_ROWS_MAX = 1_000;
/** Maximum number of requests at the same time. */
const PARALLEL_MAX = 16;
/** Page size limit in bytes. A page ends when its keys and values reach this total size. */
const PAGE_BYTES_MAX = 8 << 20;

/** Progress of a scan in the shards that one request reads. */
interface Source {
  shards: readonly [ShardId, ...ShardId[]];
  /** Rows fetched from the shards. `taken` is the number of rows already consumed. */
  rows: readonly Row[];
  taken: number;
  /** First key of the next request, in the direction of the scan; undefined before the first request. */
  resume: Buffer | undefined;
  isDone: boolean;
}

interface ScanLimits extends ShardRequestOptions {
  /** Maximum number of rows in a page. */
  readonly limit: number;
  readonly readTs: Timestamp;
  /** Whether to read from the last key to the first. Needs store version 4. */
  readonly reverse?: boolean | undefined;
  /** Whether the values may be left out. */
  readonly keysOnly?: boolean | undefined;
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
 * Scan of a key range at one timestamp. Reads one shard if the range lies within one hash tag, and all shards otherwise, with one request
 * for each leading node. Each row is fetched only once: rows that do not fit in a page are buffered for the next page.
 */
export class MergedScan {
  private readonly shards: readonly ShardId[];
  private readonly direction: number;
  private readonly sources: Source[] = [];
  /** Whether the nodes know the request `list`. During an upgrade, each shard is scanned by itself. */
  private hasLists = false;

  constructor(
    private readonly router: ShardRouter,
    shardCount: number,
    private readonly range: ScanRange,
    private readonly options: ScanLimits,
  ) {
    this.shards = isWithinOneTag(range)
      ? [shardOf(range.start, shardCount)]
      : Array.from({ length: shardCount }, (_, shard) => shard);
    this.direction = options.reverse === true ? -1 : 1;
  }

  /** Returns the next `limit` rows, or fewer if the rows are large. `more` is false if the range has no more rows. */
  nextPage(call = this.options.call, limit = this.options.limit): Promise<{ rows: Row[]; more: boolean }> {
    return this.router.pages.run(call ?? UNLIMITED, () => this.readPage(call, limit));
  }

  private async readPage(call: Call | undefined, limit: number): Promise<{ rows: Row[]; more: boolean }> {
    if (this.sources.length === 0) await this.open(call);
    const rows: Row[] = [];
    let bytes = 0;
    // Without this prefetch, the merge would wait for one source at a time.
    const low = this.sources.filter(({ rows, taken, isDone }) => !isDone && 2 * taken >= rows.length);
    await inParallel(low, (source) => this.fetch(source, call, limit));
    for (let first = this.first(); first !== undefined; first = this.first()) {
      const row = first.rows[first.taken];
      const isFull = rows.length === limit || bytes >= PAGE_BYTES_MAX;
      // A list resumes at a live key, unless it has met very many deletions.
      if (isFull && (row !== undefined || this.hasLists)) return { rows, more: true };
      if (row === undefined) {
        await this.fetch(first, call, limit);
        continue;
      }
      first.taken++;
      rows.push(row);
      bytes += row.key.length + row.value.length;
    }
    return { rows, more: false };
  }

  private async open(call: Call | undefined): Promise<void> {
    const { router, options } = this;
    if (options.reverse === true) await router.require('lists', 'a list in reverse', { ...options, call });
    this.hasLists = options.reverse === true || router.routing.store.supports('lists');
    const byNode = new Map<string | ShardId, [ShardId, ...ShardId[]]>();
    for (const shard of this.shards) {
      const target = router.routing.shard(shard);
      const node = (this.hasLists ? (target.leader ?? target.candidates()[0]) : undefined) ?? shard;
      byNode.set(node, [...(byNode.get(node) ?? []), shard] as [ShardId, ...ShardId[]]);
    }
    for (const shards of byNode.values())
      this.sources.push({ shards, rows: [], taken: 0, resume: undefined, isDone: false });
  }

  /** Returns the source with the next key. A source without buffered rows stands at the key at which it resumes. */
  private first(): Source | undefined {
    let best: Source | undefined;
    let bestKey: Buffer | undefined;
    for (const source of this.sources) {
      const key = source.rows[source.taken]?.key ?? source.resume;
      if (key === undefined || (bestKey !== undefined && this.direction * compareBytes(key, bestKey) >= 0)) continue;
      best = source;
      bestKey = key;
    }
    return best;
  }

  private async fetch(source: Source, call: Call | undefined, pageRows: number): Promise<void> {
    const { shards, resume: from } = source;
    const share = Math.ceil((2 * pageRows * shards.length) / this.shards.length);
    const limit = this.hasLists
      ? Math.min(pageRows, Math.max(WHOLE_PAGE_ROWS, share))
      : Math.max(SHARD_ROWS_MIN, share);
    const { rows, resume, skippedShards } = await this.request(
      shards,
      this.rest(from),
      Math.min(limit, REQUEST_ROWS_MAX),
      call,
    );
    source.rows = source.taken === source.rows.length ? rows : [...source.rows.slice(source.taken), ...rows];
    source.taken = 0;
    source.resume = resume;
    source.isDone = resume === undefined;
    if (skippedShards.length === 0) return;
    // These shards have another leader. A request of their own finds it, and the router remembers it for the next scan.
    source.shards = [shards[0], ...shards.slice(1).filter((shard) => !skippedShards.includes(shard))];
    const strays = skippedShards.map((shard): Source => ({
      shards: [shard],
      rows: [],
      taken: 0,
      resume: from,
      isDone: false,
    }));
    this.sources.push(...strays);
    await inParallel(strays, (stray) => this.fetch(stray, call, pageRows));
  }

  private rest(from: Buffer | undefined): ScanRange {
    const { start, end } = this.range;
    if (from === undefined) return this.range;
    return this.direction > 0 ? { start: from, end } : { start, end: successor(from) };
  }

  private async request(
    [shard, ...otherShards]: Source['shards'],
    { start, end }: ScanRange,
    limit: number,
    call: Call | undefined,
  ): Promise<ListResult> {
    const { readTs, reverse = false, keysOnly = false } = this.options;
    const request = this.hasLists
      ? ({ kind: 'list', shard, otherShards, start, end, limit, readTs, reverse, keysOnly } as const)
      : ({ kind: 'scan', shard, start, end, limit, readTs } as const);
    const answer = await this.router.request(shard, request, { ...this.options, call });
    if (answer.kind === 'listed') return answer;
    if (answer.kind !== 'scan') throw new SynodError('corrupt', `shard ${shard} answered a scan with ${answer.kind}`);
    const last = answer.more ? answer.rows.at(-1) : undefined;
    return { rows: answer.rows, resume: last && successor(last.key), skippedShards: [] };
  }
}

async function inParallel<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
  const queue = [...items];
  const worker = async (): Promise<void> => {
    for (let item = queue.shift(); item !== undefined; item = queue.shift()) await work(item);
  };
  await Promise.all(Array.from({ length: Math.min(PARALLEL_MAX, items.length) }, worker));
}
