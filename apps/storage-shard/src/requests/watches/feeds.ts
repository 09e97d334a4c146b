import { overlapOf, type ScanRange, type WatchedKeys, watchedRange } from '@synod/messages';
import type { Key, ShardId, Timestamp } from '@synod/two-phase-commit';
import { keyBytes, keyText } from '../../state/rows/key-text';
import { ChangeLog } from '../../leader/reads/change-log';

/** Watch that waits at this node. */
export interface Subscriber {
  /** Called when the feed may have news. */
  check(): void;
}

/** Recent changes of one watched key or prefix, at the replicas of this node. All watches of these keys share the feed. */
export class Feed {
  readonly logs = new Map<ShardId, ChangeLog>();
  readonly subscribers = new Set<Subscriber>();
  /** Timestamp above which no replica of this node has applied a change of the keys. */
  latestTs: Timestamp;
  /** Number of sweeps since the last use. */
  idleSweeps = 0;

  constructor(
    readonly key: Key,
    readonly isPrefix: boolean,
    /** Highest timestamp that the node had applied when the feed began. */
    readonly sinceTs: Timestamp,
  ) {
    this.latestTs = sinceTs;
  }
}

/** Maximum number of feeds without a subscriber. */
const UNUSED_MAX = 4_096;
/** Number of sweeps for which a feed outlives its last watch, so that a restarted application resumes without a scan. */
const LINGER_SWEEPS = 4;

/**
 * Records which watched keys the replicas of this node have written. Followers record too, so that an election costs no scan. The record
 * is only a cache of the shards' history, and may be cut at any time.
 */
export class Feeds {
  /** Memory of all logs, in bytes. */
  bytes = 0;
  private readonly ofKeys = new Map<Key, Feed>();
  /** Feeds of prefixes, by length. A write costs one lookup for each length, whatever the number of prefixes. */
  private readonly ofPrefixes = new Map<number, Map<Key, Feed>>();
  private readonly unused = new Set<Feed>();
  /** Highest timestamp of each shard when its rows were last replaced. */
  private readonly replacedTs = new Map<ShardId, Timestamp>();
  /** Feeds whose subscribers are checked after the running store transaction. */
  private readonly due = new Set<Feed>();

  constructor(
    /** Returns the highest timestamp that a replica of this node has applied. */
    private readonly highestTs: () => Timestamp,
    private readonly bytesMax: number,
  ) {}

  get isEmpty(): boolean {
    return this.ofKeys.size + this.ofPrefixes.size === 0;
  }

  get hasUnused(): boolean {
    return this.unused.size > 0;
  }

  /** Returns the feed of the keys, and begins one if there is none. */
  open({ key: bytes, isPrefix }: WatchedKeys): Feed {
    const key = keyText(bytes);
    const table = isPrefix ? (this.ofPrefixes.get(key.length) ?? new Map<Key, Feed>()) : this.ofKeys;
    const feed = table.get(key) ?? new Feed(key, isPrefix, this.highestTs());
    table.set(key, feed);
    if (isPrefix) this.ofPrefixes.set(key.length, table);
    if (feed.subscribers.size === 0) this.linger(feed);
    return feed;
  }

  subscribe(keys: WatchedKeys, subscriber: Subscriber): Feed {
    const feed = this.open(keys);
    feed.subscribers.add(subscriber);
    this.unused.delete(feed);
    return feed;
  }

  unsubscribe(feed: Feed, subscriber: Subscriber): void {
    if (feed.subscribers.delete(subscriber) && feed.subscribers.size === 0) this.linger(feed);
  }

  logOf(feed: Feed, shard: ShardId): ChangeLog {
    let log = feed.logs.get(shard);
    if (log === undefined) {
      const replacedTs = this.replacedTs.get(shard) ?? 0n;
      log = new ChangeLog(replacedTs > feed.sinceTs ? replacedTs : feed.sinceTs);
      feed.logs.set(shard, log);
    }
    return log;
  }

  /** Reports whether a watch waits for the key. */
  isWatched(key: Key): boolean {
    return this.covering(key).some(({ subscribers }) => subscribers.size > 0);
  }

  /** Records a version. Only the leader wakes the watches, because it applies the version first. */
  written(shard: ShardId, key: Key, ts: Timestamp, leads: boolean): void {
    for (const feed of this.covering(key)) {
      const log = this.logOf(feed, shard);
      this.bytes -= log.bytes;
      log.add({ key, ts });
      this.bytes += log.bytes;
      if (ts > feed.latestTs) feed.latestTs = ts;
      if (leads) this.checkSoon(feed);
    }
    if (this.bytes > this.bytesMax) this.shrink();
  }

  /** Wakes the watches whose keys a drop may have deleted. */
  dropped(range: ScanRange, ts: Timestamp, leads: boolean): void {
    for (const feed of this.all()) {
      if (overlapOf(range, watchedRange({ key: keyBytes(feed.key), isPrefix: feed.isPrefix })) === undefined) continue;
      if (ts > feed.latestTs) feed.latestTs = ts;
      if (leads) this.checkSoon(feed);
    }
  }

  /** Forgets the changes of a shard whose rows were replaced without its log, as by a snapshot. */
  replaced(shard: ShardId, highestTs: Timestamp): void {
    this.replacedTs.set(shard, highestTs);
    for (const feed of this.all()) {
      this.bytes -= feed.logs.get(shard)?.bytes ?? 0;
      feed.logs.delete(shard);
      if (highestTs > feed.latestTs) feed.latestTs = highestTs;
      this.checkSoon(feed);
    }
  }

  /** Wakes the watches for changes that this node has applied as a follower. The former leader may have failed before it woke them. */
  elected(): void {
    for (const feed of this.all()) this.checkSoon(feed);
  }

  /** Ends the feeds that nobody has used for several sweeps. */
  sweep(): void {
    for (const feed of this.unused) if (++feed.idleSweeps > LINGER_SWEEPS) this.drop(feed);
  }

  private covering(key: Key): Feed[] {
    const exact = this.ofKeys.get(key);
    const feeds = exact === undefined ? [] : [exact];
    for (const [length, table] of this.ofPrefixes) {
      const feed = length <= key.length ? table.get(key.slice(0, length)) : undefined;
      if (feed !== undefined) feeds.push(feed);
    }
    return feeds;
  }

  private all(): Feed[] {
    return [this.ofKeys, ...this.ofPrefixes.values()].flatMap((table) => [...table.values()]);
  }

  private checkSoon(feed: Feed): void {
    if (feed.subscribers.size === 0) return;
    if (this.due.size === 0) void Promise.resolve().then(() => this.checkDue());
    this.due.add(feed);
  }

  private checkDue(): void {
    const due = [...this.due];
    this.due.clear();
    for (const { subscribers } of due) for (const subscriber of subscribers) subscriber.check();
  }

  private linger(feed: Feed): void {
    feed.idleSweeps = 0;
    this.unused.delete(feed);
    const [oldest] = this.unused.add(feed);
    if (this.unused.size > UNUSED_MAX && oldest !== undefined) this.drop(oldest);
  }

  private drop(feed: Feed): void {
    const { key, isPrefix, logs } = feed;
    this.unused.delete(feed);
    const table = isPrefix ? this.ofPrefixes.get(key.length) : this.ofKeys;
    table?.delete(key);
    if (isPrefix && table?.size === 0) this.ofPrefixes.delete(key.length);
    for (const log of logs.values()) this.bytes -= log.bytes;
  }

  /** Halves the larger logs, which frees about a quarter of the memory or more. A busy prefix thus never displaces a quiet one. */
  private shrink(): void {
    const logs = this.all().flatMap((feed) => [...feed.logs.values()].filter(({ bytes }) => bytes > 0));
    const largeBytes = this.bytes / logs.length / 2;
    for (const log of logs) if (log.bytes >= largeBytes) log.dropOlderHalf();
    this.bytes = logs.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}
