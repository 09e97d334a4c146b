import { type ListResult, ORDERED_SPAN, type Row, type StorageRequest } from '@synod/messages';
import { type Call, compareBytes, successor, SynodError, UNLIMITED } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { ScanRange } from './scan-range';
import type { ShardMap } from '../routing/shard-map';
import type { ShardRequestOptions, ShardRouter, StorageAnswer } from '../pipeline/shard-router';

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
  /** Map from which `shards` were chosen. */
  map: ShardMap;
  /** Part of the range that is not fetched yet. */
  rest: ScanRange;
  /** Rows fetched from the shards. `taken` is the number of rows already consumed. */
  rows: readonly Row[];
  taken: number;
  /** First key of the next request, in the direction of the scan; undefined before the first request. */
  resume: Buffer | undefined;
  /** Whether `resume` is only the edge of the next ordered shard, which may have no rows. */
  isAtEdge?: boolean;
  isDone: boolean;
}

export interface ScanLimits extends ShardRequestOptions {
  /** Maximum number of rows in a page. */
  readonly limit: number;
  readonly readTs: Timestamp;
  /** Whether to read from the last key to the first. Needs store version 4. */
  readonly reverse?: boolean | undefined;
  /** Whether the values may be left out. */
  readonly keysOnly?: boolean | undefined;
  /** Roots whose keys to read; by default all that have keys in the range. */
  readonly roots?: readonly ShardId[];
  /** Receives the rows that a shard sends along with the entries of an index; see `ListRequest.withLinked`. */
  readonly onLinked?: ((row: Row) => void) | undefined;
}

/** Returns the first page of a `MergedScan`. */
export function scanShards(
  router: ShardRouter,
  range: ScanRange,
  options: ScanLimits,
): Promise<{ rows: Row[]; more: boolean }> {
  return new MergedScan(router, range, options).nextPage();
}

/** Sends a `scan` for the keys of a root. If the root has split, puts the answer together from its heirs, and never packs it. */
export async function scanRoot(
  router: ShardRouter,
  request: StorageRequest & { readonly kind: 'scan' },
  options: ShardRequestOptions = {},
): Promise<StorageAnswer> {
  const { shard, start, end, limit, readTs } = request;
  const { routing } = router;
  try {
    if (routing.cluster === undefined || routing.map.epochsOf([shard]) === undefined)
      return await router.request(shard, request, options);
  } catch (error) {
    if (!(error instanceof SynodError) || error.kind !== 'wrong-shard') throw error;
    await router.ready(options);
  }
  return { kind: 'scan', ...(await scanShards(router, { start, end }, { ...options, limit, readTs, roots: [shard] })) };
}

/**
 * Scan of a key range at one timestamp. Reads the shards that may own a key of the range, with one request
 * for each leading node. Ordered shards are read one after another instead. Each row is fetched only once: rows that do not fit in a page are buffered for the next page.
 */
export class MergedScan {
  private readonly roots: readonly ShardId[];
  private readonly isOrdered: boolean;
  private shardCount = 1;
  private readonly direction: number;
  private readonly sources: Source[] = [];
  /** Whether the nodes know the request `list`. During an upgrade, each shard is scanned by itself. */
  private hasLists = false;

  constructor(
    private readonly router: ShardRouter,
    private readonly range: ScanRange,
    private readonly options: ScanLimits,
  ) {
    const { map } = router.routing;
    this.roots = options.roots ?? map.rootsOf(range);
    this.isOrdered = this.roots[0] === map.hashedCount;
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
      if (isFull && (row !== undefined || (this.hasLists && first.isAtEdge !== true))) return { rows, more: true };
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
    const { map } = router.routing;
    const all = this.isOrdered ? this.roots : map.shardsOf(this.range, this.roots);
    this.shardCount = all.length;
    const byNode = new Map<string | ShardId, [ShardId, ...ShardId[]]>();
    for (const shard of all) {
      const target = router.routing.shard(shard);
      const node = (this.hasLists ? (target.leader ?? target.candidates()[0]) : undefined) ?? shard;
      byNode.set(node, [...(byNode.get(node) ?? []), shard] as [ShardId, ...ShardId[]]);
    }
    for (const shards of byNode.values())
      this.sources.push({ shards, map, rest: this.range, rows: [], taken: 0, resume: undefined, isDone: false });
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
    const beyond = this.isOrdered ? this.aim(source) : undefined;
    const before = { ...source };
    const { shards } = source;
    const share = Math.ceil((2 * pageRows * shards.length) / this.shardCount);
    const limit = this.hasLists
      ? Math.min(pageRows, Math.max(WHOLE_PAGE_ROWS, share))
      : Math.max(SHARD_ROWS_MIN, share);
    let answer: ListResult;
    try {
      answer = await this.request(source, Math.min(limit, REQUEST_ROWS_MAX), call);
    } catch (error) {
      await this.router.followSplit(error, source.map, { ...this.options, call });
      return this.fetchAfterSplit(source, call, pageRows);
    }
    const { rows, resume, skippedShards } = answer;
    source.rows = source.taken === source.rows.length ? rows : [...source.rows.slice(source.taken), ...rows];
    source.taken = 0;
    source.resume = resume ?? (this.direction > 0 ? beyond?.start : beyond?.end);
    source.rest = resume === undefined ? (beyond ?? source.rest) : this.rest(resume);
    source.isAtEdge = resume === undefined;
    source.isDone = source.resume === undefined;
    if (skippedShards.length === 0) return;
    // These shards have another leader. A request of their own finds it, and the router remembers it for the next scan.
    source.shards = [shards[0], ...shards.slice(1).filter((shard) => !skippedShards.includes(shard))];
    await this.fetchApart(skippedShards, before, call, pageRows);
  }

  /** Points a source at the ordered shard with its next rows. Returns the part of the range beyond that shard, if any. */
  private aim(source: Source): ScanRange | undefined {
    const { map } = this.router.routing;
    source.map = map;
    if (!map.hasSplits) return undefined;
    const { start, end } = source.rest;
    const [from, to] = [start.toString('latin1'), end.toString('latin1') || ORDERED_SPAN.end];
    const shard = this.direction > 0 ? map.heirAt(map.hashedCount, from) : map.heirBefore(map.hashedCount, to);
    const span = map.spanOf(shard) ?? ORDERED_SPAN;
    source.shards = [shard];
    if (this.direction > 0)
      return span.end < to && span.end < ORDERED_SPAN.end ? { start: Buffer.from(span.end, 'latin1'), end } : undefined;
    return span.start > from && span.start > ORDERED_SPAN.start
      ? { start, end: Buffer.from(span.start, 'latin1') }
      : undefined;
  }

  /** Fetches by the newest map. The children of hashed shards go on at the key at which their parents stand. */
  private async fetchAfterSplit(source: Source, call: Call | undefined, pageRows: number): Promise<void> {
    const { map } = this.router.routing;
    const { shards, map: stale } = source;
    const children = (this.isOrdered ? [] : this.roots).flatMap((root) =>
      map
        .heirsOf(root, this.range)
        .filter((heir) => !shards.includes(heir) && shards.includes(map.ancestorIn(stale, heir))),
    );
    source.map = map;
    await this.fetchApart(children, source, call, pageRows);
    await this.fetch(source, call, pageRows);
  }

  /** Gives each of some shards a source of its own, which begins where `origin` stands. */
  private async fetchApart(
    shards: readonly ShardId[],
    origin: Source,
    call: Call | undefined,
    pageRows: number,
  ): Promise<void> {
    const strays = shards.map((shard): Source => ({ ...origin, shards: [shard], rows: [], taken: 0 }));
    this.sources.push(...strays);
    await inParallel(strays, (stray) => this.fetch(stray, call, pageRows));
  }

  private rest(from: Buffer): ScanRange {
    const { start, end } = this.range;
    return this.direction > 0 ? { start: from, end } : { start, end: successor(from) };
  }

  private async request(
    { shards, map, rest: { start, end } }: Source,
    limit: number,
    call: Call | undefined,
  ): Promise<ListResult> {
    const { readTs, reverse = false, keysOnly = false, onLinked } = this.options;
    const withLinked = onLinked && true;
    const [shard, ...otherShards] = shards;
    const epochs = map.epochsOf(shards);
    const request =
      this.hasLists || epochs !== undefined
        ? ({
            kind: 'list',
            shard,
            otherShards,
            start,
            end,
            limit,
            readTs,
            reverse,
            keysOnly,
            withLinked,
            epochs,
          } as const)
        : ({ kind: 'scan', shard, start, end, limit, readTs } as const);
    const answer = await this.router.request(shard, request, { ...this.options, call });
    if (answer.kind === 'listed' && onLinked) answer.linked?.forEach(onLinked);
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
