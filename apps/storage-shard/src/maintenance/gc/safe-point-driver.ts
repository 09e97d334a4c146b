import type { Routing } from '@synod/routing';
import { SAFE_POINT_SHARD, type GcReport, type GcTarget } from '@synod/messages';
import { type Clock, type Log, SynodError } from '@synod/runtime';
import type { ShardId, Timestamp } from '@synod/two-phase-commit';
import { type BackgroundTask, IDLE_TICK_US } from '../background-task';
import type { ShardRouter, TimestampSource } from '../../leader/ports';
import { earlier, later, spanOf } from '../../state/rows/timestamps';

const CYCLES_PER_RETENTION = 4;
const CYCLE_INTERVAL_MAX_MS = 30_000;
/** Maximum number of concurrent requests to shards. */
const REQUESTS_INFLIGHT_MAX = 256;

/** Parts of a storage node that the driver uses. */
interface DrivingNode {
  readonly replicas: { readonly hosts: ReadonlyMap<ShardId, { readonly leads: boolean }> };
  readonly routing: {
    readonly shardCount: number;
    readonly store: Pick<Routing['store'], 'settings' | 'supports'>;
  };
  readonly timestamps: TimestampSource;
}

/**
 * Periodically raises the safe point of every shard. Runs on the leader of `SAFE_POINT_SHARD`.
 * Two drivers can safely run at once, because a driver only passes state between the shards. All durable state is in the shards' logs.
 */
export class SafePointDriver implements BackgroundTask {
  private horizon: Timestamp = 0n;
  /**
   * Oracle timestamp from the previous garbage-collection cycle. Protected timestamps expire against this time instead of the current
   * time. After an outage, clients thus have one cycle in which to renew their leases.
   */
  private clockTs: Timestamp = 0n;
  /** Whether all shards were idle in the previous cycle. While they are idle, the safe point is not raised, which avoids log writes. */
  private idle = false;
  private running = false;
  private waitingSinceUs: number | undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly log: Log },
    private readonly node: DrivingNode,
    private readonly router: ShardRouter,
  ) {}

  tick(): void {
    const { replicas, routing } = this.node;
    if (
      this.running ||
      !routing.store.supports('garbage-collection') ||
      replicas.hosts.get(SAFE_POINT_SHARD)?.leads !== true
    ) {
      this.waitingSinceUs = undefined;
      return;
    }
    const { retentionMs } = routing.store.settings;
    const nowUs = this.ports.clock.monotonicUs();
    this.waitingSinceUs ??= nowUs;
    if (nowUs - this.waitingSinceUs < this.intervalUs) return;
    this.waitingSinceUs = nowUs;
    this.running = true;
    void this.cycle(retentionMs)
      .catch((error: unknown) => this.failed(error))
      .finally(() => (this.running = false));
  }

  /** Reports whether garbage waits for a cycle that is due before the next idle tick. */
  hasWork(): boolean {
    if (this.idle || this.waitingSinceUs === undefined) return false;
    return this.waitingSinceUs + this.intervalUs < this.ports.clock.monotonicUs() + IDLE_TICK_US;
  }

  private get intervalUs(): number {
    return 1_000 * Math.min(this.node.routing.store.settings.retentionMs / CYCLES_PER_RETENTION, CYCLE_INTERVAL_MAX_MS);
  }

  private async cycle(retentionMs: number): Promise<void> {
    const { horizon, clockTs } = this;
    const nowTs = await this.node.timestamps.next(1);
    const wanted = this.idle ? 0n : later(0n, nowTs - spanOf(retentionMs));
    const proposedTs = this.node.routing.store.supports('values-stored-once') ? nowTs : undefined;
    // One log orders all protections and safe points, so a protection either stops this safe point or is refused.
    const { safePoint, cutoverTs } = await this.raise(SAFE_POINT_SHARD, {
      safePoint: wanted,
      horizon,
      clockTs,
      cutoverTs: proposedTs,
    });
    this.clockTs = nowTs;
    const reports = await this.raiseAll({ safePoint, horizon, clockTs, cutoverTs });
    this.idle = reports.every((report) => report?.idle ?? true);
    // Invariant `horizon-respects-locks`: a silent shard may hold a lock of any transaction above the old horizon.
    this.horizon = reports.map((report) => report?.settledTs ?? horizon).reduce(earlier);
  }

  /** Returns the report of each shard; undefined for a shard that did not answer. */
  private async raiseAll(target: GcTarget): Promise<(GcReport | undefined)[]> {
    const shards = Array.from({ length: this.node.routing.shardCount }, (_, shard) => shard);
    const reports: (GcReport | undefined)[] = [];
    while (shards.length > 0) {
      const answers = shards
        .splice(0, REQUESTS_INFLIGHT_MAX)
        .map((shard) => this.raise(shard, target).catch((error: unknown) => this.failed(error)));
      reports.push(...(await Promise.all(answers)));
    }
    return reports;
  }

  private async raise(shard: ShardId, target: GcTarget): Promise<GcReport> {
    const answer = await this.router.request(shard, { kind: 'raise-floor', shard, ...target });
    if (answer.kind === 'floor') return answer;
    throw new SynodError('corrupt', `shard ${shard} answered raise-safePoint with ${answer.kind}`);
  }

  private failed(error: unknown): undefined {
    if (!(error instanceof SynodError)) throw error;
    this.ports.log.debug('a safe point was not raised', { reason: error.message });
  }
}
