import {
  type AnswerTo,
  type ListResult,
  rangeWith,
  type RequestOf,
  type Row,
  type ScanRange,
  STORAGE_REQUESTS,
  withVisibleStart,
} from '@synod/messages';
import { compareBytes, type Delivery, successor, UNLIMITED } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import type { Addressees, Part } from '../pipeline/divide/divider';
import type { ShardRequestOptions, ShardRouter } from '../pipeline/shard-router';

/** Number of rows up to which every node is asked for a whole page. Such a page never needs a second request. */
const WHOLE_PAGE_ROWS = 64;
/** Maximum number of rows in one request. */
const REQUEST_ROWS_MAX = 1_000;
/** Page size limit in bytes. A page ends when its keys and values reach this total size. */
export const PAGE_BYTES_MAX = 8 << 20;
/** Number of times that a first page may begin again with a new timestamp. After that, it steps over the newer keys. */
const RENEWALS_MAX = 8;

/** Progress of a scan in the keys that one request reads. */
interface Source {
  /** Undefined for ordered keys, which have only one source. */
  readonly part: Part | undefined;
  /** Range that is not fetched yet; undefined at the end. */
  readonly rest: ScanRange | undefined;
  /** Rows fetched from the shards. `taken` is the number of rows already consumed. */
  rows: readonly Row[];
  taken: number;
  /** First key of the next request, in the direction of the scan; undefined before the first request, and at the end. */
  readonly resume: Buffer | undefined;
  /** Whether `rest` is known to have rows. A list resumes at a live key, unless it has met very many deletions. */
  readonly hasMore: boolean;
  /** See `ListResult.behind`. */
  readonly behind?: true | undefined;
}

export interface ScanLimits extends ShardRequestOptions {
  /** Maximum number of rows in a page. */
  readonly limit: number;
  /** Size at which a page ends; 8 MiB by default. */
  readonly pageBytes?: number | undefined;
  /**
   * Timestamp of all pages, or a function that takes a new one. Invariant `timestamp-after-the-queue`: the scan calls it when its first page
   * has left the client's queue, because the nodes must step over every key that is written after the timestamp.
   */
  readonly readTs: Timestamp | (() => Promise<Timestamp>);
  /** Whether to read from the last key to the first. */
  readonly reverse?: boolean | undefined;
  /** Whether the values may be left out. */
  readonly keysOnly?: boolean | undefined;
  /** Ranges whose rows to leave out; see `KeyPrefix.hidden`. */
  readonly hidden?: readonly ScanRange[] | undefined;
  /** Roots whose keys to read. By default, all roots that have keys in the range. */
  readonly roots?: readonly ShardId[];
  /** Receives the rows that a shard sends along with the entries of an index; see `ListRequest.withLinked`. */
  readonly onLinked?: ((row: Row) => void) | undefined;
}

interface MergedPage {
  readonly rows: Row[];
  readonly more: boolean;
  readonly readTs: Timestamp;
}

/** Limits of the requests for one page. */
type PageLimits = ScanLimits & { readonly readTs: Timestamp };

/** Returns the first page of a `MergedScan`. */
export function scanShards(router: ShardRouter, range: ScanRange, options: ScanLimits): Promise<MergedPage> {
  return new MergedScan(router, range, options).nextPage();
}

/** Sends a `scan` for the keys of a root. If they lie on several shards, merges their answers, and never packs the result. */
export async function scanRoot<const R extends RequestOf<'scan'>>(
  router: ShardRouter,
  request: R,
  options: ShardRequestOptions = {},
): Promise<AnswerTo<R> | { readonly kind: 'scan'; readonly rows: Row[]; readonly more: boolean }> {
  const { shard, start, end, limit, readTs } = request;
  const answer = await router.divider.undivided(shard, () => router.send(request, options));
  if (answer !== undefined) return answer;
  await router.ready(options);
  const { rows, more } = await scanShards(router, { start, end }, { ...options, limit, readTs, roots: [shard] });
  return { kind: 'scan', rows, more };
}

/**
 * Scan of a key range at one timestamp. Merges the hashed keys of all leading nodes, and reads ordered keys from one shard after another.
 * Each row is fetched only once: rows that do not fit in a page are buffered for the next page.
 */
export class MergedScan {
  private readonly reverse: boolean;
  private readonly shardCount: number;
  private sources: Source[];
  private readonly range: ScanRange;
  private readTs: ScanLimits['readTs'];

  constructor(
    private readonly router: ShardRouter,
    asked: ScanRange,
    private readonly options: ScanLimits,
  ) {
    const { map } = router.routing;
    const range = withVisibleStart(asked, options.hidden);
    const { roots = map.rootsOf(range), reverse = false } = options;
    const part =
      roots[0] === map.hashedCount ? undefined : router.divider.whole(STORAGE_REQUESTS.list.keys, range, roots);
    this.reverse = reverse;
    this.readTs = options.readTs;
    this.range = range;
    this.shardCount = part?.shards.length ?? 1;
    this.sources = [{ part, rest: range, rows: [], taken: 0, resume: undefined, hasMore: false }];
  }

  /** Returns the next `limit` rows, or fewer if the rows are large. `more` is false if the range has no more rows. */
  nextPage(call = this.options.call, limit = this.options.limit): Promise<MergedPage> {
    return this.router.pages.run(call ?? UNLIMITED, async () => {
      const { readTs } = this;
      const options = { ...this.options, call, limit };
      if (typeof readTs !== 'bigint') return this.readFirstPage(options, readTs);
      return (await this.readPage({ ...options, readTs }, () => false)) as MergedPage;
    });
  }

  /**
   * Reads the first page at a new timestamp. A refused request is repeated after a pause, and may then be far behind the writers. Such a
   * page begins again. Invariant `one-snapshot-per-list`: it drops the rows of all sources, and no later page changes the timestamp.
   */
  private async readFirstPage(options: ScanLimits, newTimestamp: () => Promise<Timestamp>): Promise<MergedPage> {
    const unread = [...this.sources];
    for (let renewals = 0; ; renewals++) {
      const readTs = await newTimestamp();
      this.readTs = readTs;
      const delivery: Delivery = { inDoubt: false, failure: undefined, isWanted: () => true };
      // Without a failed try, the next timestamp would be just as old on its arrival.
      const mayRenew = (): boolean => delivery.failure !== undefined && renewals < RENEWALS_MAX;
      const page = await this.readPage({ ...options, readTs, delivery }, mayRenew);
      if (page !== undefined) return page;
      // Further pages should wait here, where they have no timestamp yet.
      this.router.pages.narrow();
      this.sources = [...unread];
    }
  }

  /** Returns undefined if the page needs more rows of a source that is behind the writers, and `mayRenew` agrees. */
  private async readPage(options: PageLimits, mayRenew: () => boolean): Promise<MergedPage | undefined> {
    const { limit, readTs } = options;
    const rows: Row[] = [];
    let bytes = 0;
    // Without this prefetch, the merge would wait for one source at a time.
    const low = this.sources.filter(({ rows, taken, rest }) => rest !== undefined && 2 * taken >= rows.length);
    await Promise.all(low.map((source) => this.fetch(source, options)));
    for (let first = this.first(); first !== undefined; first = this.first()) {
      const row = first.rows[first.taken];
      const isFull = rows.length === limit || bytes >= (this.options.pageBytes ?? PAGE_BYTES_MAX);
      if (isFull && (row !== undefined || first.hasMore)) return { rows, more: true, readTs };
      if (row === undefined) {
        if (first.behind && mayRenew()) return undefined;
        await this.fetch(first, options);
        continue;
      }
      first.taken++;
      rows.push(row);
      bytes += row.key.length + row.value.length;
    }
    return { rows, more: false, readTs };
  }

  /** Returns the source with the next key. A source without buffered rows stands at the key at which it resumes. */
  private first(): Source | undefined {
    const direction = this.reverse ? -1 : 1;
    let best: Source | undefined;
    let bestKey: Buffer | undefined;
    for (const source of this.sources) {
      const key = source.rows[source.taken]?.key ?? source.resume;
      if (key === undefined || (bestKey !== undefined && direction * compareBytes(key, bestKey) >= 0)) continue;
      best = source;
      bestKey = key;
    }
    return best;
  }

  /** Fetches the next rows of a source. Each answer becomes a source in its place. */
  private async fetch(source: Source, options: PageLimits): Promise<void> {
    const { router, reverse, sources } = this;
    const { start, end } = source.rest as ScanRange;
    const ask = (to: Addressees): Promise<ListResult> => this.list(to, { start, end }, options);
    const answers =
      source.part === undefined
        ? [await router.divider.inOrder({ start, end, reverse }, options, ask)]
        : await router.divider.byNodes([source.part], options, ask);
    const next = answers.map((answered) => this.withoutHidden(this.sourceOf(answered))) as [Source, ...Source[]];
    // The buffered rows precede all new ones, so any source can take them.
    if (source.taken < source.rows.length) next[0].rows = source.rows.slice(source.taken).concat(next[0].rows);
    sources.splice(sources.indexOf(source), 1, ...next);
  }

  private sourceOf({
    answer,
    part,
    beyond,
  }: {
    answer: ListResult;
    part?: Part;
    beyond?: ScanRange | undefined;
  }): Source {
    const { reverse, range } = this;
    const { rows, resume } = answer;
    if (resume === undefined)
      return { part, rest: beyond, rows, taken: 0, resume: reverse ? beyond?.end : beyond?.start, hasMore: false };
    const rest = reverse ? { start: range.start, end: successor(resume) } : { start: resume, end: range.end };
    return { part, rest, rows, taken: 0, resume, hasMore: true, behind: answer.behind };
  }

  /**
   * Keeps `kv-holds-only-own-keys`. A source that has reached a hidden range resumes on its far side, so the range costs a list one request,
   * however many keys it has.
   */
  private withoutHidden(source: Source): Source {
    const { reverse, range } = this;
    const { hidden } = this.options;
    if (hidden === undefined) return source;
    const rows = source.rows.filter(({ key }) => rangeWith(hidden, key) === undefined);
    const gap = source.resume && rangeWith(hidden, source.resume);
    if (gap === undefined) return { ...source, rows };
    const far = reverse ? { start: range.start, end: gap.start } : { start: gap.end, end: range.end };
    const rest = far.end.length === 0 || far.start.compare(far.end) < 0 ? far : undefined;
    return { ...source, rows, rest, resume: reverse ? rest?.end : rest?.start, hasMore: false };
  }

  private async list(to: Addressees, { start, end }: ScanRange, options: PageLimits): Promise<ListResult> {
    const { router, reverse } = this;
    const { limit: pageRows, readTs, keysOnly = false, onLinked } = options;
    const { shard, otherShards, epochs } = to;
    const share = Math.min(REQUEST_ROWS_MAX, Math.ceil((2 * pageRows * (1 + otherShards.length)) / this.shardCount));
    const limit = Math.min(pageRows, Math.max(WHOLE_PAGE_ROWS, share));
    const withLinked = onLinked && true;
    const answer = await router.send(
      { kind: 'list', shard, otherShards, epochs, start, end, limit, readTs, reverse, keysOnly, withLinked },
      options,
    );
    if (onLinked) answer.linked?.forEach(onLinked);
    return answer;
  }
}
