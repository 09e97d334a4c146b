import { voters } from '@synod/paxos';
import type { Clock, Log, Probes } from '@synod/runtime';
import type { NodeId } from '../api';
import type { HostedGroup } from '../hosted-group';
import type { FitnessFlags } from '../links/peer-messages';
import type { ServiceReach } from '../options';

/**
 * Time for which a node is unfit before it hands over, and between two tries. Meanwhile a relay may be found, or the peers may find that
 * they are unfit too.
 */
const HAND_OVER_US = 3_000_000;

/** Duration of a write to the log after which the disk counts as hung. A disk that is merely slow is quicker. */
const HUNG_US = 5_000_000;

const NO_FLAGS: FitnessFlags = {};

type Group = HostedGroup<unknown>;

interface Node {
  readonly groups: ReadonlyMap<string, Group>;
  readonly syncTime: { readonly runningUs: number };
  isResponsive(nodeId: NodeId, incarnation?: string): boolean;
}

/**
 * Keeps leaderships away from a node that Paxos takes for healthy, but that could serve nobody. A node is _unfit_ if its service lacks
 * something that every leader needs, if it hears a majority of a group but cannot exchange calls with one, or if its disk hangs. Heartbeats
 * tell the peers.
 *
 * Invariant `unfit-leader-hands-over`: an unfit node transfers its leaderships to fit voters. Invariant `unfit-node-gets-nothing-back`:
 * nobody transfers one to an unfit node. If all nodes are unfit, as while the oracle is down, no leadership moves.
 */
export class Fitness {
  /** Flags in the latest heartbeat of each peer that has set any. */
  private readonly flags = new Map<NodeId, FitnessFlags>();
  /** Whether the disk hung at the latest heartbeat. A leader with such a disk steps down by the rule of the Paxos core. */
  hasHungDisk = false;
  /** Time of the next hand-over; undefined while this node reaches all that it needs. */
  private handOverAtUs: number | undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly log: Log; readonly probes: Probes },
    private readonly node: Node,
    private readonly service: ServiceReach | undefined,
  ) {}

  get isFit(): boolean {
    return this.handOverAtUs === undefined && !this.hasHungDisk;
  }

  /** Reports whether a peer takes itself for fit. A peer of an earlier release always does. */
  isPeerFit(nodeId: NodeId): boolean {
    return this.flags.get(nodeId)?.unfit !== true;
  }

  /** Returns the flags for a heartbeat to a peer. */
  flagsFor(nodeId: NodeId): FitnessFlags {
    const cannotCall = this.service?.cannotCall(nodeId) === true;
    if (this.isFit && !cannotCall) return NO_FLAGS;
    return { ...(!this.isFit && { unfit: true }), ...(cannotCall && { cannotCall }) };
  }

  received(nodeId: NodeId, { unfit, cannotCall }: FitnessFlags): void {
    if (unfit && this.isPeerFit(nodeId)) this.service?.peerBecameUnfit?.();
    if (unfit ?? cannotCall) this.flags.set(nodeId, { unfit, cannotCall });
    else this.flags.delete(nodeId);
  }

  /** Decides whether this node is fit, and hands over if that is due. Called before each round of heartbeats. */
  update(connected: readonly NodeId[]): void {
    const diskHangs = this.node.syncTime.runningUs >= HUNG_US;
    if (diskHangs !== this.hasHungDisk) {
      this.hasHungDisk = diskHangs;
      if (diskHangs) this.ports.log.warn('the disk hangs: a write to the log has not ended', { ms: HUNG_US / 1_000 });
      this.service?.diskChanged?.();
    }
    const reason = this.service?.lacks?.() ?? this.lacksCalls(connected);
    if (reason === undefined) {
      this.handOverAtUs = undefined;
      return;
    }
    const nowUs = this.ports.clock.monotonicUs();
    if (nowUs < (this.handOverAtUs ??= nowUs + HAND_OVER_US)) return;
    this.handOverAtUs = nowUs + HAND_OVER_US;
    this.handOver(reason);
  }

  private lacksCalls(connected: readonly NodeId[]): string | undefined {
    if (!connected.some(this.isOneWay)) return undefined;
    for (const group of this.node.groups.values()) {
      const heard = this.heardVoters(group).map(({ nodeId = '' }) => nodeId);
      const peersNeeded = voters(group.configuration).length >> 1;
      const callable = heard.filter((nodeId) => !this.isOneWay(nodeId));
      if (heard.length >= peersNeeded && callable.length < peersNeeded) return 'calls to and from a majority';
    }
    return undefined;
  }

  private readonly isOneWay = (nodeId: NodeId): boolean =>
    this.flags.get(nodeId)?.cannotCall === true || this.service?.cannotCall(nodeId) === true;

  private handOver(lacks: string): void {
    let count = 0;
    for (const group of this.node.groups.values()) {
      if (!group.leads) continue;
      const progressOf = ({ replicaId }: { replicaId: number }): number => group.progressOf(replicaId) ?? 0;
      const fit = this.heardVoters(group).filter(({ nodeId = '' }) => this.isPeerFit(nodeId));
      const best = Math.max(...fit.map(progressOf));
      const ready = fit.filter((voter) => progressOf(voter) === best);
      const to = ready[count % ready.length]?.nodeId;
      if (to === undefined) continue;
      void group.transferLeadership(to);
      count++;
    }
    if (count === 0) return;
    this.ports.log.warn('this node cannot serve as a leader, and hands over', { lacks, groups: count });
    this.ports.probes.sometimes('unfit-leader-handed-over');
  }

  private heardVoters({ configuration, self }: Group): Group['configuration']['members'] {
    return configuration.members.filter(
      ({ replicaId, learner, nodeId = '', incarnation }) =>
        !learner && replicaId !== self.replicaId && this.node.isResponsive(nodeId, incarnation),
    );
  }
}
