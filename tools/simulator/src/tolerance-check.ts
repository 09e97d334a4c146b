import type { GroupConfiguration, GroupId, GroupMember } from '@synod/groups';
import { invariant } from '@synod/invariant';

/** Facts about a simulated cluster that its logs do not show. */
export interface ClusterFacts {
  /** Reports whether a member's disk no longer exists. */
  isDestroyed(member: GroupMember): boolean;
  /** Reports whether a group may lose fault tolerance when the given voters leave, for example because the operator has asked for it. */
  mayShrink(leaving: readonly GroupMember[]): boolean;
}

/**
 * Checks the invariant `tolerance-never-drops` on every chosen configuration: a group survives at least as many further failures as with
 * the configuration before. This must hold with the disks that really exist, and also if every voter that seems lost comes back.
 */
export class ToleranceCheck {
  private readonly configurations = new Map<GroupId, GroupConfiguration>();

  constructor(private readonly facts: ClusterFacts) {}

  started(group: GroupId, configuration: GroupConfiguration): void {
    if (!this.configurations.has(group)) this.configurations.set(group, configuration);
  }

  chosen(group: GroupId, after: GroupConfiguration): void {
    const before = this.configurations.get(group) ?? after;
    this.configurations.set(group, after);
    const leaving = votersOf(before).filter((voter) => !includes(voterSets(after).at(-1) ?? [], voter));
    if (this.facts.mayShrink(leaving)) return;
    // No leader can know whether a new voter loses its disk while the change is being chosen.
    const isDestroyed = (voter: GroupMember): boolean =>
      includes(votersOf(before), voter) && this.facts.isDestroyed(voter);
    for (const hasFailed of [() => false, isDestroyed]) {
      invariant(
        toleranceOf(after, hasFailed) >= toleranceOf(before, hasFailed),
        'tolerance-never-drops',
        () => `${group}: from ${membersText(before)} to ${membersText(after)}`,
      );
    }
  }
}

/** Returns the old and the new voters of a configuration. A quorum needs a majority of both. They differ only if it is joint. */
export function voterSets(configuration: GroupConfiguration): GroupMember[][] {
  const voters = votersOf(configuration);
  return [
    voters.filter(({ joint }) => joint !== 'promoted'),
    voters.filter(({ joint }) => joint !== 'demoted' && joint !== 'removed'),
  ];
}

export function membersText({ members }: GroupConfiguration): string {
  return members
    .map(({ replicaId, incarnation, learner, joint }) => {
      const role = learner ? 'learner' : joint;
      return `${replicaId}:${incarnation}${role === undefined ? '' : ` (${role})`}`;
    })
    .join();
}

/** Returns the number of further voters that may fail, whichever they are. */
function toleranceOf(configuration: GroupConfiguration, hasFailed: (voter: GroupMember) => boolean): number {
  const spare = (voters: readonly GroupMember[]): number =>
    voters.filter((voter) => !hasFailed(voter)).length - (Math.floor(voters.length / 2) + 1);
  return Math.min(...voterSets(configuration).map(spare));
}

function votersOf({ members }: GroupConfiguration): GroupMember[] {
  return members.filter(({ learner }) => !learner);
}

function includes(members: readonly GroupMember[], { replicaId }: GroupMember): boolean {
  return members.some((member) => member.replicaId === replicaId);
}
