import { invariant } from '@synod/invariant';
import type { ReplicaId } from './ballot';

/** Bit mask of the voters that have answered, in the order of `Members.voterIds`. */
export type Answers = number;

export const NO_ANSWERS: Answers = 0;

/** Maximum number of voters in a group. Sets of voters are stored as integer bit masks. */
const MEMBERS_MAX = 31;

/** Voters of which a quorum needs a majority. */
class Electorate {
  private readonly majority: number;

  /** @param outsiders voters of the group that do not belong to this electorate */
  constructor(
    size: number,
    private readonly outsiders: Answers,
  ) {
    this.majority = Math.floor(size / 2) + 1;
  }

  hasMajority(answers: Answers): boolean {
    let count = 0;
    for (let rest = answers & ~this.outsiders; rest !== 0; rest &= rest - 1) count++;
    return count >= this.majority;
  }
}

/**
 * Members of a group at one instance of the log. Decides which answers form a quorum.
 * Source: Lamport, "Paxos Made Simple", §2.2: any two majorities share an acceptor.
 *
 * In a joint configuration, a quorum needs a majority of the old voters and a majority of the new voters (invariant
 * `joint-needs-both-majorities`). Every phase of the protocol counts through `isQuorum`.
 *
 * The members can differ between instances. Count the answers for an instance with the `Members` of that instance; see `Membership`.
 */
export class Members {
  /** All members except this replica. Includes learners. */
  readonly others: readonly ReplicaId[];
  /** Whether the configuration is joint. */
  readonly isJoint: boolean;
  /** Voters of which each forms a quorum with this replica. */
  readonly partners: readonly ReplicaId[];
  private readonly before: Electorate;
  private readonly after: Electorate;
  private readonly bits = new Map<ReplicaId, Answers>();

  constructor(
    readonly self: ReplicaId,
    /** Ids of the members that vote. */
    readonly voterIds: readonly ReplicaId[],
    /** Ids of the learners. They receive all values but count in no quorum (invariant `learners-never-count`). */
    private readonly learners: readonly ReplicaId[] = [],
    /** Old and new voters. They differ from `voterIds` only in a joint configuration. */
    { before, after }: Readonly<Record<'before' | 'after', readonly ReplicaId[]>> = {
      before: voterIds,
      after: voterIds,
    },
  ) {
    voterIds.forEach((id, index) => this.bits.set(id, 1 << index));
    invariant(this.bits.size === voterIds.length && voterIds.length <= MEMBERS_MAX, 'members-are-distinct', () =>
      voterIds.join(),
    );
    invariant(!learners.some((id) => this.bits.has(id)), 'learners-never-count', () => learners.join());
    this.others = [...voterIds, ...learners].filter((id) => id !== self);
    this.isJoint = Math.min(before.length, after.length) < voterIds.length;
    this.before = this.electorateOf(before);
    this.after = this.electorateOf(after);
    const own = this.with(NO_ANSWERS, self);
    this.partners = voterIds.filter((id) => id !== self && this.isQuorum(this.with(own, id)));
  }

  has(id: ReplicaId): boolean {
    return this.bits.has(id) || this.learners.includes(id);
  }

  isVoter(id: ReplicaId): boolean {
    return this.bits.has(id);
  }

  /** Returns the set `answers` with voter `id` added. Non-voters are ignored. */
  with(answers: Answers, id: ReplicaId): Answers {
    return answers | (this.bits.get(id) ?? NO_ANSWERS);
  }

  answered(answers: Answers, id: ReplicaId): boolean {
    return (answers & (this.bits.get(id) ?? NO_ANSWERS)) !== 0;
  }

  isQuorum(answers: Answers): boolean {
    return this.before.hasMajority(answers) && this.after.hasMajority(answers);
  }

  /** Returns the next peer after `id` in round-robin order, for retrying an unanswered request. */
  nextOther(id: ReplicaId): ReplicaId | undefined {
    return this.others[(this.others.indexOf(id) + 1) % this.others.length];
  }

  private electorateOf(ids: readonly ReplicaId[]): Electorate {
    const outsiders = this.voterIds.filter((id) => !ids.includes(id));
    return new Electorate(
      ids.length,
      outsiders.reduce((answers, id) => this.with(answers, id), NO_ANSWERS),
    );
  }
}
