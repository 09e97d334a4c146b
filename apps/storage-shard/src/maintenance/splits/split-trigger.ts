import { placeOfKey, slotsOf, type Span } from '@synod/messages';
import { type CutRules, cutRulesOf, orderSplit } from '@synod/metadata';
import type { Key } from '@synod/two-phase-commit';
import type { ShardHost } from '../../leader/shard-host';
import { keyBytes } from '../../state/rows/key-text';
import type { BackgroundTask } from '../background-task';
import type { TaskNode } from '../replicas/shard-replicas';
import type { ShardSizes } from '../replicas/shard-sizes';
import { cutByLoad, cutBySize, type CutSizes, liesBetweenCollections } from './cuts';
import { canSpreadLoad, hashedCutBySize } from './hashed-cuts';
import { type LedShard, LedShards, writtenBytesOf } from './led-shard';
import { stretchesOf } from './stretches';

/** Share of the split size that must be written between two counts of a shard. */
const RECOUNT_SHARE = 1 / 8;

/** Task that orders the splits of the shards that this node leads, when they are too large or too busy. Hashed ones need `--shards auto`. */
export class SplitTrigger implements BackgroundTask {
  private readonly runs: LedShards;
  /** Latest count of each shard that needed no split, with the bytes that its replica had written by then. */
  private readonly counts = new WeakMap<ShardHost, { bytes: number; writtenBytes: number; sizes: CutSizes }>();

  constructor(
    private readonly node: TaskNode,
    private readonly sizes: ShardSizes,
  ) {
    this.runs = new LedShards(node);
  }

  tick(): void {
    const { routing, replicas } = this.node;
    const { map, store } = routing;
    const splitsHashed = store.settings.autoSplits === true;
    if (!(map.hasOrderedSpan || splitsHashed) || store.settings.paused) return;
    const { splitLoad } = store.splitLimits;
    const rules = this.rules();
    for (const { shard, host } of replicas.activeLeaders()) {
      const span = map.spanOf(shard);
      if (this.runs.running.size > 0) return;
      if (!host.serves || span === undefined || (slotsOf(span) !== undefined && !splitsHashed)) continue;
      if (map.pendingChildOf(shard) !== undefined || host.stateMachine.ownership.split !== undefined) continue;
      if (routing.fullNodeOf(shard) !== undefined) continue;
      const cut = host.load.steadyRate > splitLoad ? this.cutOfBusy(host, span, rules) : undefined;
      const own = slotsOf(span) === undefined ? rules : { ...rules, splitBytes: rules.wholeBytes };
      if (cut !== undefined) void this.runs.run(host, () => this.order(host, cut, 'load'));
      else if (this.mayExceed(host, own)) void this.runs.run(host, (led) => this.splitIfLarge(led, span, own));
    }
  }

  hasWork(): boolean {
    return this.runs.running.size > 0;
  }

  /** Any shard may be waiting for its turn. */
  needs(): boolean {
    return this.hasWork();
  }

  stop(): void {
    this.runs.isStopped = true;
  }

  private rules(): CutRules {
    const { map, store } = this.node.routing;
    const { splitSizeScale: scale = 1 } = this.node.options;
    const rules = cutRulesOf(store.settings, store.splitLimits, map.pendingCount);
    return { ...rules, splitBytes: scale * rules.splitBytes, wholeBytes: scale * rules.wholeBytes };
  }

  private cutOfBusy(host: ShardHost, span: Span, { dividesForLoad }: CutRules): Key | undefined {
    if (slotsOf(span) === undefined) {
      const cut = cutByLoad(samplesIn(host, span), span.end);
      return cut !== undefined && (dividesForLoad || liesBetweenCollections(cut)) ? cut : undefined;
    }
    const { samples, steadyRate } = host.load;
    const state = this.node.routing.storeState();
    if (state === undefined || !canSpreadLoad(state, host.parts.shard, steadyRate)) return undefined;
    // A list reaches beyond the span. Any other such sample is from before the last split.
    return samples.every(({ first }) => first < span.end) ? cutByLoad(samples, span.end) : undefined;
  }

  /** The size of a shard's files includes old versions and purged rows, so it only tells when a count is worth its cost. */
  private mayExceed(host: ShardHost, { splitBytes, wholeBytes }: CutSizes): boolean {
    if ((this.sizes.of(host.parts.shard) ?? 0) <= splitBytes) return false;
    const count = this.counts.get(host);
    if (count === undefined || splitBytes < count.sizes.splitBytes || wholeBytes < count.sizes.wholeBytes) return true;
    return writtenBytesOf(host) - count.writtenBytes > Math.max(splitBytes - count.bytes, RECOUNT_SHARE * splitBytes);
  }

  private async splitIfLarge(led: LedShard, span: Span, rules: CutRules): Promise<void> {
    const { host } = led;
    const { splitBytes } = rules;
    const writtenBytes = writtenBytesOf(host);
    const stretches = await stretchesOf(led, splitBytes, this.sizes.of(host.parts.shard) ?? 0);
    const slots = slotsOf(span);
    const cut = slots === undefined ? cutBySize(stretches, rules) : hashedCutBySize(stretches, slots, splitBytes);
    if (cut !== undefined) await this.order(host, cut, 'size', rules.pendingMax);
    const kept = stretches.filter(({ start }) => cut === undefined || placeOfKey(keyBytes(start)) < cut);
    const bytes = kept.reduce((sum, stretch) => sum + stretch.bytes, 0);
    if (cut !== undefined && bytes > splitBytes) this.counts.delete(host);
    else this.counts.set(host, { bytes, writtenBytes, sizes: rules });
    if (cut === undefined && bytes > splitBytes && bytes <= rules.wholeBytes)
      host.parts.ports.probes.sometimes('collection-kept-whole');
  }

  private async order(
    { parts: { shard, ports } }: ShardHost,
    cut: Key,
    cause: 'size' | 'load',
    pendingMax?: number,
  ): Promise<void> {
    const child = await orderSplit(this.node.options.coordination, shard, cut, pendingMax);
    ports.log.info('a shard is due to split', { shard, child: child.shard, cause });
    ports.probes.sometimes(`split-for-${cause}`);
  }
}

/** Returns the samples of a shard's load; none while some are from before its last split. */
function samplesIn({ load: { samples } }: ShardHost, { start, end }: Span): ShardHost['load']['samples'] {
  return samples.every(({ last }) => last < end) ? samples.filter(({ first }) => first > start) : [];
}
