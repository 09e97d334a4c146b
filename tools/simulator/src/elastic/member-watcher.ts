import type { GroupConfiguration, GroupId, GroupMember, Member, ReplicaStep } from '@synod/groups';
import { invariant } from '@synod/invariant';
import { changeIn, type Delivery, formatBallot, type Vote, voters } from '@synod/paxos';
import type { Cancel } from '@synod/runtime';
import type { World } from '@synod/simulation';
import type { LogListener } from '../replica-watcher';
import { checkShardDigests } from '../state-check';
import { membersText, voterSets } from '../tolerance-check';
import { QuorumCheck } from './quorum-check';

/** Membership change that a shard's Paxos group has just chosen. */
export interface MemberChange {
  readonly leader: Member;
  /** Members before and after the change. */
  readonly members: readonly GroupMember[];
}

/**
 * Tracks each shard's membership by reading the shard's log, and checks these invariants:
 *
 * - `chosen-by-a-majority`: a majority of the current voters has voted for each log entry, in one ballot. A joint configuration needs a
 *   majority of its old voters and of its new voters.
 * - `one-move-at-a-time`: a shard has at most one learner.
 * - `lost-voter-leaves-first`: no node has two voters that count in one majority. (A node that lost its disk could otherwise have one voter
 *   on the lost disk and another on the new disk.)
 * - `never-below-wanted-voters`: a voter leaves only if enough voters remain.
 * - `demoted-before-erased`: replicas join and leave as learners.
 * - those of `QuorumCheck`.
 */
export class MemberWatcher implements LogListener {
  /** Newest chosen configuration of each shard. A shard is checked only after it has an entry here. */
  readonly configurations = new Map<GroupId, GroupConfiguration>();
  /** Lowest replication factor that the simulated operator has requested so far. */
  votersMin = 3;
  /** Whether all shards have reached three voters yet. Before that, a small cluster may legitimately shrink a shard to one voter. */
  private hasGrown = false;
  /** Number of learners that have become voters. */
  promotions = 0;
  /** Votes for each log position. */
  private readonly votes = new Map<string, { readonly replicaId: number; readonly ballot: string }[]>();
  /** Newest configuration that each shard chose before it was checked. */
  private readonly earlyChanges = new Map<GroupId, GroupConfiguration>();
  private readonly quorums = new QuorumCheck();
  private readonly listeners = new Set<(change: MemberChange) => void>();

  constructor(private readonly world: World) {}

  /** Begins to check a shard. `known` comes from one of its replicas, which may have missed changes. */
  watch(group: GroupId, known: GroupConfiguration): void {
    if (!this.configurations.has(group)) this.configurations.set(group, this.earlyChanges.get(group) ?? known);
  }

  onChange(listener: (change: MemberChange) => void): Cancel {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  stepped(group: GroupId, { replicaId }: Member, step: ReplicaStep): void {
    this.quorums.stepped(group, replicaId, step);
  }

  voted(group: GroupId, { replicaId }: Member, { instance, ballot }: Pick<Vote, 'instance' | 'ballot'>): void {
    const place = `${group}/${instance}`;
    this.votes.set(place, [...(this.votes.get(place) ?? []), { replicaId, ballot: formatBallot(ballot) }]);
  }

  chosen(group: GroupId, leader: Member, { instance, value }: Delivery): void {
    const before = this.configurations.get(group);
    const after = changeIn<GroupMember>(value);
    if (before === undefined) {
      if (after !== undefined) this.earlyChanges.set(group, after);
      return;
    }
    this.checkMajority(`${group}/${instance}`, before);
    if (after === undefined || after.version <= before.version) return;
    checkShardDigests(this.world); // The removal of an odd replica would otherwise be reported as a wrong move.
    this.hasGrown ||= [...this.configurations.values()].every((each) => voters(each).length >= 3);
    this.checkChange(group, before, after);
    this.configurations.set(group, after);
    if (voters(after).length > voters(before).length) this.promotions++;
    if (new Set(after.members.map(({ nodeId }) => nodeId)).size < after.members.length)
      this.world.probes.sometimes('node-is-a-member-twice');
    for (const listener of this.listeners) listener({ leader, members: [...before.members, ...after.members] });
  }

  private checkMajority(place: string, configuration: GroupConfiguration): void {
    const votes = this.votes.get(place) ?? [];
    const hasMajority = (set: readonly GroupMember[], ballot: string): boolean =>
      2 *
        set.filter(({ replicaId }) => votes.some((vote) => vote.replicaId === replicaId && vote.ballot === ballot))
          .length >
      set.length;
    invariant(
      votes.some(({ ballot }) => voterSets(configuration).every((set) => hasMajority(set, ballot))),
      'chosen-by-a-majority',
      () => `${place} has the members ${membersText(configuration)} and the votes ${JSON.stringify(votes)}`,
    );
  }

  private checkChange(group: GroupId, before: GroupConfiguration, after: GroupConfiguration): void {
    const detail = (): string => `${group}: from ${membersText(before)} to ${membersText(after)}`;
    const voterCount = voters(after).length;
    const gained = voterCount - voters(before).length;
    invariant(after.members.length - voterCount <= 1, 'one-move-at-a-time', detail);
    for (const set of voterSets(after))
      invariant(new Set(set.map(({ nodeId }) => nodeId)).size === set.length, 'lost-voter-leaves-first', detail);
    invariant(gained >= 0 || voterCount >= this.votersMin || !this.hasGrown, 'never-below-wanted-voters', detail);
    invariant(gained === 0 || after.members.length === before.members.length, 'demoted-before-erased', detail);
  }
}
