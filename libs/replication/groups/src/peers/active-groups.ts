import type { GroupId, NodeId } from '../api';
import type { HostedGroup } from '../hosted-group';

type Group = HostedGroup<unknown>;

/** Time without an input after which a group may rest. */
const REST_AFTER_US = 60_000_000;

/**
 * Groups that heartbeats, ticks and flushes visit. The other groups rest: their node watches only the nodes of their leaders.
 * Rest is local bookkeeping. The replica and its peers know nothing of it, and any input ends it.
 */
export class ActiveGroups {
  readonly groups = new Map<GroupId, Group>();
  /** Time of the first heartbeat after each active group's latest input. */
  private readonly quietSinceUs = new Map<Group, number | undefined>();
  /** Resting followers, by the node of their leader. */
  private readonly followers = new Map<NodeId, Set<Group>>();

  /** @param resumed called when a follower ends its rest */
  constructor(private readonly resumed: (group: Group) => void) {}

  /** Nodes that lead a resting follower. */
  get leaders(): Iterable<NodeId> {
    return this.followers.keys();
  }

  /** Makes a group active. Must precede each step, because a step may change the leader. */
  touch(group: Group): void {
    this.quietSinceUs.set(group, undefined);
    const { group: id } = group.options.bootstrap;
    if (this.groups.has(id)) return;
    this.groups.set(id, group);
    if (this.unlist(group)) this.resumed(group);
  }

  touchFollowersOf(leader: NodeId): void {
    for (const group of this.followers.get(leader) ?? []) this.touch(group);
    this.followers.delete(leader);
  }

  /** Reports whether a group has had no input for long enough to rest. */
  isQuiet(group: Group, nowUs: number): boolean {
    const sinceUs = this.quietSinceUs.get(group) ?? nowUs;
    this.quietSinceUs.set(group, sinceUs);
    return nowUs - sinceUs >= REST_AFTER_US;
  }

  rest(group: Group): void {
    this.remove(group);
    const leader = group.leaderNode();
    if (leader === undefined || group.replica.role === 'leader') return;
    this.followers.set(leader, (this.followers.get(leader) ?? new Set<Group>()).add(group));
  }

  remove(group: Group): void {
    this.groups.delete(group.bootstrap.group);
    this.quietSinceUs.delete(group);
    this.unlist(group);
  }

  private unlist(group: Group): boolean {
    return this.followers.get(group.leaderNode() ?? '')?.delete(group) === true;
  }
}
