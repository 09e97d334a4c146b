import type { GroupConfiguration, GroupMember, NodeId, ReconfigurableGroup } from '@synod/groups';
import { leaderView } from '@synod/membership';
import { type MoveStep, nextStep, Roster, type ShardMember } from '@synod/metadata';
import type { Cancel } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { BackgroundTask } from '../background-task';
import type { ConsistencyChecks } from '../consistency/consistency-checks';
import { nextAction, successors } from './next-action';
import type { TaskNode } from '../replicas/shard-replicas';

type Group = ReconfigurableGroup<unknown>;

/** Interval between two checks of a learner's progress. */
const POLL_US = 100_000;
/**
 * Minimum time that a new leader waits before it transfers leadership to the planner's preferred node. The preferred node may have just
 * given up leadership in order to shut down, and must not get it straight back.
 */
const TENURE_MIN_US = 2_000_000;
/** Pause after a failed leadership transfer. Each failure blocks the shard's writes for up to an election timeout. */
const TRANSFER_RETRY_US = 10_000_000;

/**
 * Task that moves replicas as the planner directs, for the shards that this node leads. Progress is in the shard's log, so a new leader can
 * resume a move.
 */
export class Mover implements BackgroundTask {
  /** Shards with a comparison, a member change or a leadership transfer in progress. */
  private readonly busy = new Set<ShardId>();
  /** Shards whose replicas are being compared. */
  private readonly comparing = new Set<ShardId>();
  /** Earliest time of the next leadership transfer, for each shard that this node leads. */
  private readonly yieldAtUs = new Map<ShardId, number>();
  private cancelWatch: Cancel | undefined;
  private cancelPoll: Cancel | undefined;
  private stopped = false;

  constructor(
    private readonly node: TaskNode,
    private readonly digests: ConsistencyChecks,
  ) {}

  start(): void {
    this.cancelWatch = this.node.routing.store.onChange(() => this.tick());
  }

  tick(): void {
    for (const { shard, group } of this.node.replicas.activeLeaders()) {
      const work = this.stopped || this.busy.has(shard) ? undefined : this.advance(shard, group);
      if (work === undefined) continue;
      this.busy.add(shard);
      work.then(() => this.busy.delete(shard), this.node.options.failed);
    }
  }

  hasWork(): boolean {
    return this.node.replicas.activeLeaders().some(({ shard }) => this.needs(shard));
  }

  needs(shard: ShardId): boolean {
    const group = this.node.replicas.groups.get(shard);
    if (group === undefined || !this.node.replicas.leads(shard)) return false;
    const wanted = this.node.routing.store.targetOf(shard)?.leader;
    return this.dueStep(shard, group) !== undefined || (wanted !== undefined && wanted !== group.status().leader);
  }

  /** Reports whether a shard's move has finished copying, and now compares the replicas. */
  compares(shard: ShardId): boolean {
    return this.comparing.has(shard);
  }

  leadershipChanged(shard: ShardId): void {
    if (this.node.replicas.leads(shard))
      this.yieldAtUs.set(shard, this.node.options.ports.clock.monotonicUs() + TENURE_MIN_US);
    else this.yieldAtUs.delete(shard);
  }

  /**
   * Stops the task, and transfers the leadership of every shard that this node leads to another voter. Takes at most one election timeout.
   */
  async resign(): Promise<void> {
    this.stop();
    await Promise.all(
      this.node.replicas.led().flatMap(([shard, group]) => this.transferLeadership(shard, group) ?? []),
    );
  }

  stop(): void {
    this.stopped = true;
    this.cancelWatch?.();
    this.cancelPoll?.();
  }

  /** Starts the next action for a shard. Returns undefined if nothing can be done now. */
  private advance(shard: ShardId, group: Group): Promise<unknown> | undefined {
    const step = this.dueStep(shard, group);
    if (step === undefined) return this.yieldToWanted(shard, group);
    // The report must never lag by more than one step. Otherwise clients could lose track of all members. A reported configuration is also
    // established, so no crash can undo a demotion after the erasure.
    if (this.node.routing.reportOf(shard)?.version !== group.configuration.version) return undefined;
    const view = leaderView(group, this.node.replicas.replication);
    const action = nextAction(view, group.status(), step, this.lostVoters(group));
    this.pollLater();
    switch (action.kind) {
      case 'wait':
        return undefined;
      case 'transfer-leadership':
        return this.mayYield(shard) ? this.transferLeadership(shard, group) : undefined;
      case 'change':
        return this.change(group, action.next);
      case 'change-if-equal':
        return this.changeIfEqual(shard, group, action.leaving, action.next);
    }
  }

  private async change(group: Group, next: GroupConfiguration): Promise<void> {
    // The flush makes the previous change durable on this node, even if other replicas have established it.
    await this.node.options.store.flush();
    await group.change(next);
  }

  /**
   * Checks that all replicas have equal data, and then changes the shard's members. Gives up if a voter is lost during the check, or if the
   * leader, the member list or the planned move changes.
   */
  private async changeIfEqual(shard: ShardId, group: Group, leaving: number, next: GroupConfiguration): Promise<void> {
    const isWanted = (): boolean =>
      !this.stopped &&
      this.node.replicas.leads(shard) &&
      group.configuration.version + 1 === next.version &&
      this.node.routing.store.targetOf(shard)?.move?.remove === leaving &&
      this.lostVoters(group).length === 0;
    this.comparing.add(shard);
    if (await this.digests.proveEqual(shard, leaving, isWanted)) await this.change(group, next);
    this.comparing.delete(shard);
    if (!this.stopped) this.pollLater();
  }

  /** Returns the voters, other than this replica, that the planner considers lost or replaced. */
  private lostVoters(group: Group): GroupMember[] {
    return (group.configuration.members as readonly ShardMember[]).filter((member) => {
      const record = this.node.routing.store.node(member.nodeId);
      if (record === undefined || member.learner || member.replicaId === group.status().replicaId) return false;
      const roster = new Roster({ nodes: [record], running: this.node.routing.nodes('storage-shard') });
      // The cache of registrations may still list a folder that the planner knows to be replaced.
      return !roster.isCurrent(member) || roster.isLost(member);
    });
  }

  private dueStep(shard: ShardId, { configuration }: Group): MoveStep | undefined {
    const { store } = this.node.routing;
    const step = nextStep(configuration, store.targetOf(shard)?.move);
    if (step === undefined) return undefined;
    return store.settings.paused && step.kind !== 'remove' ? undefined : step;
  }

  private yieldToWanted(shard: ShardId, group: Group): Promise<unknown> | undefined {
    const wanted = this.node.routing.store.targetOf(shard)?.leader;
    if (wanted === undefined || wanted === group.status().leader || !this.mayYield(shard)) return undefined;
    // A node with broken links may lose and regain its registration again and again, and the plan with it.
    if (this.node.replicas.replication.reachesLess(wanted)) return undefined;
    return this.successors(group).includes(wanted) ? this.transferLeadership(shard, group) : undefined;
  }

  private mayYield(shard: ShardId): boolean {
    return this.node.options.ports.clock.monotonicUs() >= (this.yieldAtUs.get(shard) ?? 0);
  }

  /**
   * Transfers a shard's leadership to the planned leader if that node is ready, and otherwise to any ready voter. Returns undefined if no
   * voter is ready.
   */
  private transferLeadership(shard: ShardId, group: Group): Promise<unknown> | undefined {
    const wanted = this.node.routing.store.targetOf(shard)?.leader;
    const ready = this.successors(group);
    const to = ready.find((nodeId) => nodeId === wanted) ?? ready[shard % ready.length];
    if (to === undefined) return undefined;
    this.yieldAtUs.set(shard, this.node.options.ports.clock.monotonicUs() + TRANSFER_RETRY_US);
    return group.transferLeadership(to);
  }

  /** Returns the nodes that may become a group's next leader. Excludes unfit nodes, and unregistered ones, which clients cannot find. */
  private successors(group: Group): NodeId[] {
    const ready = successors(leaderView(group, this.node.replicas.replication), group.status().replicaId);
    return ready.filter(
      (nodeId) =>
        this.node.routing.serves(nodeId) && this.node.replicas.replication.mayLead(nodeId, group.configuration),
    );
  }

  private pollLater(): void {
    this.cancelPoll ??= this.node.options.ports.timers.after(POLL_US, () => {
      this.cancelPoll = undefined;
      this.tick();
    });
  }
}
