import { type Ballot, compareBallots } from '@synod/paxos';
import { type Clock, Patience, type Random } from '@synod/runtime';
import type { GroupId, NodeId } from '../api';
import type { HostedGroup } from '../hosted-group';
import type { LedGroup } from '../links/peer-messages';

/**
 * Time limit for a new leader to announce itself, as a multiple of the election timeout. A leader that misses this limit counts as failed.
 */
const UNLISTED_TIMEOUTS = 5;

/** Maximum time between a leader's exit and the next election, as a fraction of the election timeout. */
const EXIT_DELAY_SHARE = 1 / 20;
/** Maximum random delay before starting an election against a silent leader, as a fraction of the election timeout. */
const SILENT_DELAY_SHARE = 3 / 10;

/** Longest time by which a slow disk delays a campaign, as a multiple of the election timeout. */
const SLOW_DISK_TIMEOUTS = 5;

/** State of the failure detector for the leader of one group. */
interface LeaderWatch {
  /** Ballot of the last leader that reported leading this group. */
  listed: Ballot | undefined;
  /** Monotonic time at which the leader stopped claiming leadership of this group, in microseconds. */
  unlistedSinceUs: number | undefined;
  /** Time at which to start an election, in monotonic microseconds. Each message from the leader's node postpones it. */
  suspectAtUs: number;
}

/** Groups that a peer leads, according to its latest report. */
interface LedList {
  readonly version: number;
  readonly groups: ReadonlyMap<GroupId, Ballot>;
}

/**
 * Detects failed leaders. Each node sends heartbeats and a list of the groups that it leads (decision 0005).
 * - If a node exits or is silent for an election timeout, all groups on its list suspect their leader.
 * - If a node drops a group from its list, only that group suspects its leader.
 *
 * The election timeout grows for a peer that has been slow lately (`Patience`), and while this node is slow itself (`LocalHealth`).
 */
export class FailureDetector {
  private readonly lastMessageUs = new Map<NodeId, number>();
  private readonly patiences = new Map<NodeId, Patience>();
  private readonly ledGroups = new Map<NodeId, LedList>();
  private readonly watches = new WeakMap<HostedGroup<unknown>, LeaderWatch>();

  constructor(
    private readonly self: NodeId,
    private readonly electionTimeoutUs: number,
    private readonly ports: { readonly clock: Clock; readonly random: Random },
    private readonly syncTime: { readonly us: number },
    private readonly health: { readonly patienceUs: number },
    private readonly fitness: { readonly sick: readonly NodeId[] },
  ) {}

  /**
   * Starts monitoring the leader of a group.
   * @param impatient true to start an election immediately; false to wait for a random delay first
   */
  watch(group: HostedGroup<unknown>, impatient: boolean): void {
    const now = this.ports.clock.monotonicUs();
    const suspectAtUs = impatient ? now : now + this.delayUs();
    this.watches.set(group, { listed: undefined, unlistedSinceUs: undefined, suspectAtUs });
  }

  /** Records a new connection. The silence before it does not count as slowness, because the peer may have restarted. */
  recordConnection(nodeId: NodeId): void {
    const { clock } = this.ports;
    this.lastMessageUs.set(nodeId, clock.monotonicUs());
    if (!this.patiences.has(nodeId)) this.patiences.set(nodeId, new Patience(clock, this.electionTimeoutUs));
  }

  recordMessage(nodeId: NodeId): void {
    const nowUs = this.ports.clock.monotonicUs();
    this.patiences.get(nodeId)?.recordDelay(nowUs - (this.lastMessageUs.get(nodeId) ?? nowUs));
    this.lastMessageUs.set(nodeId, nowUs);
  }

  /** Returns the factor by which a replica stretches its time limits, because it has no majority without a slow peer. */
  slowness({ configuration }: HostedGroup<unknown>): number {
    const nowUs = this.ports.clock.monotonicUs();
    const voters = configuration.members.filter(({ learner }) => !learner);
    const limitsUs: number[] = [];
    for (const { nodeId = '' } of voters) {
      const limitUs = this.silenceLimitUs(nodeId);
      if (nowUs - (this.lastMessageUs.get(nodeId) ?? -Infinity) < limitUs) limitsUs.push(limitUs);
    }
    const peersNeeded = voters.length >> 1;
    return (limitsUs.sort((a, b) => a - b)[peersNeeded - 1] ?? this.electionTimeoutUs) / this.electionTimeoutUs;
  }

  /** Records that a peer's process has exited, so that the failure detector treats the peer as unresponsive. */
  recordExit(nodeId: NodeId): void {
    this.lastMessageUs.delete(nodeId);
  }

  /**
   * Schedules an early election because the leader's process has exited.
   * @returns delay until the election, in microseconds
   */
  suspectSoon(group: HostedGroup<unknown>): number {
    const delayUs = this.ports.random.below(this.electionTimeoutUs * EXIT_DELAY_SHARE);
    const watch = this.watches.get(group);
    // Each refused connection reports the exit again, and must not restart the wait of a slow disk.
    if (watch !== undefined) watch.suspectAtUs = Math.min(watch.suspectAtUs, this.ports.clock.monotonicUs() + delayUs);
    return delayUs;
  }

  /** Reports whether a message from a peer arrived within the last election timeout. */
  isResponsive(nodeId: NodeId): boolean {
    const lastUs = this.lastMessageUs.get(nodeId) ?? -Infinity;
    return this.ports.clock.monotonicUs() - lastUs < this.electionTimeoutUs;
  }

  /** Forgets which groups a peer leads. Called for each new connection, because the peer may have restarted. */
  forgetLedGroups(nodeId: NodeId): void {
    this.ledGroups.delete(nodeId);
  }

  /** Reports whether this node's copy of a peer's list of led groups has the given version. */
  hasLedGroups(nodeId: NodeId, version: number): boolean {
    return this.ledGroups.get(nodeId)?.version === version;
  }

  setLedGroups(nodeId: NodeId, version: number, led: readonly LedGroup[]): void {
    this.ledGroups.set(nodeId, { version, groups: new Map(led.map(({ group, ballot }) => [group, ballot])) });
  }

  /** Reports whether the replica should start an election now. After returning true, it returns false for a random backoff period. */
  suspects(group: HostedGroup<unknown>, now: number): boolean {
    const watch = this.watches.get(group);
    if (watch === undefined) return false;
    if (group.replica.role === 'leader') {
      // A leader that steps down for its slow disk must wait from then on. Its late prepare would depose its successor.
      watch.suspectAtUs = now;
      return false;
    }
    const leader = group.leaderNode();
    if (leader !== undefined && leader !== this.self) {
      const hasStopped = this.hasStoppedLeading(group, watch, leader, now);
      const silentUs = now - (this.lastMessageUs.get(leader) ?? -Infinity);
      if (!hasStopped && silentUs < this.silenceLimitUs(leader)) {
        this.postpone(group, now);
        return false;
      }
    }
    if (now < watch.suspectAtUs + this.slowDiskUs()) return false;
    watch.suspectAtUs = now + this.delayUs();
    watch.unlistedSinceUs = undefined;
    return true;
  }

  /**
   * Reports whether an election may soon be due, so that `suspects` must be asked often. A leader is beyond doubt if its node lists the
   * group under the known ballot, and has sent a message within half an election timeout.
   */
  doubts(group: HostedGroup<unknown>, now: number): boolean {
    const { role, leaderBallot } = group.replica;
    if (role === 'leader') return false;
    const leader = group.leaderNode();
    if (leader === undefined || leaderBallot === undefined) return true;
    const listed = this.ledGroups.get(leader)?.groups.get(group.bootstrap.group);
    if (listed === undefined || compareBallots(listed, leaderBallot) !== 0) return true;
    return this.isLate(leader, now);
  }

  /** Reports whether a peer has been silent for half an election timeout. */
  isLate(nodeId: NodeId, now: number): boolean {
    return now - (this.lastMessageUs.get(nodeId) ?? -Infinity) >= this.electionTimeoutUs / 2;
  }

  /** Draws a new delay before a campaign, for a group whose leader was alive until now. */
  postpone(group: HostedGroup<unknown>, now: number): void {
    const watch = this.watches.get(group);
    if (watch !== undefined) watch.suspectAtUs = now + this.delayUs() - this.electionTimeoutUs;
  }

  /** Returns the length of the silence after which a peer counts as dead. */
  private silenceLimitUs(nodeId: NodeId): number {
    // Patience saves needless elections. An election that replaces a sick leader is not needless.
    const earnedUs = this.fitness.sick.includes(nodeId) ? 0 : (this.patiences.get(nodeId)?.extraUs ?? 0);
    return this.electionTimeoutUs + Math.max(this.health.patienceUs, earnedUs);
  }

  /** Reports whether the presumed leader has stepped down. Decides from the list of led groups that the leader's node last reported. */
  private hasStoppedLeading(group: HostedGroup<unknown>, watch: LeaderWatch, leader: NodeId, now: number): boolean {
    const believed = group.replica.leaderBallot;
    if (believed === undefined) return false;
    const listed = this.ledGroups.get(leader)?.groups.get(group.bootstrap.group);
    if (listed !== undefined) watch.unlistedSinceUs = undefined;
    else if (now - (watch.unlistedSinceUs ??= now) > UNLISTED_TIMEOUTS * this.silenceLimitUs(leader)) return true;
    if (listed !== undefined && compareBallots(listed, believed) === 0) {
      watch.listed = believed;
      return false;
    }
    // A new leader reports the group only after phase 1, so a missing entry alone proves nothing. If the entry was in the list and has
    // disappeared, the node no longer leads the group.
    return watch.listed !== undefined && compareBallots(watch.listed, believed) === 0;
  }

  /**
   * Returns the time by which a slow disk delays this node's campaigns. A member with a faster disk then wins. If all disks are slow, a
   * candidate gets the time for its syncs.
   */
  private slowDiskUs(): number {
    const { us } = this.syncTime;
    return 2 * us < this.electionTimeoutUs ? 0 : Math.min(2 * us, SLOW_DISK_TIMEOUTS * this.electionTimeoutUs);
  }

  /** Returns a random delay before a campaign, so that two candidates rarely compete. */
  private delayUs(): number {
    return this.electionTimeoutUs + this.ports.random.below(this.electionTimeoutUs * SILENT_DELAY_SHARE);
  }
}
