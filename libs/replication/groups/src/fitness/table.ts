import { Probation } from '@synod/runtime';
import type { NodeId } from '../api';
import type { Echo, FitnessFlags } from '../links/peer-messages';
import { Lapses, type Symptom } from './lapses';

/** Duration of a write to the log after which the disk counts as hung. A disk that is merely slow is quicker. */
export const HUNG_US = 5_000_000;
/** Duration of a sync from which a leader should not be needed for every quorum. */
const SLOW_US = 500_000;
/** First probation of a link that has caused a hand-over. A broken link may carry the start of each connection. */
const LINK_PROBATION_US = 5_000_000;
/** First probation of an unsteady peer. It outlasts the good phase of most machines that come and go. */
const PEER_PROBATION_US = 10_000_000;
/** Number of nodes that must find a peer unsteady. One alone may be the other end of a bad link. */
const WITNESSES = 2;
/** Most peers that a heartbeat names in one list. */
const NAMED_MAX = 32;

/** Facts about this node and its links at one heartbeat. */
export interface Observation {
  readonly syncTime: { readonly us: number; readonly stalledUs: number };
  /** See `LocalHealth`. */
  readonly patienceUs: number;
  /** See `ServiceReach`. */
  readonly lacks: string | undefined;
  readonly isCordoned: boolean;
  readonly links: readonly Link[];
}

export interface Link {
  readonly nodeId: NodeId;
  /** Id of the peer's data folder while its heartbeats arrive; undefined while it is silent. */
  readonly heardAs: string | undefined;
  readonly hasRoute: boolean;
}

/** Peer that several nodes find unsteady. */
export interface SickPeer {
  readonly nodeId: NodeId;
  readonly symptom: Symptom;
}

/** Row of the table, as the judge reads it. */
export interface PeerRow extends Link {
  /** Flags in the peer's latest heartbeat. */
  readonly says: FitnessFlags;
  /** Whether a lapse has ended since the latest observation. */
  readonly hasNewLapse: boolean;
}

interface Row extends PeerRow {
  heardAs: string | undefined;
  hasRoute: boolean;
  says: FitnessFlags;
  hasFailedProbe: boolean;
  readonly lapses: Lapses;
  hasNewLapse: boolean;
  /** Runs while the link counts as broken, although it may work. */
  readonly linkProbation: Probation;
  /** Runs while this node finds the peer unsteady. */
  readonly peerProbation: Probation;
}

/**
 * All that a node knows and remembers about who can lead: its own observations, the results of its probes, and the flags of its peers.
 * The table does no I/O and reads no clock.
 */
export class FitnessTable {
  hasHungDisk = false;
  patienceUs = 0;
  /** Something that every leader needs and this node lacks, with the time since which it lacks anything. */
  lack: { readonly name: string; readonly sinceUs: number } | undefined;
  /** Time since which this node has been cut off from at least one peer. */
  cutOffSinceUs: number | undefined;
  /** Flags that this node sends to all peers. */
  own: FitnessFlags = {};
  /** Nodes that enough others find unsteady. This node may be among them. */
  sick: readonly NodeId[] = [];
  /** Whether this node's probe of the members has failed. */
  missesMembers = false;
  private readonly rows = new Map<NodeId, Row>();

  /** @param outageUs silence of a peer that counts as an outage */
  constructor(
    readonly self: NodeId,
    private readonly outageUs: number,
  ) {}

  peer(nodeId: NodeId): PeerRow | undefined {
    return this.rows.get(nodeId);
  }

  isHeard(nodeId: NodeId): boolean {
    return this.rows.get(nodeId)?.heardAs !== undefined;
  }

  /** Reports whether this node's calls do not reach a peer directly. */
  cannotCall(nodeId: NodeId): boolean {
    const row = this.rows.get(nodeId);
    return row !== undefined && (row.hasFailedProbe || !row.hasRoute);
  }

  /** Returns the flags for a heartbeat to a peer. */
  flagsFor(nodeId: NodeId): FitnessFlags {
    const cannotCall = this.cannotCall(nodeId);
    const cannotVote = this.hasHungDisk || !this.isHeard(nodeId);
    const findsSick = this.sick.includes(nodeId);
    return {
      ...this.own,
      ...(cannotCall && { cannotCall }),
      ...(cannotVote && { cannotVote }),
      ...(findsSick && { findsSick }),
    };
  }

  /** Returns the sick peers for which this node is a witness. */
  sickPeers(): SickPeer[] {
    return this.sick.flatMap((nodeId) => {
      const symptom = this.own.unsteady?.includes(nodeId) === true ? this.rowOf(nodeId).lapses.symptom : undefined;
      return symptom === undefined ? [] : { nodeId, symptom };
    });
  }

  recordConnection(nodeId: NodeId): void {
    this.rowOf(nodeId).lapses.recordConnection();
  }

  recordHeartbeat(nodeId: NodeId, heartbeat: FitnessFlags & Echo, nowUs: number): void {
    const row = this.rowOf(nodeId);
    row.says = heartbeat;
    if (row.lapses.recordHeartbeat(nowUs, heartbeat.sentUs, heartbeat)) row.hasNewLapse = true;
  }

  recordPeerProbe(nodeId: NodeId, hasFailed: boolean): void {
    this.rowOf(nodeId).hasFailedProbe = hasFailed;
  }

  /** Puts the broken links on probation, because they have caused a hand-over. */
  recordHandOver(nowUs: number): void {
    for (const nodeId of this.own.cutOff ?? []) this.rowOf(nodeId).linkProbation.recordFault(nowUs);
  }

  /** Enters an observation, and derives this node's flags. */
  observe(observation: Observation, nowUs: number): void {
    const { syncTime, patienceUs, isCordoned, links } = observation;
    this.enterLinks(links);
    this.hasHungDisk = syncTime.stalledUs >= HUNG_US;
    this.patienceUs = patienceUs;
    const name = this.findLack(observation);
    const cutOff = this.findCutOff(nowUs);
    const unsteady = this.findUnsteady(nowUs);
    this.lack = name === undefined ? undefined : { name, sinceUs: this.lack?.sinceUs ?? nowUs };
    this.cutOffSinceUs = cutOff.length === 0 ? undefined : (this.cutOffSinceUs ?? nowUs);
    this.own = {
      ...(name !== undefined && { unfit: true }),
      ...(cutOff.length > 0 && { cutOff: cutOff.slice(0, NAMED_MAX) }),
      ...(unsteady.length > 0 && { unsteady: unsteady.slice(0, NAMED_MAX) }),
      ...(isCordoned && { cordoned: true }),
      ...(patienceUs > 0 && { starved: true }),
    };
    this.sick = this.findSick();
  }

  private enterLinks(links: readonly Link[]): void {
    for (const { nodeId, heardAs, hasRoute } of links) {
      const row = this.rowOf(nodeId);
      row.heardAs = heardAs;
      row.hasRoute = hasRoute;
    }
    if (this.rows.size === links.length) return;
    const listed = new Set(links.map(({ nodeId }) => nodeId));
    for (const nodeId of this.rows.keys()) if (!listed.has(nodeId)) this.rows.delete(nodeId);
  }

  private findLack({ syncTime, lacks }: Observation): string | undefined {
    if (this.hasHungDisk) return 'a working disk';
    // Paxos replaces a slow leader only if the others form quorums without its vote. They cannot if it is cut off from one of them.
    if (syncTime.us >= SLOW_US && this.missesRunningPeer()) return 'a quick disk, or its links';
    return lacks ?? (this.missesMembers ? 'calls to most members' : undefined);
  }

  /** Reports whether a peer is silent although another one hears it. */
  private missesRunningPeer(): boolean {
    const heard = this.heardRows();
    const runs = (nodeId: NodeId): boolean => heard.some(({ says }) => says.cutOff?.includes(nodeId) !== true);
    return this.rows.keys().some((nodeId) => !this.isHeard(nodeId) && runs(nodeId));
  }

  /** Returns the peers whose links are broken or on probation. */
  private findCutOff(nowUs: number): NodeId[] {
    const cutOff: NodeId[] = [];
    for (const { nodeId, heardAs, says, linkProbation } of this.rows.values()) {
      const isBroken = heardAs === undefined || (says.cannotVote ?? says.cannotCall ?? this.cannotCall(nodeId));
      const isOnProbation = linkProbation.isRunning(nowUs);
      if (isBroken && isOnProbation) linkProbation.recordFault(nowUs);
      if (isBroken || isOnProbation) cutOff.push(nodeId);
    }
    return cutOff;
  }

  /** Returns the peers whose heartbeats have lately been far less regular than those of the others. */
  private findUnsteady(nowUs: number): NodeId[] {
    const unsteady: NodeId[] = [];
    for (const row of this.rows.values()) {
      if (row.hasNewLapse && this.standsOut(row, nowUs)) row.peerProbation.recordFault(nowUs);
      row.hasNewLapse = false;
      if (!row.peerProbation.isRunning(nowUs) || row.lapses.isGone(nowUs)) continue;
      // Silence is no health.
      if (row.heardAs === undefined) row.peerProbation.recordFault(nowUs);
      unsteady.push(row.nodeId);
    }
    return unsteady;
  }

  private standsOut(row: Row, nowUs: number): boolean {
    // A node that stalls itself is no witness. The peer may be short of processor time for the same reason.
    if (this.patienceUs >= this.outageUs) return false;
    const others = this.heardRows().flatMap((other) => (other === row ? [] : other.lapses));
    // A probation is a time of health, so one lapse restarts it.
    const needed = row.peerProbation.isRunning(nowUs) ? 'any' : 'many';
    return row.lapses.standsOut(others, Math.ceil(this.rows.size / 2), needed, nowUs);
  }

  private findSick(): NodeId[] {
    const reports = [{ nodeId: this.self, says: this.own }, ...this.heardRows()];
    const named = new Set(reports.flatMap(({ says }) => says.unsteady ?? []));
    const witnessesOf = (suspect: NodeId): NodeId[] =>
      reports.flatMap(({ nodeId, says }) => (says.unsteady?.includes(suspect) === true ? nodeId : []));
    // Behind a bad link between two zones, each side names the other.
    const isCredible = (witness: NodeId): boolean => witnessesOf(witness).length < WITNESSES;
    const sick = new Set(
      named.values().filter((suspect) => witnessesOf(suspect).filter(isCredible).length >= WITNESSES),
    );
    // A sick node may seldom hear two witnesses at once.
    if (reports.some(({ says }) => says.findsSick)) sick.add(this.self);
    return [...sick].sort();
  }

  private heardRows(): Row[] {
    return [...this.rows.values()].filter(({ heardAs }) => heardAs !== undefined);
  }

  private rowOf(nodeId: NodeId): Row {
    return this.rows.getOrInsertComputed(nodeId, () => ({
      nodeId,
      heardAs: undefined,
      hasRoute: true,
      says: {},
      hasFailedProbe: false,
      lapses: new Lapses(this.outageUs),
      hasNewLapse: false,
      linkProbation: new Probation(LINK_PROBATION_US),
      peerProbation: new Probation(PEER_PROBATION_US),
    }));
  }
}
