import { SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { DisputeKeeper } from '../../leader/dispute-keeper';
import type { TaskNode } from '../replicas/shard-replicas';
import type { ConsistencyChecks } from './consistency-checks';

/** Maximum number of shards without a dispute that this node compares at the same time. Each comparison reads at full speed. */
const CHECKS_MAX = 2;
/** Delay before a comparison that has missed a voter is repeated. */
const RETRY_US = 2_000_000;

/**
 * Task that compares a whole shard at full speed when the periodic comparison would come too late: after a voter was added or rebuilt,
 * after an upgrade, and when rows are disputed. Also carries out settlements. The shard's report and rows tell what is due, so the next
 * leader takes over.
 */
export class PromptChecks implements BackgroundTask {
  private readonly busy = new Set<ShardId>();
  /**
   * Earliest time at which a comparison with all voters is tried again. Set after a first comparison with the present leader and members;
   * infinite if that comparison has left nothing to do but wait for an operator.
   */
  private readonly retryAtUs = new Map<ShardId, number>();
  private stopped = false;

  constructor(
    private readonly node: TaskNode,
    private readonly digests: ConsistencyChecks,
  ) {}

  tick(): void {
    if (this.stopped) return;
    for (const { shard, host } of this.node.replicas.activeLeaders()) {
      const { disputes } = host;
      if (this.busy.has(shard) || !this.isDue(shard, disputes)) continue;
      this.busy.add(shard);
      this.advance(shard, disputes).then(() => {
        this.busy.delete(shard);
        // Only success lets the next shard begin at once, so that a failure cannot cause a busy loop.
        if (disputes.dispute === undefined && !this.digests.proofs.isOwed(shard)) this.tick();
      }, this.node.options.failed);
    }
  }

  hasWork(): boolean {
    return this.node.replicas.activeLeaders().some(({ shard }) => this.needs(shard));
  }

  needs(shard: ShardId): boolean {
    const host = this.node.replicas.hosts.get(shard);
    if (host?.leads !== true) return false;
    return host.disputes.dispute !== undefined || this.digests.proofs.isOwed(shard);
  }

  leadershipChanged(shard: ShardId): void {
    this.retryAtUs.delete(shard);
  }

  configurationChanged(shard: ShardId): void {
    this.retryAtUs.delete(shard);
  }

  stop(): void {
    this.stopped = true;
  }

  private isDue(shard: ShardId, { dispute, isComplete }: DisputeKeeper): boolean {
    if (dispute !== undefined && (dispute.ruling !== undefined || !isComplete)) return true;
    if (
      dispute === undefined &&
      (!this.digests.proofs.isOwed(shard) || this.digests.isBusy(shard) || this.busy.size >= CHECKS_MAX)
    )
      return false;
    const retryAtUs = this.retryAtUs.get(shard);
    if (retryAtUs === undefined) return true;
    return this.node.options.ports.clock.monotonicUs() >= retryAtUs && this.digests.exchange.areResponsive(shard);
  }

  private async advance(shard: ShardId, disputes: DisputeKeeper): Promise<void> {
    const { clock, log } = this.node.options.ports;
    try {
      if (disputes.dispute?.ruling !== undefined) {
        await disputes.settle();
        this.retryAtUs.delete(shard);
        return;
      }
      const version = this.node.replicas.groups.get(shard)?.configuration.version;
      const coverage = await this.digests.compareAll(shard);
      if (coverage === 'interrupted') return;
      await disputes.settle();
      disputes.isComplete = true;
      if (version !== this.node.replicas.groups.get(shard)?.configuration.version) return;
      const waitsForOperator = coverage === 'all-voters' && disputes.dispute !== undefined;
      this.retryAtUs.set(shard, waitsForOperator ? Infinity : clock.monotonicUs() + RETRY_US);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      log.warn('a settlement of disputed rows failed and will be repeated', { shard, error: error.message });
    }
  }
}
