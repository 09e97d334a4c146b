import type { BarrierResult, Group, GroupStatus, NodeId, ProposeResult, StateMachine } from '@synod/groups';
import type { Store, Timers } from '@synod/runtime';

interface Replica<R> {
  readonly nodeId: NodeId;
  readonly store: Store;
  readonly stateMachine: StateMachine<R>;
  readonly leadershipChanged: (leads: boolean) => void;
}

interface Pending<R> {
  readonly commands: readonly Uint8Array[];
  readonly settle: (result: ProposeResult<readonly R[]>) => void;
}

/**
 * Test double of a Paxos group. Keeps one log in memory, and applies each command to all replicas in the same step. The test chooses the
 * leader.
 */
export class MemoryGroup<R> {
  private readonly replicas: Replica<R>[] = [];
  private leader: NodeId | undefined;
  private pending: Pending<R>[] = [];
  private scheduled = false;
  /** Number of log entries chosen so far. */
  instance = 0;
  /** While true, all proposals stay pending. */
  holding = false;
  /** While true, read barriers do not resolve. */
  barriersHeld = false;
  private heldBarriers: (() => void)[] = [];
  /** All chosen commands, in order. */
  readonly log: Uint8Array[] = [];

  constructor(
    private readonly name: string,
    private readonly timers: Timers,
  ) {}

  join(replica: Replica<R>): Group<R> {
    this.replicas.push(replica);
    const { nodeId } = replica;
    return {
      bootstrap: { group: this.name, members: [] },
      awaitsRebuild: false,
      status: () => this.status(nodeId),
      propose: (command) => this.propose(nodeId, command),
      proposeAll: (commands) => this.proposeAll(nodeId, commands),
      readBarrier: () => this.readBarrier(nodeId),
      transferLeadership: () => Promise.resolve({ kind: 'not-transferred' }),
    };
  }

  /**
   * Deposes the leader. All pending proposals end with the outcome `unknown`.
   * @param inFlight fate of the pending commands: `chosen` applies them, `lost` drops them
   */
  depose(inFlight: 'chosen' | 'lost' = 'lost'): void {
    const pending = this.pending;
    this.pending = [];
    const old = this.replicas.find(({ nodeId }) => nodeId === this.leader);
    this.leader = undefined;
    old?.leadershipChanged(false);
    for (const { commands, settle } of pending) {
      if (inFlight === 'chosen') this.choose(commands);
      settle({ kind: 'unknown' });
    }
    for (const release of this.heldBarriers.splice(0)) release();
  }

  appoint(nodeId: NodeId): void {
    this.leader = nodeId;
    this.replicas.find((replica) => replica.nodeId === nodeId)?.leadershipChanged(true);
  }

  /** Resumes all deferred proposals and read barriers. */
  release(): void {
    this.holding = false;
    this.barriersHeld = false;
    for (const release of this.heldBarriers.splice(0)) release();
    this.schedule();
  }

  private async propose(nodeId: NodeId, command: Uint8Array): Promise<ProposeResult<R>> {
    const proposed = await this.proposeAll(nodeId, [command]);
    return proposed.kind === 'applied' ? { ...proposed, result: proposed.result[0] as R } : proposed;
  }

  private proposeAll(nodeId: NodeId, commands: readonly Uint8Array[]): Promise<ProposeResult<readonly R[]>> {
    if (nodeId !== this.leader) return Promise.resolve({ kind: 'not-leader', leader: this.leader });
    return new Promise((settle) => {
      this.pending.push({ commands, settle });
      this.schedule();
    });
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.timers.after(0, () => {
      this.scheduled = false;
      if (this.holding) return;
      const pending = this.pending.splice(0);
      if (pending.length === 0) return;
      const results = [...this.choose(pending.flatMap(({ commands }) => commands))];
      for (const { commands, settle } of pending) {
        settle({ kind: 'applied', instance: this.instance, result: results.splice(0, commands.length) });
      }
    });
  }

  /**
   * Applies commands to all replicas.
   * @returns the results of the first replica; the other replicas have the same results
   */
  private choose(commands: readonly Uint8Array[]): readonly R[] {
    this.log.push(...commands);
    const instance = ++this.instance;
    const results = this.replicas.map(({ store, stateMachine }) => {
      const own = store.transaction((transaction) => {
        const applied = commands.map((command, index) => stateMachine.apply(transaction, command, { instance, index }));
        stateMachine.finish?.(transaction);
        return applied;
      });
      stateMachine.committed?.(store);
      return own;
    });
    return results[0] ?? [];
  }

  private async readBarrier(nodeId: NodeId): Promise<BarrierResult> {
    if (this.barriersHeld) await new Promise<void>((resolve) => this.heldBarriers.push(resolve));
    await new Promise<void>((resolve) => this.timers.after(0, resolve));
    if (nodeId !== this.leader) return { kind: 'not-leader', leader: this.leader };
    return { kind: 'ready', applied: this.instance };
  }

  private status(nodeId: NodeId): GroupStatus {
    return {
      group: this.name,
      replicaId: this.replicas.findIndex((replica) => replica.nodeId === nodeId) + 1,
      role: nodeId === this.leader ? 'leader' : 'follower',
      promised: { round: 1, replica: 1 },
      leader: this.leader,
      chosenThrough: this.instance,
      appliedThrough: this.instance,
      truncatedThrough: 0,
      snapshotThrough: 0,
      members: [],
    };
  }
}
