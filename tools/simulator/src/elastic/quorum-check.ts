import type { GroupConfiguration, GroupId, GroupMember, ReplicaStep } from '@synod/groups';
import { invariant } from '@synod/invariant';
import { changeIn, formatBallot, type Message, type ReplicaId, voters } from '@synod/paxos';
import { membersText, voterSets } from '../tolerance-check';

/** Answers that a replica has received to its prepare message, or in one read-index round. */
interface Poll {
  readonly name: string;
  /** Configuration in which the replica asked. */
  readonly configuration: GroupConfiguration;
  readonly answered: Set<ReplicaId>;
}

/** Open polls of one replica. */
interface Polls {
  election?: Poll | undefined;
  /** Read-index rounds, by name. Rounds overlap, and a repeated one keeps the configuration in which it began. */
  readonly reads: Map<string, Poll>;
}

/**
 * Counts the answers that each replica receives, and checks these invariants. A joint configuration needs both majorities for the first two.
 *
 * - `elected-by-a-quorum`: a candidate leads only after a quorum has promised its ballot.
 * - `confirmed-by-a-quorum`: a leader without a lease answers a read only after a quorum has confirmed the leader.
 * - `removed-is-not-needed`: a leader proposes to drop a voter only after a majority of the remaining voters has delivered the log so far.
 */
export class QuorumCheck {
  private readonly polls = new WeakMap<ReplicaStep['replica'], Polls>();
  /** Last instance that each replica has ever delivered, by group. */
  private readonly delivered = new Map<GroupId, number[]>();

  stepped(group: GroupId, self: ReplicaId, step: ReplicaStep): void {
    const { input, effects, replica } = step;
    const delivered = this.deliveredIn(group);
    delivered[self] = Math.max(delivered[self] ?? 0, replica.chosenThrough);
    let polls = this.polls.get(replica);
    if (polls === undefined) this.polls.set(replica, (polls = { reads: new Map() }));
    if (input.kind === 'receive') this.received(group, polls, input.from, input.message, step);
    const poll = (message: Message, known: Poll | undefined): Poll =>
      known?.name === nameOf(message)
        ? known
        : { name: nameOf(message), configuration: replica.configuration, answered: new Set([self]) };
    for (const { message } of effects.send)
      if (message.kind === 'prepare') polls.election = poll(message, polls.election);
    for (const { message } of effects.sendNow) {
      // Round 0 serves no read. A leader with a slow proposal sends it beside the running round.
      if (message.kind === 'confirm' && message.round > 0)
        polls.reads.set(nameOf(message), poll(message, polls.reads.get(nameOf(message))));
      else if (message.kind === 'accept') this.proposed(group, message, replica.configuration);
    }
  }

  private received(
    group: GroupId,
    polls: Polls,
    from: ReplicaId,
    message: Message,
    { effects, replica }: ReplicaStep,
  ): void {
    const { election, reads } = polls;
    if (message.kind === 'promise' && election?.name === nameOf(message)) {
      election.answered.add(from);
      if (replica.role !== 'leader') return;
      checkQuorum('elected-by-a-quorum', group, election);
      polls.election = undefined;
    } else if (message.kind === 'confirmed') {
      const read = reads.get(nameOf(message));
      if (read === undefined) return;
      read.answered.add(from);
      if (!effects.settled.some((each) => each.outcome === 'read-ready' && each.leasedUntilUs === undefined)) return;
      checkQuorum('confirmed-by-a-quorum', group, read);
      reads.delete(read.name);
    }
  }

  private proposed(
    group: GroupId,
    { instance, value }: Message & { kind: 'accept' },
    current: GroupConfiguration,
  ): void {
    const next = changeIn<GroupMember>(value);
    if (next === undefined) return;
    const remaining = voters(next);
    if (voters(current).every((id) => remaining.includes(id))) return;
    const informed = remaining.filter((id) => (this.deliveredIn(group)[id] ?? 0) >= instance - 1);
    invariant(
      2 * informed.length > remaining.length,
      'removed-is-not-needed',
      () => `${group}/${instance} changes to ${membersText(next)}, but only ${informed.join()} have the log before it`,
    );
  }

  private deliveredIn(group: GroupId): number[] {
    let delivered = this.delivered.get(group);
    if (delivered === undefined) this.delivered.set(group, (delivered = []));
    return delivered;
  }
}

/** Returns a name that a request shares with its answers: the ballot, and the read-index round if there is one. */
function nameOf(message: Message): string {
  return `${'ballot' in message ? formatBallot(message.ballot) : ''}/${'round' in message ? message.round : ''}`;
}

function checkQuorum(rule: string, group: GroupId, { name, configuration, answered }: Poll): void {
  invariant(
    voterSets(configuration).every(
      (set) => 2 * set.filter(({ replicaId }) => answered.has(replicaId)).length > set.length,
    ),
    rule,
    () => `${group} has the members ${membersText(configuration)}, but only ${[...answered].join()} answered ${name}`,
  );
}
