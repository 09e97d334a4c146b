import {
  type Ballot,
  compareBallots,
  type Effects,
  formatBallot,
  type Input,
  type Instance,
  type ReplicaId,
} from '@synod/paxos';
import type { Cancel, Span, Timers, Traced, Tracer } from '@synod/runtime';
import type { BarrierResult, GroupConfiguration, GroupId, ProposeResult } from './api';

/** Time after the outcome of a proposal for which its spans wait for the remaining votes. */
const LATE_VOTE_US = 1_000_000;

/** Parts of a hosted group that its spans describe. */
interface ObservedGroup {
  readonly bootstrap: { readonly group: GroupId };
  readonly self: { readonly replicaId: ReplicaId };
  readonly configuration: GroupConfiguration;
  readonly replica: { slotOf(token: number): Slot | undefined };
}

interface Slot {
  readonly ballot: Ballot;
  readonly instance: Instance;
}

/** Proposal of one traced caller. Callers that share a value each have their own. */
interface TracedProposal {
  readonly span: Span;
  /** Token of the proposal at the replica; undefined while its batch is open. */
  token?: number;
  /** Undefined while the proposal waits for an instance. */
  slot?: Slot;
  /** Acceptors that have not answered yet. */
  readonly asked: Map<ReplicaId, { readonly node: string; readonly span: Span }>;
  /** Nodes whose votes have arrived, in order. */
  readonly voters: string[];
  applying?: Span;
  cancelWait?: Cancel;
}

/**
 * Records the spans of one Paxos group, as its leader sees them. The core has no tracing, so this class reads its inputs and effects.
 *
 *   paxos.propose      until the command is applied
 *     paxos.accept     from the accept message to another acceptor's vote
 *     wal.sync         the same for the leader's own vote
 *     paxos.chosen     the moment of the quorum
 *     paxos.apply
 */
export class ProposalSpans {
  private readonly proposals = new Set<TracedProposal>();

  constructor(
    private readonly group: ObservedGroup,
    private readonly tracer: Tracer,
    private readonly timers: Timers,
  ) {}

  /** Whether any proposal is traced. Until one is, the group need not report its steps. */
  get isWatching(): boolean {
    return this.proposals.size > 0;
  }

  /**
   * Records that commands have joined the open batch.
   * @param callers span of each command's caller; by default the active span
   */
  proposed(result: Promise<ProposeResult<unknown>>, callers?: readonly Traced[]): void {
    if (!this.tracer.isTracing) return;
    for (const parent of callers?.map(({ span }) => span) ?? [this.tracer.active()]) {
      if (parent === undefined) continue;
      const span = parent.child('paxos.propose', { 'synod.group': this.group.bootstrap.group });
      const proposal: TracedProposal = { span, asked: new Map(), voters: [] };
      this.proposals.add(proposal);
      void result.then(({ kind }) => this.ended(proposal, kind === 'applied' ? undefined : kind));
    }
  }

  /** Records that the open batch has become the proposal with this token. */
  batchClosed(token: number, commandCount: number, bytes: number): void {
    for (const proposal of this.proposals) {
      if (proposal.token !== undefined) continue;
      proposal.token = token;
      proposal.span.set({ 'synod.commands': commandCount, 'synod.bytes': bytes });
    }
  }

  /** Records one step of the replica. */
  stepped(input: Input, { settled }: Effects): void {
    for (const proposal of this.proposals) {
      if (proposal.slot === undefined) this.openIfProposed(proposal);
      else if (input.kind === 'receive') this.countAnswer(proposal, proposal.slot, input);
      if (settled.some(({ token, outcome }) => token === proposal.token && outcome === 'chosen')) this.chosen(proposal);
    }
  }

  /** Records a span for a read barrier: the time that a read waits for confirmation of leadership. */
  awaitsBarrier(result: Promise<BarrierResult>): void {
    const span = this.tracer.active()?.child('paxos.read-barrier', { 'synod.group': this.group.bootstrap.group });
    if (span !== undefined) void result.then(({ kind }) => span.end(kind === 'ready' ? undefined : kind));
  }

  stop(): void {
    for (const proposal of this.proposals) this.forget(proposal);
  }

  private openIfProposed(proposal: TracedProposal): void {
    const { replica, configuration, self } = this.group;
    const slot = proposal.token === undefined ? undefined : replica.slotOf(proposal.token);
    if (slot === undefined) return;
    proposal.slot = slot;
    proposal.span.set({ 'synod.instance': slot.instance, 'synod.ballot': formatBallot(slot.ballot) });
    for (const { replicaId, nodeId: node = `replica ${replicaId}`, learner } of configuration.members) {
      if (learner === true) continue;
      const name = replicaId === self.replicaId ? 'wal.sync' : 'paxos.accept';
      const span = proposal.span.child(name, { 'synod.acceptor': node, 'synod.instance': slot.instance });
      proposal.asked.set(replicaId, { node, span });
    }
  }

  private countAnswer(proposal: TracedProposal, slot: Slot, { from, message }: Input & { kind: 'receive' }): void {
    const acceptor = proposal.asked.get(from);
    const isVote = message.kind === 'accepted' && message.instance === slot.instance;
    if (acceptor === undefined || !(isVote || message.kind === 'nack')) return;
    if (compareBallots(message.ballot, slot.ballot) !== 0) return;
    proposal.asked.delete(from);
    if (isVote) proposal.voters.push(acceptor.node);
    acceptor.span.end(isVote ? undefined : 'nack');
    if (proposal.cancelWait !== undefined && proposal.asked.size === 0) this.forget(proposal);
  }

  private chosen(proposal: TracedProposal): void {
    const { bootstrap, configuration } = this.group;
    const instance = { 'synod.instance': proposal.slot?.instance };
    const acceptors = configuration.members.filter(({ learner }) => learner !== true).length;
    const quorum = { ...instance, 'synod.voters': proposal.voters.join(), 'synod.acceptors': acceptors };
    proposal.span.child('paxos.chosen', quorum).end();
    proposal.applying = proposal.span.child('paxos.apply', { ...instance, 'synod.group': bootstrap.group });
  }

  private ended(proposal: TracedProposal, failure: string | undefined): void {
    proposal.applying?.end();
    proposal.span.end(failure);
    if (proposal.asked.size === 0) return this.forget(proposal);
    proposal.cancelWait = this.timers.after(LATE_VOTE_US, () => this.forget(proposal));
  }

  private forget(proposal: TracedProposal): void {
    proposal.cancelWait?.();
    for (const { span } of proposal.asked.values()) span.end('no-vote');
    proposal.asked.clear();
    this.proposals.delete(proposal);
  }
}
