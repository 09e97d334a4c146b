import type { ReconfigurableGroup } from '@synod/groups';
import { reportCodec, reportKey, type ShardMember, type ShardReport } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { ConsistencyChecks } from '../consistency/consistency-checks';
import type { Mover } from './mover';
import type { TaskNode } from '../replicas/shard-replicas';
import type { ShardSizes } from '../replicas/shard-sizes';

/** Minimum change in a shard's size that triggers a new report. Reports are expensive, because they go to every client. */
const SIZE_STEP = { share: 0.1, bytes: 4 << 10 };
/** The same for its operations a second. A load below `rate` is not reported. */
const LOAD_STEP = { share: 0.25, rate: 100 };
/** Number of load periods after which a new leader has certainly measured a whole one. */
const LOAD_PERIODS_UNKNOWN = 3;
/** Number of reports in flight. Hundreds of elections at once would otherwise overload the consensus service. The rest waits for a tick. */
const PUBLISHING_MAX = 32;

/**
 * Task that publishes the members, leader, size and load of each shard that this node leads. Skips unchanged shards.
 *
 * Invariant `reported-is-established`: new members are published only once they are established. A report therefore never lists a joint
 * configuration, and never promises more fault tolerance than the shard has.
 */
export class Reporter implements BackgroundTask {
  private readonly publishing = new Set<ShardId>();
  /** Shards whose new members are not established yet. */
  private readonly waiting = new Set<ShardId>();
  private readonly electedAtUs = new Map<ShardId, number>();

  constructor(
    private readonly node: TaskNode,
    private readonly sizes: ShardSizes,
    private readonly digests: ConsistencyChecks,
    private readonly mover: Pick<Mover, 'compares'>,
  ) {}

  tick(): void {
    for (const { shard } of this.node.replicas.activeLeaders()) this.update(shard);
  }

  hasWork(): boolean {
    return this.publishing.size > 0;
  }

  needs(shard: ShardId): boolean {
    return this.publishing.has(shard) || this.publishing.size === PUBLISHING_MAX;
  }

  leadershipChanged(shard: ShardId): void {
    this.electedAtUs.set(shard, this.node.options.ports.clock.monotonicUs());
    this.update(shard);
  }

  configurationChanged(shard: ShardId): void {
    this.update(shard);
  }

  private update(shard: ShardId): void {
    const group = this.node.replicas.groups.get(shard);
    if (group === undefined || !this.node.replicas.leads(shard) || this.publishing.has(shard)) return;
    if (this.publishing.size === PUBLISHING_MAX) return;
    const published = this.node.routing.reportOf(shard);
    if (published === undefined || !this.node.routing.store.ready) return;
    if (group.configuration.version < published.version) return;
    if (!group.isEstablished) void this.updateOnceEstablished(shard, group);
    const configuration = group.isEstablished ? group.configuration : published;
    const { version, highestId } = configuration;
    const members = configuration.members as readonly ShardMember[];
    const learner = members.find((member) => member.learner);
    const sentBytes =
      learner && this.node.replicas.replication.snapshotBytesSent(group.bootstrap.group, learner.replicaId);
    const bytes = Math.max(this.sizes.of(shard) ?? published.bytes, sentBytes ?? 0);
    const rate = this.rateOf(published);
    const report = {
      shard,
      version,
      members,
      highestId,
      leader: this.node.options.nodeId,
      bytes,
      load: rate < LOAD_STEP.rate ? undefined : Math.round(rate),
      sentBytes,
      comparing: this.mover.compares(shard) || undefined,
      ...this.digests.proofs.findingsOf(shard),
    };
    if (supersedes(report, published)) this.publish(group, report).catch(this.node.options.failed);
  }

  /** A new leader keeps the load that its predecessor has reported. Otherwise each transfer would make a busy shard look idle to the planner. */
  private rateOf({ shard, load = 0 }: ShardReport): number {
    const host = this.node.replicas.hosts.get(shard);
    if (host === undefined) return 0;
    const tenureUs = this.node.options.ports.clock.monotonicUs() - (this.electedAtUs.get(shard) ?? -Infinity);
    return Math.max(host.load.rate, tenureUs < LOAD_PERIODS_UNKNOWN * host.options.loadPeriodUs ? load : 0);
  }

  private async updateOnceEstablished(shard: ShardId, group: ReconfigurableGroup<unknown>): Promise<void> {
    if (this.waiting.has(shard)) return;
    this.waiting.add(shard);
    const isEstablished = await group.established();
    this.waiting.delete(shard);
    if (isEstablished) this.update(shard);
  }

  /** Writes a shard's report to the coordination store by compare-and-set. If the write fails, the next tick retries it. */
  private async publish(group: ReconfigurableGroup<unknown>, report: ShardReport): Promise<void> {
    const { shard } = report;
    const key = reportKey(shard);
    const equals = this.node.routing.store.revisionOf(key);
    this.publishing.add(shard);
    try {
      // An idle leader may not know that it was deposed, and would overwrite its successor's report again and again.
      if ((await group.readBarrier()).kind !== 'ready') return;
      await this.node.options.coordination.transaction({
        compare: [{ key, target: 'mod-revision', equals }],
        success: [{ kind: 'put', key, value: reportCodec.encode(report) }],
        failure: [],
      });
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.node.options.ports.log.debug('a shard could not be reported; trying again', { shard, error: error.message });
    } finally {
      this.publishing.delete(shard);
    }
  }
}

/**
 * Reports whether a shard's report has changed enough to be published again. Returns false if the report's version is older than the
 * published one.
 */
function supersedes(report: ShardReport, published: ShardReport): boolean {
  if (report.version !== published.version) return report.version > published.version;
  if (report.leader !== published.leader || report.sentBytes !== published.sentBytes) return true;
  if (report.comparing !== published.comparing || findingsText(report) !== findingsText(published)) return true;
  if (Math.abs((report.load ?? 0) - (published.load ?? 0)) > LOAD_STEP.share * (published.load ?? 0)) return true;
  return Math.abs(report.bytes - published.bytes) > Math.max(SIZE_STEP.bytes, SIZE_STEP.share * published.bytes);
}

function findingsText({ verifiedThrough, comparedThroughId, comparedAfterUpgrade, dispute }: ShardReport): string {
  return [verifiedThrough, comparedThroughId, comparedAfterUpgrade, dispute?.keys, dispute?.wholeShard].join();
}
