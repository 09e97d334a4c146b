import {
  type Change,
  type ChangesRequest,
  type ChangesResult,
  checkTimestamp,
  checkWatchedKeys,
  isJobRowKey,
  type ScanRange,
  type ShardLead,
  watchedRange,
  withPacked,
} from '@synod/messages';
import { type Cancel, type Clock, SynodError, Ticker, type Timers, type Work } from '@synod/runtime';
import type { Key, ShardId, Timestamp } from '@synod/two-phase-commit';
import type { RangeRead } from '../../leader/reads/reads';
import type { ShardHost } from '../../leader/shard-host';
import { keyText } from '../../state/rows/key-text';
import { Backlogs } from './backlogs';
import { byTimestamp, type ChangeId, ChangeLog } from '../../leader/reads/change-log';
import { type Feed, Feeds } from './feeds';
import type { Bounds, ShardChanges, WatchHooks } from '../../leader/reads/shard-changes';
import { later } from '../../state/rows/timestamps';

const CACHE_BYTES_MAX = 16 << 20;
/** Approximate memory of a change without its key and value, in bytes. */
const CHANGE_BYTES = 400;

/** Sizes of the caches and answers of watches. No result depends on them. */
export interface WatchLimits {
  /** Memory for the recent changes of all watched keys. */
  readonly feedBytes: number;
  /** Memory for the changes that one scan of a shard's history finds. */
  readonly backlogBytes: number;
  /** Size at which an answer ends, after the running commit. */
  readonly answerBytes: number;
  /** Number of changes of one shard at which an answer ends, likewise. */
  readonly shardChanges: number;
}

const DEFAULT_LIMITS: WatchLimits = {
  feedBytes: 32 << 20,
  backlogBytes: 2 << 20,
  answerBytes: 1 << 20,
  shardChanges: 512,
};
/** Number of changes at which an answer ends, after the running commit. An answer is built in one slice. */
const ANSWER_CHANGES = 1_024;
const SWEEP_US = 30_000_000;
/** Time for which a request waits for a scan. It must be shorter than the client's time limit for one node. */
const SCAN_WAIT_US = 1_000_000;

/** One shard's share of an answer. */
interface Part {
  readonly source: ShardChanges;
  readonly read: RangeRead;
  readonly log: ChangeLog;
  readonly completeTs: Timestamp;
}

/** Answers the requests of watches for changes. The node keeps no position of a watch, so a slow reader costs no memory. */
export class NodeWatches implements WatchHooks {
  readonly feeds: Feeds;
  readonly backlogs: Backlogs;
  /** Number of changes that this node has sent. */
  sentChanges = 0;
  /** Number of changes that this node has read from its store. */
  readChanges = 0;
  private readonly cache = new ChangeCache();
  private readonly sweeper: Ticker;

  constructor(
    private readonly hosts: () => ReadonlyMap<ShardId, ShardHost>,
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly limits = DEFAULT_LIMITS,
  ) {
    this.feeds = new Feeds(
      () => [...hosts().values()].map(({ changes }) => changes.highestTs).reduce(later, 0n),
      limits.feedBytes,
    );
    this.backlogs = new Backlogs(limits.backlogBytes);
    this.sweeper = new Ticker(ports, { busyUs: SWEEP_US }, () => {
      this.feeds.sweep();
      this.backlogs.sweep();
      return this.feeds.hasUnused || !this.backlogs.isEmpty;
    });
  }

  written(shard: ShardId, key: Uint8Array, ts: Timestamp, leads: boolean): void {
    if (!this.feeds.isEmpty)
      this.feeds.written(shard, keyText(Buffer.isBuffer(key) ? key : Buffer.from(key)), ts, leads);
  }

  dropped(range: ScanRange, ts: Timestamp, leads: boolean): void {
    this.feeds.dropped(range, ts, leads);
  }

  replaced(shard: ShardId, highestTs: Timestamp): void {
    this.feeds.replaced(shard, highestTs);
    this.backlogs.drop(shard);
  }

  elected(): void {
    this.feeds.elected();
  }

  awaitsAny(keys: readonly Key[]): boolean {
    return !this.feeds.isEmpty && keys.some((key) => this.feeds.isWatched(key));
  }

  /** Makes sure that unused feeds and backlogs are dropped in time. */
  sweepLater(): void {
    if (this.feeds.hasUnused || !this.backlogs.isEmpty) this.sweeper.wake();
  }

  stop(): void {
    this.sweeper.stop();
  }

  /** @throws {SynodError} `not-leader` if this node does not lead `request.shard`; `expired`; `overloaded` */
  async changes(request: ChangesRequest, work: Work): Promise<ChangesResult> {
    const { shard, otherShards, keys, afterTs, throughTs } = request;
    checkWatchedKeys(keys);
    checkTimestamp(afterTs, 'afterTs');
    checkTimestamp(throughTs, 'throughTs');
    const { start, end } = watchedRange(keys);
    const bounds = { start, end: end.length === 0 ? undefined : end };
    const leads: ShardLead[] | undefined = request.attested && [];
    const epochs = new Map([shard, ...otherShards].map((each, at) => [each, request.epochs?.[at]]));
    const reads = [...epochs].flatMap(([each, epoch]) => {
      const host = this.hosts().get(each);
      if (host === undefined || (each !== shard && !host.serves)) return [];
      return { source: host.changes, read: host.reads.range(start, bounds.end, afterTs, leads, epoch) };
    });
    const skipped = (kept: readonly { source: ShardChanges }[]): ShardId[] =>
      otherShards.filter((each) => !kept.some(({ source }) => source.shard === each));
    const feed = this.feeds.open(keys);
    this.sweepLater();
    if (throughTs === 0n) {
      const completeTs = reads.map(({ source }) => this.feeds.logOf(feed, source.shard).afterTs).reduce(later, 0n);
      return { changes: [], completeTs, skippedShards: skipped(reads) };
    }
    const settled = await Promise.all(
      reads.map(async ({ source, read }): Promise<Part | []> => {
        try {
          const completeTs = await source.resolvedTs(read, bounds, throughTs);
          // An expired watch must not start a scan.
          read.finish(start, bounds.end);
          return { source, read, completeTs, log: await this.logAfter(source, request, bounds) };
        } catch (error) {
          if (source.shard === shard || !(error instanceof SynodError) || error.kind !== 'not-leader') throw error;
          return [];
        }
      }),
    );
    const parts = settled.flat();
    await work.slice();
    // No `await` lies between this check of the safe point and the reads of the values.
    for (const { read } of parts) read.finish(start, bounds.end);
    return { ...this.merge(feed, parts, request), skippedShards: skipped(parts), leads };
  }

  /** Returns a log of the shard's changes that follow the request's position. It ends at that position if a scan takes too long. */
  private logAfter(source: ShardChanges, request: ChangesRequest, bounds: Bounds): ChangeLog | Promise<ChangeLog> {
    const { keys, afterTs } = request;
    if (source.highestTs <= afterTs) return new ChangeLog(afterTs);
    // The feed may have ended during the wait, so it is looked up again.
    const feed = this.feeds.open(keys);
    const recent = this.feeds.logOf(feed, source.shard);
    if (recent.afterTs <= afterTs) return recent;
    const loading = this.backlogs.after(source, feed, bounds, afterTs);
    this.sweepLater();
    let cancel: Cancel;
    return new Promise<ChangeLog>((resolve, reject) => {
      cancel = this.ports.timers.after(SCAN_WAIT_US, () => resolve(new ChangeLog(afterTs, [], afterTs)));
      loading.then(resolve, reject);
    }).finally(() => cancel());
  }

  /** Reads the oldest changes of all parts. Never stops within a commit (invariant `commits-stay-whole`). */
  private merge(feed: Feed, parts: readonly Part[], request: ChangesRequest): Omit<ChangesResult, 'skippedShards'> {
    const { keys, afterTs, throughTs, keysOnly } = request;
    let completeTs = throughTs;
    const ids: { readonly id: ChangeId; readonly source: ShardChanges }[] = [];
    for (const { source, log, completeTs: resolvedTs } of parts) {
      const found = log.read(afterTs, resolvedTs, this.limits.shardChanges);
      if (found.completeTs < completeTs) completeTs = found.completeTs;
      for (const id of found.ids) if (source.owns(id)) ids.push({ id, source });
    }
    const changes: Change[] = [];
    let bytes = 0;
    for (const { id, source } of ids.sort((a, b) => byTimestamp(a.id, b.id))) {
      if (id.ts > completeTs) break;
      const read = (): Change => {
        this.readChanges++;
        return source.change(id, keysOnly);
      };
      const change = feed.subscribers.size > 1 ? this.cache.get(id, request, read) : read();
      bytes += change.key.length + (change.value?.length ?? 0);
      if (bytes >= this.limits.answerBytes || changes.length >= ANSWER_CHANGES) completeTs = id.ts;
      if (isJobRowKey(keys.key) || !isJobRowKey(change.key)) changes.push(change);
    }
    this.sentChanges += changes.length;
    const drops = parts.flatMap(({ source }) => source.drops(watchedRange(keys), afterTs, completeTs));
    return { changes, ...(drops.length > 0 && { drops }), completeTs: later(afterTs, completeTs) };
  }
}

/** Changes that were read and encoded for one connection, kept for the other connections that watch the same keys. */
class ChangeCache {
  private ofKeys = new WeakMap<ChangeId, Change>();
  private withValues = new WeakMap<ChangeId, Change>();
  private bytes = 0;

  /** @param id entry of a log. A replica whose rows are replaced starts new logs, so no change outlives its row. */
  get(id: ChangeId, { keysOnly }: { readonly keysOnly: boolean }, read: () => Change): Change {
    if (this.bytes > CACHE_BYTES_MAX) this.clear();
    const changes = keysOnly ? this.ofKeys : this.withValues;
    let change = changes.get(id);
    if (change === undefined) {
      change = withPacked(read());
      changes.set(id, change);
      this.bytes += CHANGE_BYTES + 2 * (change.key.length + (change.value?.length ?? 0));
    }
    return change;
  }

  private clear(): void {
    this.ofKeys = new WeakMap();
    this.withValues = new WeakMap();
    this.bytes = 0;
  }
}
