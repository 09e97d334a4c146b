import { stateRange } from '@synod/groups';
import { type ForwardRange, withSnapshot } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import { groupOf, prefixOf } from '../../state/shard-groups';
import type { TaskNode } from './shard-replicas';

/** Maximum amount of data to read when measuring the size of a small shard. */
const COUNTED_MAX = { rows: 2_000, bytes: 4 << 20 };
/** Maximum number of ticks between two measurements of an active shard. */
const ROUND_TICKS_MAX = 32;

/** Task that estimates the sizes of the shards that this node leads, in turns. */
export class ShardSizes implements BackgroundTask {
  private readonly sizes = new Map<ShardId, { readonly bytes: number; readonly appliedThrough: number }>();
  private ticks = 0;
  private measuringCount = 0;
  private stopped = false;

  constructor(private readonly node: TaskNode) {}

  /** Returns the approximate size of a shard in bytes; undefined before the first measurement. */
  of(shard: ShardId): number | undefined {
    return this.sizes.get(shard)?.bytes;
  }

  tick(): void {
    if (this.measuringCount > 0) return;
    const led = this.node.replicas.activeLeaders();
    const roundTicks = Math.min(led.length, ROUND_TICKS_MAX);
    const turn = this.ticks++ % roundTicks;
    for (const { shard, group } of led.filter((_, index) => index % roundTicks === turn)) {
      this.measuringCount++;
      this.measure(shard, group.status().appliedThrough).then(
        () => this.measuringCount--,
        (error: unknown) => {
          if (!this.stopped) this.node.options.failed(error); // Closing the store ends running reads with an error.
        },
      );
    }
  }

  hasWork(): boolean {
    return this.node.replicas.activeLeaders().some(({ shard }) => this.needs(shard));
  }

  needs(shard: ShardId): boolean {
    const { replicas } = this.node;
    return (
      replicas.leads(shard) &&
      this.sizes.get(shard)?.appliedThrough !== replicas.groups.get(shard)?.status().appliedThrough
    );
  }

  leadershipChanged(shard: ShardId): void {
    this.sizes.delete(shard);
  }

  stop(): void {
    this.stopped = true;
  }

  private async measure(shard: ShardId, appliedThrough: number): Promise<void> {
    const { store } = this.node.options;
    const range = stateRange(store, groupOf(shard), prefixOf(shard));
    const inFiles = (await store.approximateBytes?.(range)) ?? 0;
    if (inFiles === 0 && this.sizes.get(shard)?.appliedThrough === appliedThrough) return;
    this.sizes.set(shard, { bytes: inFiles > 0 ? inFiles : await this.count(range), appliedThrough });
  }

  private count(range: ForwardRange): Promise<number> {
    return withSnapshot(this.node.options.store, async (snapshot) => {
      let bytes = 0;
      for await (const { key, value } of snapshot.range({ ...range, limit: COUNTED_MAX.rows })) {
        bytes += key.length + value.length;
        if (bytes >= COUNTED_MAX.bytes) break;
      }
      return bytes;
    });
  }
}
