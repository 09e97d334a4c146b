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
/** Idle shards take turns. A cycle asks `shards` of them, or as many more as are needed to ask each within `cyclesMax` cycles. */
const IDLE_TURNS = { shards: 32, cyclesMax: 40 };

/** Parts of a storage node that the driver uses. */
interface DrivingNode {
  readonly replicas: { readonly hosts: ReadonlyMap<ShardId, { readonly leads: boolean }> };
  readonly routing: {
    readonly shardCount: number;
    readMap(): Promise<unknown>;
    readonly store: Pick<Routing['store'], 'settings'>;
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
  /**
   * Latest answers of the idle shards, oldest first. A shard's settled timestamp stays true for ever, so an old answer only holds the
   * horizon back.
   */
  private readonly idleReports = new Map<ShardId, GcReport>();
  private running = false;
  private waitingSinceUs: number | undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly log: Log },
    private readonly node: DrivingNode,
    private readonly router: ShardRouter,
  ) {}

  tick(): void {
    const { replicas, routing } = this.node;
    if (this.running || replicas.hosts.get(SAFE_POINT_SHARD)?.leads !== true) {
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

  /** Includes shards in the next cycle, because they may no longer be idle. By default, includes all. */
  askSoon(shards: Iterable<ShardId> = this.idleReports.keys()): void {
    for (const shard of shards) this.idleReports.delete(shard);
  }

  private get intervalUs(): number {
    return 1_000 * Math.min(this.node.routing.store.settings.retentionMs / CYCLES_PER_RETENTION, CYCLE_INTERVAL_MAX_MS);
  }

  private async cycle(retentionMs: number): Promise<void> {
    const { horizon, clockTs } = this;
    const nowTs = await this.node.timestamps.next(1);
    const wanted = this.idle ? 0n : later(0n, nowTs - spanOf(retentionMs));
    // One log orders all protections and safe points, so a protection either stops this safe point or is refused.
    const { safePoint, cutoverTs } = await this.raise(SAFE_POINT_SHARD, {
      safePoint: wanted,
      horizon,
      clockTs,
      cutoverTs: nowTs,
    });
    this.clockTs = nowTs;
    const reports = await this.raiseAll({ safePoint, horizon, clockTs, cutoverTs });
    this.idle = reports.every((report) => report?.idle ?? true);
    // Invariant `horizon-respects-locks`: a silent shard may hold a lock of any transaction above the old horizon.
    const settledTs = reports.map((report) => report?.settledTs ?? horizon).reduce(earlier);
    // So may a shard that this node has not heard of. One that is founded after this read has no part in an earlier commit.
    if (settledTs > horizon) await this.node.routing.readMap();
    if (reports.length === this.node.routing.shardCount) this.horizon = settledTs;
  }

  /** Returns the report of each shard; undefined for a shard that did not answer. */
  private async raiseAll(target: GcTarget): Promise<(GcReport | undefined)[]> {
    const turnCount = Math.max(IDLE_TURNS.shards, Math.ceil(this.idleReports.size / IDLE_TURNS.cyclesMax));
    const turns = new Map([...this.idleReports].slice(0, turnCount));
    // A higher horizon frees nothing at an idle shard. Logging it in turns would keep the nodes writing for many cycles.
    const takesTurns = turns.size < this.idleReports.size;
    const targetOf = (shard: ShardId): GcTarget =>
      takesTurns && turns.get(shard)?.safePoint === target.safePoint ? { ...target, horizon: 0n } : target;
    this.askSoon(turns.keys());
    const reports = Array.from({ length: this.node.routing.shardCount }, (_, shard) => this.idleReports.get(shard));
    const shards = [...reports.keys()].filter(
      (shard) => reports[shard] === undefined || reports[shard].cutoverTs !== target.cutoverTs,
    );
    this.askSoon(shards);
    while (shards.length > 0) {
      const asked = shards.splice(0, REQUESTS_INFLIGHT_MAX);
      const answers = await Promise.all(
        asked.map((shard) => this.raise(shard, targetOf(shard)).catch((error: unknown) => this.failed(error))),
      );
      for (const [index, shard] of asked.entries()) {
        const report = answers[index];
        reports[shard] = report;
        if (report?.idle === true) this.idleReports.set(shard, report);
      }
    }
    return reports;
  }

  private raise(shard: ShardId, target: GcTarget): Promise<GcReport> {
    return this.router.send({ kind: 'raise-floor', shard, ...target });
  }

  private failed(error: unknown): undefined {
    if (!(error instanceof SynodError)) throw error;
    this.ports.log.debug('a safe point was not raised', { reason: error.message });
  }
}
