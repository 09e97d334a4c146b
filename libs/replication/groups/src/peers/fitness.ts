import type { Clock, Log, Probes } from '@synod/runtime';
import type { GroupConfiguration, GroupMember, NodeId } from '../api';
import type { HostedGroup } from '../hosted-group';
import type { FitnessFlags } from '../links/peer-messages';
import type { ServiceReach } from '../options';

/**
 * Time for which a leader cannot serve before it hands over. Meanwhile a relay may be found, or the peers may find
 * that they cannot serve either.
 */
const HAND_OVER_US = 3_000_000;
/** Extra time before a hand-over, as a multiple of `LocalHealth.patienceUs`. The cause may be that this node is starved. */
const PATIENCE_FACTOR = 6;
/** Pause between two tries to hand over. A transfer ends within an election timeout. */
const RETRY_US = 1_250_000;
/** Duration of a write to the log after which the disk counts as hung. A disk that is merely slow is quicker. */
const HUNG_US = 5_000_000;
/** Duration of a sync from which a leader should not be needed for every quorum. */
const SLOW_US = 500_000;
/** Time for which a link that has caused a hand-over must work before it counts again. A broken link may carry the start of each connection. */
const PROBATION_US = 5_000_000;
const CUT_OFF_MAX = 32;

const NO_FLAGS: FitnessFlags = {};

type Group = HostedGroup<unknown>;

interface Node {
  readonly groups: ReadonlyMap<string, Group>;
  readonly syncTime: { readonly us: number; readonly stalledUs: number };
  readonly health: { readonly patienceUs: number };
  isResponsive(nodeId: NodeId, incarnation?: string): boolean;
  /** Returns the peers whose heartbeats do not arrive. */
  silent(): NodeId[];
}

/**
 * Keeps leaderships away from a node that Paxos takes for healthy, but that could serve nobody. A node is _unfit_ to lead
 * - any group, if its service lacks something that every leader needs, if its disk hangs, or if it has a slow disk and a broken link
 * - one group, if it cannot exchange calls with a majority of that group's voters
 *
 * Invariant `unfit-leader-hands-over`: an unfit leader transfers the leadership to a fit voter. Invariant `unfit-node-gets-nothing-back`:
 * nobody transfers one to an unfit node, which heartbeats reveal. If all voters are unfit, as while the oracle is down, no leadership moves.
 */
export class Fitness {
  /** Whether the disk hung at the latest heartbeat. */
  hasHungDisk = false;
  /** Flags in the latest heartbeat of each peer that has set any. */
  private readonly flags = new Map<NodeId, FitnessFlags>();
  /** Flags that this node sends to all peers. */
  private own = NO_FLAGS;
  /** Times of the next hand-over because this node lacks something, and because it is cut off from any peer; undefined while it is not so. */
  private lackDueUs: number | undefined;
  private cutOffDueUs: number | undefined;
  /** Peers whose links have caused a hand-over, with the time at which each was last cut off. */
  private readonly probation = new Map<NodeId, number>();

  constructor(
    private readonly ports: { readonly clock: Clock; readonly log: Log; readonly probes: Probes },
    private readonly node: Node,
    private readonly service: ServiceReach | undefined,
  ) {}

  /** Reports whether a peer is fit to lead a group, and would hear of a transfer from this node. */
  mayLead(nodeId: NodeId, configuration: GroupConfiguration): boolean {
    if (this.flags.get(nodeId)?.cannotVote === true) return false;
    const { unfit, cutOff = [] } = this.flags.get(nodeId) ?? NO_FLAGS;
    return unfit !== true && hasMajority(configuration, (voter) => !cutOff.includes(voter));
  }

  /** Reports whether a peer is cut off from a node that this one reaches. */
  reachesLess(nodeId: NodeId): boolean {
    const { cutOff = [] } = this.flags.get(nodeId) ?? NO_FLAGS;
    return cutOff.some((other) => this.node.isResponsive(other) && this.own.cutOff?.includes(other) !== true);
  }

  /** Returns the flags for a heartbeat to a peer. */
  flagsFor(nodeId: NodeId): FitnessFlags {
    const cannotCall = this.service?.cannotCall(nodeId) === true;
    const cannotVote = this.hasHungDisk || !this.node.isResponsive(nodeId);
    return { ...this.own, ...(cannotCall && { cannotCall }), ...(cannotVote && { cannotVote }) };
  }

  received(nodeId: NodeId, { unfit, cannotCall, cannotVote, cutOff }: FitnessFlags): void {
    const before = this.flags.get(nodeId) ?? NO_FLAGS;
    if (unfit && before.unfit !== true) this.service?.peerBecameUnfit?.();
    for (const other of cutOff ?? [])
      if (before.cutOff?.includes(other) !== true) this.service?.peerBecameCutOff?.(other);
    if (unfit ?? cannotCall ?? cannotVote ?? cutOff) this.flags.set(nodeId, { unfit, cannotCall, cannotVote, cutOff });
    else this.flags.delete(nodeId);
  }

  /** Decides whether this node is fit, and hands over if that is due. Called before each round of heartbeats. */
  update(connected: readonly NodeId[]): void {
    this.checkDisk();
    const lacks = this.lacksDisk(connected) ?? this.service?.lacks?.();
    const oneWay = connected.filter(this.isOneWay);
    const withoutVote = connected.filter((nodeId) => this.flags.get(nodeId)?.cannotVote);
    const cutOff = this.withProbation([...oneWay, ...withoutVote, ...this.node.silent()]).slice(0, CUT_OFF_MAX);
    this.own = { ...(lacks !== undefined && { unfit: true }), ...(cutOff.length > 0 && { cutOff }) };
    if (lacks === undefined && cutOff.length === 0) {
      this.lackDueUs = this.cutOffDueUs = undefined;
      return;
    }
    const nowUs = this.ports.clock.monotonicUs();
    // Each cause has its own time, so that a second one does not put off the hand-over for the first.
    this.lackDueUs = lacks === undefined ? undefined : (this.lackDueUs ?? nowUs + HAND_OVER_US);
    this.cutOffDueUs = cutOff.length === 0 ? undefined : (this.cutOffDueUs ?? nowUs + HAND_OVER_US);
    const isDue = (dueUs = Infinity): boolean => nowUs >= dueUs + PATIENCE_FACTOR * this.node.health.patienceUs;
    const led = (): Group[] => [...this.node.groups.values()].filter(({ leads }) => leads);
    const retryUs = nowUs + RETRY_US;
    if (lacks !== undefined && isDue(this.lackDueUs)) {
      this.lackDueUs = retryUs;
      this.cutOffDueUs &&= Math.max(this.cutOffDueUs, retryUs);
      this.handOver(led(), lacks);
    } else if (isDue(this.cutOffDueUs)) {
      this.cutOffDueUs = retryUs;
      const unserved = led().filter((group) => !this.reachesMajority(group, cutOff));
      if (!this.handOver(unserved, 'calls to and from a majority')) return;
      this.lackDueUs &&= Math.max(this.lackDueUs, retryUs);
      for (const nodeId of cutOff) this.probation.set(nodeId, nowUs);
    }
  }

  /** Returns the peers that are cut off now, and those whose probation has not ended. */
  private withProbation(cutOff: readonly NodeId[]): NodeId[] {
    for (const [nodeId, lastUs] of this.probation) {
      const nowUs = this.ports.clock.monotonicUs();
      if (cutOff.includes(nodeId)) this.probation.set(nodeId, nowUs);
      else if (nowUs - lastUs >= PROBATION_US) this.probation.delete(nodeId);
    }
    return [...new Set([...cutOff, ...this.probation.keys()])];
  }

  /** Paxos replaces a slow leader only if the others form quorums without its vote. They cannot if it is cut off from one of them. */
  private lacksDisk(connected: readonly NodeId[]): string | undefined {
    if (this.hasHungDisk) return 'a working disk';
    if (this.node.syncTime.us < SLOW_US) return undefined;
    const heard = connected.filter((nodeId) => this.node.isResponsive(nodeId));
    const runs = (silent: NodeId): boolean =>
      heard.some((peer) => this.flags.get(peer)?.cutOff?.includes(silent) !== true);
    return this.node.silent().some(runs) ? 'a quick disk, or its links' : undefined;
  }

  private checkDisk(): void {
    const hangs = this.node.syncTime.stalledUs >= HUNG_US;
    if (hangs === this.hasHungDisk) return;
    this.hasHungDisk = hangs;
    if (hangs) this.ports.log.warn('the disk hangs: a write to the log has not ended', { ms: HUNG_US / 1_000 });
    this.service?.diskChanged?.();
  }

  /** Reports whether the calls between this node and a peer fail in either direction. */
  private readonly isOneWay = (nodeId: NodeId): boolean =>
    this.node.isResponsive(nodeId) &&
    (this.flags.get(nodeId)?.cannotCall === true || this.service?.cannotCall(nodeId) === true);

  private reachesMajority({ configuration }: Group, cutOff: readonly NodeId[]): boolean {
    return hasMajority(configuration, (voter) => !cutOff.includes(voter));
  }

  /** Returns whether any group had a successor. */
  private handOver(groups: readonly Group[], lacks: string): boolean {
    let count = 0;
    for (const group of groups) {
      const successors = this.successors(group);
      const to = successors[count % successors.length]?.nodeId;
      if (to !== undefined) {
        void group.transferLeadership(to).then(() => this.resignWithoutQuorum(group));
        count++;
      }
      // A leader without timestamps or clients proposes nothing, and so would never notice that it has lost its majority.
      else if (!this.reachesMajority(group, this.own.cutOff ?? [])) void group.quorumBarrier();
    }
    if (count === 0) return false;
    this.ports.log.warn('this node cannot serve as a leader, and hands over', { lacks, groups: count });
    this.ports.probes.sometimes('unfit-leader-handed-over');
    return true;
  }

  /** A transfer waits for the open proposals. Those may lack votes for good, although a majority answers, if a disk hangs. */
  private resignWithoutQuorum(group: Group): void {
    const mayWaitForEver = this.hasHungDisk || !this.reachesMajority(group, this.own.cutOff ?? []);
    if (group.leads && mayWaitForEver) group.push({ kind: 'resign' });
  }

  /** Returns the fit voters that have the longest log. */
  private successors(group: Group): GroupMember[] {
    const { configuration, self } = group;
    const fit = configuration.members.filter(
      ({ replicaId, learner, nodeId = '', incarnation }) =>
        !learner &&
        replicaId !== self.replicaId &&
        this.node.isResponsive(nodeId, incarnation) &&
        this.mayLead(nodeId, configuration),
    );
    const progressOf = ({ replicaId }: GroupMember): number => group.progressOf(replicaId) ?? 0;
    const longest = Math.max(...fit.map(progressOf));
    return fit.filter((voter) => progressOf(voter) === longest);
  }
}

function hasMajority({ members }: GroupConfiguration, counts: (voter: NodeId) => boolean): boolean {
  const voters = members.filter(({ learner }) => !learner);
  return 2 * voters.filter(({ nodeId = '' }) => counts(nodeId)).length > voters.length;
}
