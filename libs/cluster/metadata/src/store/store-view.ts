import {
  type Cancel,
  type Log,
  OLDEST_STORE_VERSION,
  type Random,
  type StoreFeature,
  storeSupports,
  SynodError,
  type Timers,
} from '@synod/runtime';
import { type MetadataCodec, prefixRange } from '../metadata';
import type { Coordination, CoordinationEntry } from '../port';
import { RangeMirror } from '../range-mirror';
import {
  DEFAULT_SETTINGS,
  reportCodec,
  reportKey,
  settingsCodec,
  settingsKey,
  type ShardReport,
  type ShardTarget,
  type StoreNode,
  storeNodeCodec,
  storeNodeKey,
  storeNodesPrefix,
  storePrefix,
  type StoreSettings,
  targetCodec,
  targetKey,
} from '../store-records';
import { backupsIn, isBackupKey, type KnownBackup } from './backup-records';
import { spanCodec, spanKey, type SpanPlacement, spansPrefix } from './spans';
import { type SplitLimits, splitLimitsFor } from './split-limits';

/** Extent of a change of the store's metadata. */
export interface StoreChange {
  /** Shards with a new report, target or descriptor, in order. Undefined if any shard may be concerned, as by new settings. */
  readonly shards: readonly number[] | undefined;
  /** Whether a descriptor may have changed. */
  readonly hasSpans: boolean;
}

const ANY_CHANGE: StoreChange = { shards: undefined, hasSpans: true };
const KEY_OF_SHARD = /\/store\/(shards|targets|spans)\/(\d{5})$/;

/**
 * Cache of the sharded store's metadata: settings, node records, shard reports and shard targets. The cache may be stale. Invalid records
 * are logged and ignored.
 */
export class StoreView {
  private readonly mirror: RangeMirror;
  private readonly decoded = new WeakMap<CoordinationEntry, unknown>();
  private readonly settingsKey = settingsKey();
  private current = DEFAULT_SETTINGS;
  private limits: SplitLimits | undefined;
  /** Reported size of each shard. It is kept only after the first use of `splitLimits`, which clients never need. */
  private readonly shardSizes = new Map<number, number>();
  private latestChange = ANY_CHANGE;
  private versionRead: Promise<number> | undefined;

  constructor(
    private readonly ports: {
      readonly coordination: Coordination;
      readonly timers: Timers;
      readonly random: Random;
      readonly log: Log;
    },
  ) {
    this.mirror = new RangeMirror(ports, prefixRange(storePrefix()));
    this.mirror.onChange((keys) => {
      this.current = this.read(this.mirror.get(this.settingsKey), settingsCodec) ?? this.current;
      const change = this.changeOf(keys);
      this.latestChange = this.updateLimits(change) ? ANY_CHANGE : change;
    });
  }

  /**
   * Whether the records have been read, and have a store version under which this release works; see `UpgradeWatch`.
   * Invariant `no-work-below-oldest-version`: nodes and clients wait for this through `Routing.ready`, and the rebalancer checks it.
   */
  get ready(): boolean {
    return this.mirror.ready && this.settings.storeVersion >= OLDEST_STORE_VERSION;
  }

  /** Whether the records have been read, whatever their store version. */
  get isLoaded(): boolean {
    return this.mirror.ready;
  }

  /** Latest valid settings. The defaults must not replace an invalid record: their retention may be shorter. */
  get settings(): StoreSettings {
    return this.current;
  }

  /** Store version of the cluster; undefined until the records have been read. */
  get version(): number | undefined {
    return this.ready ? this.settings.storeVersion : undefined;
  }

  get splitLimits(): SplitLimits {
    return (this.limits ??= this.limitsAfter(ANY_CHANGE));
  }

  /** Reports whether the cluster's store version allows a feature. False until the records have been read; once true, it stays true. */
  supports(feature: StoreFeature): boolean {
    return storeSupports(this.settings.storeVersion, feature);
  }

  /** Like `supports`, but reads the coordination store directly, because the cache may be stale. Concurrent calls share one read. */
  async readSupports(feature: StoreFeature): Promise<boolean> {
    this.versionRead ??= this.ports.coordination
      .range(this.settingsKey)
      .then(({ entries }) => (this.read(entries[0], settingsCodec) ?? DEFAULT_SETTINGS).storeVersion)
      .finally(() => (this.versionRead = undefined));
    return storeSupports(await this.versionRead, feature);
  }

  /** Returns the records of all storage nodes, sorted by node id. */
  nodes(): StoreNode[] {
    const prefix = storeNodesPrefix();
    return this.mirror
      .entries()
      .filter(({ key }) => prefix.equals(key.subarray(0, prefix.length)))
      .flatMap((entry) => this.read(entry, storeNodeCodec) ?? []);
  }

  node(nodeId: string): StoreNode | undefined {
    return this.read(this.mirror.get(storeNodeKey(nodeId)), storeNodeCodec);
  }

  reportOf(shard: number): ShardReport | undefined {
    return this.read(this.mirror.get(reportKey(shard)), reportCodec);
  }

  targetOf(shard: number): ShardTarget | undefined {
    return this.read(this.mirror.get(targetKey(shard)), targetCodec);
  }

  spanOf(shard: number): SpanPlacement | undefined {
    return this.read(this.mirror.get(spanKey(shard)), spanCodec);
  }

  backups(): KnownBackup[] {
    return backupsIn(this.mirror.entries());
  }

  /** Reads all descriptors with a linearizable request. */
  async readSpans(): Promise<SpanPlacement[]> {
    const { key, rangeEnd } = prefixRange(spansPrefix());
    const { entries } = await this.ports.coordination.range(key, rangeEnd);
    return entries.map((entry) => spanCodec.decode(entry));
  }

  /** Returns the revision of a key's last change, for a compare-and-set; 0n if the key is absent. */
  revisionOf(key: Buffer): bigint {
    return this.mirror.get(key)?.modRevision ?? 0n;
  }

  /** Reports all changes but those of backups, so that a follower does not wake the tasks of an idle store. */
  onChange(listener: (change: StoreChange) => void): Cancel {
    return this.mirror.onChange((keys) => {
      if (keys === undefined || !keys.every(isBackupKey)) listener(this.latestChange);
    });
  }

  /** Waits until the view is `ready` and `find` returns a value. Calls `find` after every change. */
  waitFor<T>(find: () => T | undefined): Promise<T> {
    return this.mirror.waitFor(() => (this.ready ? find() : undefined));
  }

  close(): void {
    this.mirror.close();
  }

  /** Reports whether the split size has changed since its last use. A new node or a deletion can lower it, which concerns resting shards too. */
  private updateLimits(change: StoreChange): boolean {
    const before = this.limits;
    if (before === undefined) return false;
    this.limits = this.limitsAfter(change);
    return this.limits.splitBytes !== before.splitBytes;
  }

  private limitsAfter({ shards }: StoreChange): SplitLimits {
    const changed = shards ?? (this.isLoaded ? changeOfShards(this.mirror.entries().map(({ key }) => key)).shards : []);
    for (const shard of changed) this.shardSizes.set(shard, this.reportOf(shard)?.bytes ?? 0);
    return splitLimitsFor(this.settings, this.shardSizes.values());
  }

  private changeOf(keys: readonly Buffer[] | undefined): StoreChange {
    if (keys === undefined || keys.some((key) => key.equals(this.settingsKey))) return ANY_CHANGE;
    return changeOfShards(keys);
  }

  private read<T>(entry: CoordinationEntry | undefined, codec: MetadataCodec<T>): T | undefined {
    if (entry === undefined) return undefined;
    if (!this.decoded.has(entry)) {
      try {
        this.decoded.set(entry, codec.decode(entry));
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        this.ports.log.error(error.message);
        this.decoded.set(entry, undefined);
      }
    }
    return this.decoded.get(entry) as T | undefined;
  }
}

function changeOfShards(keys: readonly Buffer[]): { shards: number[]; hasSpans: boolean } {
  const matches = keys.map((key) => KEY_OF_SHARD.exec(key.toString('latin1'))).filter((match) => match !== null);
  const shards = [...new Set(matches.map((match) => Number(match[2])))].sort((a, b) => a - b);
  return { shards, hasSpans: matches.some((match) => match[1] === 'spans') };
}
