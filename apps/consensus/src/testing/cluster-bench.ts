import { ManualTime } from '@synod/metadata/testing';
import type { BarrierResult, Group, GroupStatus, NodeId, ProposeResult, TransferResult } from '@synod/groups';
import { noProbes, type Random, Scheduler, silentLog, SynodError } from '@synod/runtime';
import { MemoryStore } from '@synod/runtime/testing';
import type { Security } from '../auth/security';
import type { TokenProvider } from '../auth/token-provider';
import { BackgroundTasks } from '../background-task';
import { CoordinationHost, type MaintenanceOptions } from '../coordination-host';
import { LinkBroken, type LeaderLink } from '../requests/leader-link';
import { decodeCommand } from '../state/command-codec';
import type { ApplyResult } from '../state/results';
import { EtcdStateMachine } from '../state/state-machine';
import { PREFIX } from './state-bench';

/** Log in memory that all simulated members share. It replaces Paxos in tests. */
class SharedLog {
  readonly commands: Uint8Array[] = [];
  leader: NodeId | undefined;
}

/** Simulated member's view of the shared log. The member applies new entries immediately unless it is `paused`. */
class MemberGroup implements Group<ApplyResult> {
  readonly bootstrap = { group: 'consensus', members: [] };
  readonly awaitsRebuild = false;
  paused = false;
  snapshotThrough = 0;
  /** Whether the member has learned that a majority holds another state. It then stops applying the log. */
  differs = false;
  /** If true, the next proposal is appended to the log, but its proposer gets the result `unknown`. */
  loseNextAnswer = false;
  private appliedThrough = 0;
  private readonly results = new Map<number, ApplyResult>();

  constructor(
    readonly nodeId: NodeId,
    readonly store: MemoryStore,
    private readonly names: readonly NodeId[],
    private readonly log: SharedLog,
    private readonly machine: EtcdStateMachine,
    readonly tasks: BackgroundTasks,
    private readonly time: ManualTime,
    private readonly appended: () => void,
  ) {}

  status(): GroupStatus {
    return {
      group: 'consensus',
      replicaId: 1,
      role: this.log.leader === this.nodeId ? 'leader' : 'follower',
      promised: { round: 7, replica: 1 },
      leader: this.log.leader,
      chosenThrough: this.log.commands.length,
      appliedThrough: this.appliedThrough,
      truncatedThrough: 0,
      snapshotThrough: this.snapshotThrough,
      members: this.names.map((nodeId, index) => ({ replicaId: index + 1, nodeId, incarnation: nodeId })),
    };
  }

  async propose(command: Uint8Array): Promise<ProposeResult<ApplyResult>> {
    const proposed = await this.proposeAll([command]);
    return proposed.kind === 'applied' ? { ...proposed, result: proposed.result[0] as ApplyResult } : proposed;
  }

  /** Appends several commands to the log, each as its own entry. */
  async proposeAll(commands: readonly Uint8Array[]): Promise<ProposeResult<readonly ApplyResult[]>> {
    if (this.log.leader !== this.nodeId) return this.notLeader();
    const first = this.log.commands.length + 1;
    this.log.commands.push(...commands);
    this.appended();
    await this.turn();
    if (this.loseNextAnswer) {
      this.loseNextAnswer = false;
      return { kind: 'unknown' };
    }
    const result = commands.map((_, index) => this.results.get(first + index)).filter((each) => each !== undefined);
    if (result.length < commands.length) return { kind: 'unknown' };
    return { kind: 'applied', instance: first, result };
  }

  async readBarrier(): Promise<BarrierResult> {
    await this.turn();
    if (this.log.leader !== this.nodeId) return this.notLeader();
    return { kind: 'ready', applied: this.appliedThrough };
  }

  transferLeadership(): Promise<TransferResult> {
    return Promise.resolve({ kind: 'not-transferred' });
  }

  catchUp(): void {
    if (this.paused || this.appliedThrough === this.log.commands.length) return;
    this.store.transaction((transaction) => {
      for (const command of this.log.commands.slice(this.appliedThrough)) {
        const position = { instance: ++this.appliedThrough, index: 0 };
        this.results.set(position.instance, this.machine.apply(transaction, command, position));
      }
      this.machine.finish(transaction);
    });
    this.machine.committed(this.store);
  }

  tell(leads: boolean): void {
    if (leads) this.tasks.lead();
    else this.tasks.resign();
  }

  private notLeader(): { readonly kind: 'not-leader'; readonly leader: NodeId | undefined } {
    return { kind: 'not-leader', leader: this.log.leader };
  }

  private turn(): Promise<void> {
    return new Promise((resolve) => this.time.after(0, resolve));
  }
}

export interface TestMember {
  readonly host: CoordinationHost;
  readonly group: MemberGroup;
  readonly store: MemoryStore;
}

/** Simulated members of the coordination service, with one shared log and a simulated clock. */
export class ClusterBench {
  readonly time = new ManualTime();
  readonly members = new Map<NodeId, TestMember>();
  /** Whether to drop the leader's reply to the next forwarded request. The leader still executes the request. */
  loseNextForwardedAnswer = false;
  readonly leaderships: string[] = [];
  private readonly log = new SharedLog();
  private seed = 0;

  constructor(
    names: readonly NodeId[] = ['n1'],
    /** Token provider for all members. By default, each member uses random tokens. */
    private readonly tokens?: TokenProvider,
    private readonly maintenance: (name: NodeId) => MaintenanceOptions = () => ({}),
    private readonly security?: Security,
  ) {
    for (const name of names) this.addMember(name, names);
  }

  member(name: NodeId): TestMember {
    const member = this.members.get(name);
    if (member === undefined) throw new Error(`no member ${name}`);
    return member;
  }

  /** Coordination host of the first member. */
  get host(): CoordinationHost {
    return this.member('n1').host;
  }

  /** Makes the named member the leader. Pass undefined to leave the cluster without a leader. */
  async lead(name: NodeId | undefined): Promise<void> {
    const before = this.log.leader;
    this.log.leader = name;
    if (before !== undefined) this.member(before).group.tell(false);
    if (name !== undefined) this.member(name).group.tell(true);
    for (const { group } of this.members.values()) group.tasks.leaderChanged();
    await this.time.settle();
  }

  /** Ends the pause of a member. Resolves when the member has applied all log entries. */
  async resume(name: NodeId): Promise<void> {
    this.member(name).group.paused = false;
    this.member(name).group.catchUp();
    await this.time.settle();
  }

  /** Number of log entries, not counting the `separate` command that starts every new log. */
  get logLength(): number {
    return this.log.commands.filter((bytes) => decodeCommand(bytes).command.kind !== 'separate').length;
  }

  get logBytes(): number {
    return this.log.commands.reduce((sum, { length }) => sum + length, 0);
  }

  private addMember(name: NodeId, names: readonly NodeId[]): void {
    const store = new MemoryStore();
    const random: Random = { below: () => 0, bytes: (size) => Buffer.alloc(size, ++this.seed) };
    const link: LeaderLink = {
      cannotCall: () => false,
      suspect: () => undefined,
      ask: async (leader, request) => {
        const answer = await this.member(leader).host.leaderOperations.answer(request);
        if (!this.loseNextForwardedAnswer) return answer;
        this.loseNextForwardedAnswer = false;
        throw new LinkBroken(new SynodError('outcome-unknown', 'the connection broke'));
      },
    };
    const tasks = new BackgroundTasks();
    const machine = new EtcdStateMachine(PREFIX, (effects) => tasks.applied(effects));
    const group = new MemberGroup(name, store, names, this.log, machine, tasks, this.time, () => this.applyLater());
    const host = new CoordinationHost({
      nodeId: name,
      store,
      ports: {
        clock: this.time,
        timers: this.time,
        random,
        log: silentLog,
        probes: noProbes,
        scheduler: new Scheduler({ clock: this.time, timers: this.time, log: silentLog }),
      },
      group,
      machine,
      tasks,
      members: {
        numberOf: (member) => BigInt(member.slice(1)),
        includes: () => true,
        progressOf: (member) => {
          if (this.member(`n${member}`).group.differs) return undefined;
          const instance = this.member(`n${member}`).group.status().appliedThrough;
          return { instance, hasAll: instance === this.log.commands.length };
        },
        change: () => Promise.reject(new SynodError('unimplemented', 'the members of this cluster are fixed')),
      },
      link,
      stateDiffers: () => void (group.differs = group.paused = true),
      maintenance: this.maintenance(name),
      tokens: this.tokens,
      security: this.security,
    });
    tasks.add({
      lead: () => void this.leaderships.push(`${name} leads`),
      resign: () => void this.leaderships.push(`${name} follows`),
    });
    this.members.set(name, { host, group, store });
  }

  private applyLater(): void {
    this.time.after(0, () => {
      for (const { group } of this.members.values()) group.catchUp();
    });
  }
}
