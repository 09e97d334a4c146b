import {
  type Ballot,
  type Delivery,
  type Effects,
  type Input,
  type Instance,
  type Message,
  NO_EFFECTS,
  type Replica,
  type ReplicaId,
} from '@synod/paxos';
import { invariant } from '@synod/invariant';
import type { Clock, PointStore, PointTransaction, Timers, Traced, Tracer } from '@synod/runtime';
import { VALUE_BYTES_MAX } from './api';
import type {
  BarrierResult,
  ChangeResult,
  GroupConfiguration,
  GroupMember,
  GroupOptions,
  GroupStatus,
  Member,
  NodeId,
  ProposeResult,
  ReconfigurableGroup,
  TransferResult,
} from './api';
import { ConfigurationDurability } from './configuration-durability';
import { HostedGroupStatus } from './group-status';
import { otherSlot, slotPrefix, stateKey, type GroupState } from './disk/group-states';
import type { ReplicationObserver } from './options';
import { ProposalSpans } from './proposal-spans';
import { SuspendDetector } from './links/suspend-detector';

/** Size limit for the proposal queue, in bytes. Further proposals fail with `overloaded`, so that a slow leader does not run out of memory. */
const WAITING_BYTES_MAX = 16 << 20;

/** Maximum number of node ids cached for replicas that are not yet in the configuration. */
const UNLISTED_REPLICAS_MAX = 64;

type Resolve<T> = (result: T) => void;

/**
 * Batch of commands proposed in one event-loop turn, which becomes one log entry. Invariant `values-are-bounded`: only a single-command
 * entry may exceed `VALUE_BYTES_MAX`.
 */
interface OpenBatch<R> {
  readonly commands: Uint8Array[];
  /**
   * Callbacks of the callers that added commands to this batch. Each callback extracts its caller's results from the outcome of the batch.
   */
  readonly proposers: Resolve<ProposeResult<readonly R[]>>[];
  bytes: number;
}

/** Replica of one group on this node. Connects the Paxos replica with the state machine of the service. The `ReplicaHost` does all I/O. */
export class HostedGroup<R> implements ReconfigurableGroup<R> {
  private inputs: Input[] = [];
  private batch: OpenBatch<R> = { commands: [], proposers: [], bytes: 0 };
  private readers: Resolve<BarrierResult>[] = [];
  /** Whether all of `readers` are local. */
  private readsAreLocal = true;
  private waitingBytes = 0;
  private nextToken = 1;
  private readonly proposals = new Map<number, OpenBatch<R>>();
  private readonly reads = new Map<number, Resolve<BarrierResult>[]>();
  private readonly changes = new Map<number, Resolve<ChangeResult>>();
  /** Fallback map from replica id to node id, for replicas that are not yet in the configuration. */
  private readonly unlistedReplicas = new Map<ReplicaId, NodeId>();
  private readonly transfers = new Map<number, Resolve<TransferResult>>();
  /** Results of the commands applied in this event-loop turn, by instance. Deleted once the callers have received them. */
  private results = new Map<number, R[]>();
  /** Last Paxos instance whose effects are durable in the store. */
  flushedThrough = 0;
  /**
   * Whether this replica ignores new log entries during a snapshot transfer. The snapshot's sender keeps these entries for the replica to
   * fetch later.
   */
  awaitsArchive = false;
  /** Store key of `state`. */
  readonly stateKey: Buffer;
  readonly durability: ConfigurationDurability;
  private readonly suspendDetector: SuspendDetector;
  private readonly clock: Clock;
  private readonly spans: ProposalSpans | undefined;
  private led = false;
  private reportedLeader: Ballot | undefined;
  private reportedConfiguration: GroupConfiguration;
  private stopped = false;

  constructor(
    readonly options: GroupOptions<R>,
    readonly self: Member,
    readonly replica: Replica,
    /** Applied position in the group's log. Invariant `applied-in-order`: it advances one instance at a time. */
    private state_: GroupState,
    private readonly wake: () => void,
    { clock, timers, tracer }: { readonly clock: Clock; readonly timers: Timers; readonly tracer?: Tracer | undefined },
  ) {
    this.clock = clock;
    this.spans = tracer && new ProposalSpans(this, tracer, timers);
    this.stateKey = stateKey(options.bootstrap.group);
    this.durability = new ConfigurationDurability(self.replicaId, replica);
    this.suspendDetector = new SuspendDetector(clock);
    this.reportedConfiguration = this.configuration;
  }

  get state(): GroupState {
    return this.state_;
  }

  get isStopped(): boolean {
    return this.stopped;
  }

  get isLearner(): boolean {
    return this.memberOf(this.self.replicaId)?.learner === true;
  }

  get awaitsRebuild(): boolean {
    return this.replica.awaitsRebuild;
  }

  get isEstablished(): boolean {
    return this.durability.isEstablished;
  }

  established(): Promise<boolean> {
    return this.stopped ? Promise.resolve(false) : this.durability.established();
  }

  /** Key prefix for the data of the next snapshot. */
  get idlePrefix(): Buffer {
    return slotPrefix(this.options.prefix, otherSlot(this.state_.slot));
  }

  /** Records that the effects of all instances up to `through` are durable in the store. */
  flushed(through: number): void {
    this.flushedThrough = Math.max(this.flushedThrough, through);
  }

  /** Switches the running group to a received snapshot. The caller must first install the snapshot in the store. */
  install(state: GroupState, configuration: GroupConfiguration, store: PointStore): void {
    this.state_ = state;
    this.awaitsArchive = false;
    this.options.stateMachine.load(slotPrefix(this.options.prefix, state.slot), store);
    const { appliedThrough: through, term } = state;
    this.push({ kind: 'snapshot-installed', through, term, configuration });
  }

  get bootstrap(): GroupOptions<R>['bootstrap'] {
    return this.options.bootstrap;
  }

  status(): GroupStatus {
    return new HostedGroupStatus(this);
  }

  get configuration(): GroupConfiguration {
    return this.replica.configuration;
  }

  leaderNode(): NodeId | undefined {
    const ballot = this.replica.leaderBallot;
    return ballot === undefined ? undefined : this.nodeOf(ballot.replica);
  }

  memberOf(replicaId: ReplicaId): GroupMember | undefined {
    // Each message asks this, so it makes no closure.
    for (const member of this.configuration.members) if (member.replicaId === replicaId) return member;
    return undefined;
  }

  nodeOf(replicaId: ReplicaId): NodeId | undefined {
    // Also search the previous configuration. The new one no longer contains a member that was just removed, but this node may still have
    // to send messages to that member.
    return (
      this.memberOf(replicaId)?.nodeId ??
      this.reportedConfiguration.members.find((member) => member.replicaId === replicaId)?.nodeId ??
      this.unlistedReplicas.get(replicaId)
    );
  }

  /** Reports whether the group has removed this replica. */
  hasRemoved(replicaId: ReplicaId): boolean {
    return this.memberOf(replicaId) === undefined && replicaId <= this.configuration.highestId;
  }

  /** Remembers the node id of a replica that was just added to the group. */
  rememberNode(replicaId: ReplicaId, nodeId: NodeId): void {
    if (this.unlistedReplicas.size < UNLISTED_REPLICAS_MAX) this.unlistedReplicas.set(replicaId, nodeId);
  }

  propose(command: Uint8Array): Promise<ProposeResult<R>> {
    const refused = this.reserveRoom(command.length);
    if (refused !== undefined) return Promise.resolve(refused);
    const { commands, proposers } = this.batch;
    const index = commands.push(command) - 1;
    const result = new Promise<ProposeResult<R>>((resolve) => {
      proposers.push((outcome) =>
        resolve(
          outcome.kind === 'applied'
            ? { kind: 'applied', instance: outcome.instance, result: outcome.result[index] as R }
            : outcome,
        ),
      );
    });
    this.spans?.proposed(result);
    return result;
  }

  proposeAll(commands: readonly Uint8Array[], callers?: readonly Traced[]): Promise<ProposeResult<readonly R[]>> {
    const refused = this.reserveRoom(commands.reduce((sum, command) => sum + command.length, 0));
    if (refused !== undefined) return Promise.resolve(refused);
    const { commands: all, proposers } = this.batch;
    const first = all.length;
    for (const command of commands) all.push(command);
    const result = new Promise<ProposeResult<readonly R[]>>((resolve) => {
      proposers.push((outcome) => {
        if (outcome.kind !== 'applied') return resolve(outcome);
        resolve({ ...outcome, result: outcome.result.slice(first, first + commands.length) });
      });
    });
    this.spans?.proposed(result, callers);
    return result;
  }

  readBarrier(scope?: 'local'): Promise<BarrierResult> {
    if (this.stopped || this.replica.role === 'follower') return Promise.resolve(this.notLeader());
    if (scope !== 'local') this.readsAreLocal = false;
    this.wake();
    const result = new Promise<BarrierResult>((resolve) => this.readers.push(resolve));
    this.spans?.awaitsBarrier(result);
    return result;
  }

  lead(): (Ballot & { readonly attesters: readonly ReplicaId[] }) | undefined {
    const { leads, partners, promised, chosenThrough } = this.replica;
    if (this.stopped || !leads || partners.length === 0 || this.state_.appliedThrough < chosenThrough) return undefined;
    // A leader that had promised a higher ballot would have stepped down.
    return { round: promised.round, replica: promised.replica, attesters: partners };
  }

  quorumBarrier(): Promise<BarrierResult> {
    if (this.stopped || this.replica.role === 'follower') return Promise.resolve(this.notLeader());
    const token = this.nextToken++;
    this.push({ kind: 'quorum-read', token });
    return new Promise((resolve) => this.reads.set(token, [resolve]));
  }

  transferLeadership(to: NodeId): Promise<TransferResult> {
    if (this.stopped || this.replica.role !== 'leader') return Promise.resolve(this.notLeader());
    // A node that has lost its disk may appear twice. Only its newer replica runs.
    const member = this.configuration.members.findLast(({ nodeId }) => nodeId === to);
    if (member === undefined || member.learner) return Promise.resolve({ kind: 'no-such-voter' });
    const token = this.nextToken++;
    this.push({ kind: 'transfer', token, to: member.replicaId });
    return new Promise((resolve) => this.transfers.set(token, resolve));
  }

  change(next: GroupConfiguration): Promise<ChangeResult> {
    if (this.stopped || this.replica.role === 'follower') return Promise.resolve(this.notLeader());
    const token = this.nextToken++;
    this.push({ kind: 'change', token, configuration: next });
    return new Promise((resolve) => this.changes.set(token, resolve));
  }

  progressOf(replicaId: ReplicaId): Instance | undefined {
    return this.replica.progressOf(replicaId);
  }

  /** Queues an input for the replica. The next event-loop turn processes it. */
  push(input: Input): void {
    if (this.stopped) return;
    this.inputs.push(input);
    this.wake();
  }

  /** Queues a message for the replica. */
  receive(from: ReplicaId, message: Message): void {
    this.push({ kind: 'receive', from, message });
  }

  /**
   * Passes all inputs of this event-loop turn to the Paxos replica.
   * @param roundsMax number of rounds that may confirm reads side by side
   * @returns the effects of the inputs, in order
   */
  step(roundsMax: number, observer?: ReplicationObserver): Effects[] {
    // Invariant `new-replica-starts-empty`: the last inputs of a removed replica would write rows behind its erasure.
    if (this.stopped) return [];
    this.closeBatch();
    if (this.readers.length > 0) {
      this.reads.set(this.nextToken, this.readers);
      this.inputs.push({ kind: 'read', token: this.nextToken++, local: this.readsAreLocal, roundsMax });
      this.readers = [];
      this.readsAreLocal = true;
    }
    // Read the clock after all inputs of the turn have arrived and before the replica processes any of them. An earlier or later time would
    // make leases start too early or too late.
    if (this.replica.needsTime) {
      if (this.suspendDetector.hasSuspended()) this.inputs.unshift({ kind: 'clock-unreliable' });
      this.inputs.unshift({ kind: 'time', nowUs: this.clock.monotonicUs() });
    }
    const { replica } = this;
    const before = replica.chosenThrough;
    const { inputs } = this;
    const all: Effects[] = [];
    this.inputs = [];
    for (const input of inputs) {
      const effects = replica.step(input);
      observer?.stepped?.(this.bootstrap.group, this.self, { input, effects, replica });
      if (this.spans?.isWatching === true) this.spans.stepped(input, effects);
      if (effects !== NO_EFFECTS) all.push(effects);
    }
    this.durability.stepped(before);
    return all;
  }

  /** Applies chosen log entries in order, inside the store transaction of this event-loop turn. */
  apply(transaction: PointTransaction, entries: readonly Delivery[]): void {
    for (const { instance, commands, term } of entries) {
      if (instance <= this.state_.appliedThrough) continue; // After a restart, the store may be ahead of the chosen entries known from the log.
      invariant(
        instance === this.state_.appliedThrough + 1,
        'applied-in-order',
        () => `${instance} after ${this.state_.appliedThrough}`,
      );
      this.results.set(
        instance,
        commands.map((command, index) => this.options.stateMachine.apply(transaction, command, { instance, index })),
      );
      const { snapshotThrough, slot } = this.state_;
      this.state_ = { appliedThrough: instance, snapshotThrough, slot, term };
    }
    this.awaitsArchive = false;
    this.options.stateMachine.finish?.(transaction);
  }

  /** Resolves the promises of finished requests. Runs in each event-loop turn, after the store transaction commits. */
  settle(effects: readonly Effects[]): void {
    for (const { settled } of effects) {
      for (const settlement of settled) {
        const { token } = settlement;
        const proposal = this.proposals.get(token);
        if (proposal !== undefined) {
          this.proposals.delete(token);
          this.waitingBytes -= proposal.bytes;
          const outcome = this.proposalResult(settlement, proposal);
          for (const resolve of proposal.proposers) resolve(outcome);
          continue;
        }
        const change = this.changes.get(token);
        if (change !== undefined) {
          this.changes.delete(token);
          change(this.changeResult(settlement));
          continue;
        }
        const transfer = this.transfers.get(token);
        if (transfer !== undefined) {
          this.transfers.delete(token);
          transfer(this.transferResult(settlement));
          continue;
        }
        const readers = this.reads.get(token) ?? [];
        this.reads.delete(token);
        if (this.isLeaseOver(settlement)) {
          this.readers.push(...readers);
          this.wake();
          continue;
        }
        const result = this.barrierResult(settlement);
        for (const resolve of readers) resolve(result);
      }
    }
    // Use a new map. After `clear`, V8 would keep the old results in memory until its next full garbage collection.
    if (this.results.size > 0) this.results = new Map();
  }

  /** Returns the change in this replica's leadership since the last call: true if gained, false if lost, undefined if unchanged. */
  leadershipChange(): boolean | undefined {
    const leads = this.replica.leads && !this.stopped;
    if (leads === this.led) return undefined;
    this.led = leads;
    return leads;
  }

  /** Reports whether the replica has learned of a leader, or has lost its leader, since the last call. */
  hasNewLeader(): boolean {
    const { leaderBallot } = this.replica;
    if (leaderBallot === this.reportedLeader) return false;
    this.reportedLeader = leaderBallot;
    return true;
  }

  /** Returns the configuration if it has changed since the last call. Otherwise returns undefined. */
  configurationChange(): GroupConfiguration | undefined {
    if (this.configuration.version === this.reportedConfiguration.version || this.stopped) return undefined;
    this.reportedConfiguration = this.configuration;
    return this.reportedConfiguration;
  }

  get leads(): boolean {
    return this.led;
  }

  stop(): void {
    this.stopped = true;
    this.spans?.stop();
    for (const { proposers } of this.proposals.values()) for (const resolve of proposers) resolve({ kind: 'unknown' });
    for (const resolve of this.batch.proposers) resolve(this.notLeader());
    for (const readers of this.reads.values()) for (const resolve of readers) resolve(this.notLeader());
    for (const resolve of this.readers) resolve(this.notLeader());
    for (const resolve of this.changes.values()) resolve({ kind: 'unknown' });
    this.changes.clear();
    this.durability.wakeWaiters();
    for (const resolve of this.transfers.values()) resolve({ kind: 'not-transferred' });
    this.transfers.clear();
    this.proposals.clear();
    this.reads.clear();
  }

  /**
   * Reports whether the leader lease expired before a read could be answered. Invariant `lease-checked-at-the-answer`: the lease must still
   * be valid when the caller gets the answer.
   */
  private isLeaseOver(settlement: Effects['settled'][number]): boolean {
    if (settlement.outcome !== 'read-ready' || settlement.leasedUntilUs === undefined) return false;
    if (this.suspendDetector.hasSuspended()) {
      this.push({ kind: 'clock-unreliable' });
      return true;
    }
    return this.clock.monotonicUs() >= settlement.leasedUntilUs;
  }

  /**
   * Reserves space for commands in the current proposal batch.
   * @returns undefined on success, or the reason for rejecting the commands
   */
  private reserveRoom(bytes: number): { kind: 'overloaded' } | ReturnType<typeof this.notLeader> | undefined {
    if (this.stopped || this.replica.role === 'follower') return this.notLeader();
    if (this.waitingBytes + bytes > WAITING_BYTES_MAX) return { kind: 'overloaded' };
    if (this.batch.bytes + bytes > VALUE_BYTES_MAX) this.closeBatch();
    this.waitingBytes += bytes;
    this.batch.bytes += bytes;
    this.wake();
    return undefined;
  }

  /** Proposes the commands of the open batch as one value, and starts a new batch. */
  private closeBatch(): void {
    const { batch } = this;
    if (batch.commands.length === 0) return;
    invariant(batch.bytes <= VALUE_BYTES_MAX || batch.commands.length === 1, 'values-are-bounded');
    this.proposals.set(this.nextToken, batch);
    if (this.spans?.isWatching === true) this.spans.batchClosed(this.nextToken, batch.commands.length, batch.bytes);
    // Earlier inputs of this turn may depose the leader and start its next campaign. The commands must not carry over into that term.
    const ballot = this.replica.role === 'leader' ? this.replica.leaderBallot : undefined;
    this.inputs.push({ kind: 'propose', token: this.nextToken++, value: batch.commands, ballot });
    this.batch = { commands: [], proposers: [], bytes: 0 };
  }

  private notLeader(): { kind: 'not-leader'; leader: NodeId | undefined } {
    const leader = this.leaderNode();
    return { kind: 'not-leader', leader: leader === this.self.nodeId ? undefined : leader };
  }

  private proposalResult(
    settlement: Effects['settled'][number],
    { commands }: OpenBatch<R>,
  ): ProposeResult<readonly R[]> {
    switch (settlement.outcome) {
      case 'chosen': {
        const result = this.results.get(settlement.instance);
        // The replica delivers a chosen value and reports the outcome of its proposal in the same step. `apply` has therefore already
        // stored the results.
        invariant(result?.length === commands.length, 'settled-when-applied');
        return { kind: 'applied', instance: settlement.instance, result };
      }
      case 'overloaded':
        return { kind: 'overloaded' };
      case 'not-leader':
        return this.notLeader();
      case 'unknown':
      case 'read-ready':
      case 'transferred':
      case 'not-transferred':
      case 'conflict':
        return { kind: 'unknown' };
    }
  }

  private changeResult({ outcome }: Effects['settled'][number]): ChangeResult {
    switch (outcome) {
      case 'chosen':
        return { kind: 'changed' };
      case 'not-leader':
        return this.notLeader();
      case 'conflict':
      case 'overloaded':
        return { kind: outcome };
      default:
        return { kind: 'unknown' };
    }
  }

  private transferResult({ outcome }: Effects['settled'][number]): TransferResult {
    if (outcome === 'transferred') return { kind: 'transferred' };
    return outcome === 'not-leader' ? this.notLeader() : { kind: 'not-transferred' };
  }

  private barrierResult(settlement: Effects['settled'][number]): BarrierResult {
    switch (settlement.outcome) {
      case 'read-ready':
        invariant(settlement.instance <= this.state_.appliedThrough, 'read-after-applied');
        return { kind: 'ready', applied: this.state_.appliedThrough };
      case 'overloaded':
        return { kind: 'overloaded' };
      default:
        return this.notLeader();
    }
  }
}
