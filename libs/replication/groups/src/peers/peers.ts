import { Ticker, type Traffic } from '@synod/runtime';
import type { Envelope, Message, ReplicaId } from '@synod/paxos';
import type { GroupId, NodeId } from '../api';
import { ActiveGroups } from './active-groups';
import type { Room } from './room';
import { FailureDetector } from './failure-detector';
import { Fitness } from '../fitness/fitness';
import { LocalHealth } from './local-health';
import { PeerRoundTrips } from './peer-round-trips';
import type { HostedGroup } from '../hosted-group';
import type { LogArchives } from '../moves/log-archives';
import { quietHeartbeatUs, type ReplicaHostOptions, type ReplicaHostPorts, type ReplicationTimes } from '../options';
import { PeerLinks, type Peer, type PeerEvents } from '../links/peer-link';
import type { LedGroup, PeerMessage } from '../links/peer-messages';

/** Parts of a node that `Peers` uses. */
interface Node {
  readonly groups: ReadonlyMap<GroupId, HostedGroup<unknown>>;
  readonly archives: Pick<LogArchives, 'page' | 'isDoneWith'>;
  readonly syncTime: { readonly us: number; readonly longestUs: number; readonly stalledUs: number };
  readonly room: Pick<Room, 'isFull' | 'lacks' | 'peerReported' | 'admit'>;
  /** Reports whether the backlog of disk writes is small enough to accept more log entries. */
  hasRoom(): boolean;
  /** Permanently stops a replica that was removed from its group. */
  destroy(group: HostedGroup<unknown>): void;
}

/**
 * Handles a node's communication with its peers, and starts an election when a group's leader fails. All groups on the node share one
 * `Peers` object.
 */
export class Peers {
  readonly roundTrips: PeerRoundTrips;
  readonly fitness: Fitness;
  readonly active = new ActiveGroups((group) => this.failures.postpone(group, this.ports.clock.monotonicUs()));
  private readonly ports: ReplicaHostPorts;
  private readonly links: PeerLinks;
  private readonly failures: FailureDetector;
  private readonly health: LocalHealth;
  /** Version of the list of groups that this node leads. Increases whenever the list changes. */
  private ledVersion = 1;
  private readonly sentLedVersion = new Map<NodeId, number>();
  /** Source of heartbeats; undefined before `start`. */
  private ticker: Ticker | undefined;
  private stopped = false;

  constructor(
    { identity, peerProtocol, ports, release, service }: ReplicaHostOptions,
    private readonly times: ReplicationTimes,
    private readonly node: Node,
  ) {
    this.ports = ports;
    this.roundTrips = new PeerRoundTrips(ports.clock);
    this.health = new LocalHealth(quietHeartbeatUs(times), times.electionTimeoutUs);
    this.fitness = new Fitness(
      ports,
      {
        ...node,
        nodeId: identity.nodeId,
        electionTimeoutUs: times.electionTimeoutUs,
        health: this.health,
        peers: () => [...new Set([...this.links.knownNodes(), ...this.links.connectedNodes()])],
        heardAs: (nodeId) => (this.isResponsive(nodeId) ? this.links.peer(nodeId)?.incarnation : undefined),
      },
      service,
    );
    const events: PeerEvents = {
      connected: (peer) => this.connected(peer),
      received: (peer, message) => this.received(peer, message),
      processEnded: (nodeId) => this.peerEnded(nodeId),
    };
    this.links = new PeerLinks(identity, peerProtocol, ports, events, release);
    this.failures = new FailureDetector(
      identity.nodeId,
      times.electionTimeoutUs,
      ports,
      node.syncTime,
      this.health,
      this.fitness.table,
    );
  }

  /** Starts to send heartbeats and to watch the leaders. */
  start(): void {
    const { heartbeatUs } = this.times;
    // Elections begin at these ticks. With equal phases, two followers would often campaign at once.
    const phaseUs = this.ports.random.below(heartbeatUs);
    const periods = { busyUs: heartbeatUs, idleUs: quietHeartbeatUs(this.times), phaseUs };
    this.ticker = new Ticker(this.ports, periods, () => this.heartbeat());
    this.wake();
  }

  /** Brings the next heartbeat forward, because the leader of a group may have changed. */
  wake(): void {
    this.ticker?.wake();
  }

  setAddress(nodeId: NodeId, address: string): void {
    this.links.setAddress(nodeId, address);
  }

  forget(nodeId: NodeId): void {
    this.links.forget(nodeId);
  }

  address(nodeId: NodeId): string | undefined {
    return this.links.address(nodeId);
  }

  traffic(nodeId: NodeId): Traffic {
    return this.links.traffic(nodeId);
  }

  /**
   * Starts failure detection for a group's leader.
   * @param impatient whether to skip the random delay before starting an election
   */
  watch(group: HostedGroup<unknown>, impatient: boolean): void {
    this.active.touch(group);
    this.failures.watch(group, impatient);
    this.wake();
  }

  /**
   * Reports whether a node is connected and has sent a message within the last election timeout. An open connection alone proves nothing,
   * because it may stay open long after the other machine has failed.
   */
  isResponsive(nodeId: NodeId, incarnation?: string): boolean {
    const peer = this.links.peer(nodeId);
    if (peer === undefined || !this.failures.isResponsive(nodeId)) return false;
    return incarnation === undefined || incarnation === peer.incarnation;
  }

  /** Returns the peers whose heartbeats do not arrive. */
  silent(): NodeId[] {
    return this.links.knownNodes().filter((nodeId) => !this.isResponsive(nodeId));
  }

  /** Returns the factor by which a replica stretches its time limits for slow peers; at least 1. */
  slowness(group: HostedGroup<unknown>): number {
    return this.failures.slowness(group);
  }

  /**
   * Sends a message to another replica. If the peer is not connected or its queue is full, the message is lost. Paxos resends all messages
   * that it still needs.
   */
  send(group: HostedGroup<unknown>, { to, message }: Envelope): void {
    const nodeId = group.nodeOf(to);
    if (nodeId === undefined) return; // No node has joined as this member yet, or the member was removed.
    this.links.send(nodeId, { kind: 'group', group: group.bootstrap.group, from: group.self.replicaId, to, message });
  }

  /** Records that this node gained or lost leadership of a group. The next heartbeat sends peers the updated list of groups. */
  ledGroupsChanged(): void {
    this.ledVersion++;
    this.wake();
  }

  stop(): void {
    this.stopped = true;
    this.ticker?.stop();
    this.fitness.stop();
    this.links.stop();
  }

  /**
   * Sends heartbeats, and tells out-of-date peers which groups this node leads. Also starts an election in each group whose leader is
   * suspected.
   * @returns whether the leader of any group is in doubt
   */
  private heartbeat(): boolean {
    const connected = this.links.connectedNodes();
    this.roundTrips.update(connected);
    this.fitness.update();
    for (const nodeId of connected) {
      if (this.sentLedVersion.get(nodeId) !== this.ledVersion) this.sendLedGroups(nodeId);
      this.links.send(nodeId, {
        kind: 'heartbeat',
        ledVersion: this.ledVersion,
        ...(this.node.room.isFull && { full: true }),
        ...this.roundTrips.echoFor(nodeId),
        ...this.fitness.table.flagsFor(nodeId),
      });
    }
    const nowUs = this.ports.clock.monotonicUs();
    this.health.recordHeartbeat(nowUs);
    for (const leader of this.active.leaders)
      if (this.failures.isLate(leader, nowUs)) this.active.touchFollowersOf(leader);
    let hasDoubt = false;
    for (const group of this.active.groups.values()) {
      if (this.failures.suspects(group, nowUs)) group.push({ kind: 'leader-lost' });
      hasDoubt ||= this.failures.doubts(group, nowUs);
      if (this.active.isQuiet(group, nowUs) && this.mayRest(group, nowUs)) this.active.rest(group);
    }
    return hasDoubt;
  }

  private mayRest(group: HostedGroup<unknown>, nowUs: number): boolean {
    return !group.replica.needsTicks && !this.failures.doubts(group, nowUs) && this.node.archives.isDoneWith(group);
  }

  private connected(peer: Peer): void {
    this.active.touchFollowersOf(peer.nodeId);
    this.failures.recordConnection(peer.nodeId);
    this.roundTrips.connected(peer.nodeId);
    this.fitness.table.recordConnection(peer.nodeId);
    this.failures.forgetLedGroups(peer.nodeId);
    this.sentLedVersion.delete(peer.nodeId);
    this.wake();
  }

  /**
   * Starts elections in the groups that a peer leads, because the peer's process seems to have exited. A false alarm is harmless: members
   * reject an election as long as they receive the leader's heartbeats.
   */
  private peerEnded(nodeId: NodeId): void {
    this.failures.recordExit(nodeId);
    this.wake();
    this.active.touchFollowersOf(nodeId);
    for (const group of this.active.groups.values()) {
      if (group.leaderNode() !== nodeId) continue;
      this.ports.timers.after(this.failures.suspectSoon(group), () => this.suspect(group));
    }
  }

  private received(peer: Peer, message: PeerMessage): void {
    if (this.stopped) return;
    this.failures.recordMessage(peer.nodeId);
    switch (message.kind) {
      case 'hello':
        return;
      case 'heartbeat':
        this.roundTrips.received(peer.nodeId, message);
        this.node.room.peerReported(peer.nodeId, message);
        this.fitness.received(peer.nodeId, message);
        if (!this.failures.hasLedGroups(peer.nodeId, message.ledVersion)) {
          this.links.send(peer.nodeId, { kind: 'led-groups-request' });
        }
        return;
      case 'led-groups-request':
        return this.sendLedGroups(peer.nodeId);
      case 'led-groups':
        return this.receiveLedGroups(peer, message.version, message.groups);
      case 'group': {
        const group = this.node.groups.get(message.group);
        if (group === undefined || group.self.replicaId !== message.to) return; // A late message to a replica that is no longer on this node.
        if (!this.isFromMember(group, peer, message.from)) return;
        const admitted = this.node.room.admit(group, message.message);
        if (admitted !== undefined) this.deliver(group, message.from, admitted);
        return;
      }
      case 'removed': {
        const group = this.node.groups.get(message.group);
        if (group?.self.replicaId === message.replicaId) this.node.destroy(group);
      }
    }
  }

  private deliver(group: HostedGroup<unknown>, from: ReplicaId, message: Message): void {
    // A transfer costs several syncs here, and a leader with a slow disk would have to step down again.
    if (message.kind === 'take-over' && this.node.syncTime.longestUs > this.times.electionTimeoutUs) return;
    // No promise would follow. A candidate that needs this one would campaign for ever, and keep the others from electing anybody.
    if (message.kind === 'pre-vote' && this.fitness.table.hasHungDisk) return;
    const hasEntries = message.kind === 'accept' || message.kind === 'catch-up-reply';
    if (hasEntries && !this.node.hasRoom()) return this.ports.probes.sometimes('backlog-full');
    // Votes above a gap would fill the memory, and would block the truncation of the node's log.
    if (message.kind === 'accept' && group.awaitsArchive) return;
    if (message.kind === 'catch-up' && message.firstInstance <= group.replica.truncatedThrough) {
      const entries = this.node.archives.page(group.bootstrap.group, message.firstInstance);
      const { chosenThrough } = group.replica;
      if (entries.length > 0)
        return this.send(group, { to: from, message: { kind: 'catch-up-reply', entries, chosenThrough } });
    }
    group.receive(from, message);
  }

  /** Reports whether the given peer may send messages on behalf of the replica `replicaId`. */
  private isFromMember(group: HostedGroup<unknown>, peer: Peer, replicaId: number): boolean {
    if (group.hasRemoved(replicaId)) {
      this.links.send(peer.nodeId, { kind: 'removed', group: group.bootstrap.group, replicaId });
      return false;
    }
    const member = group.memberOf(replicaId);
    if (member?.nodeId === undefined) {
      // This replica has not yet received the log entry that adds the member. It must accept the member's messages, or it might never
      // receive that entry.
      group.rememberNode(replicaId, peer.nodeId);
      return true;
    }
    if (member.nodeId !== peer.nodeId) return false;
    if (member.incarnation === peer.incarnation) return true;
    this.ports.log.warn(
      'ignoring a replica with another data folder than the one that joined the group; restore its folder or replace the member',
      {
        group: group.bootstrap.group,
        node: peer.nodeId,
        expected: member.incarnation,
        found: peer.incarnation,
      },
    );
    return false;
  }

  private receiveLedGroups(peer: Peer, version: number, led: readonly LedGroup[]): void {
    this.active.touchFollowersOf(peer.nodeId);
    this.failures.setLedGroups(peer.nodeId, version, led);
    this.wake();
    for (const { group: id, ballot, chosenThrough } of led) {
      const group = this.node.groups.get(id);
      if (group === undefined || !this.isFromMember(group, peer, ballot.replica)) continue;
      group.push({ kind: 'leader-reported', ballot, chosenThrough });
    }
  }

  private sendLedGroups(nodeId: NodeId): void {
    const groups: LedGroup[] = [];
    for (const { bootstrap, configuration, replica, leads } of this.node.groups.values()) {
      if (!leads || !configuration.members.some((member) => member.nodeId === nodeId)) continue;
      groups.push({
        group: bootstrap.group,
        ballot: replica.leaderBallot ?? replica.promised,
        chosenThrough: replica.chosenThrough,
      });
    }
    const sent = this.links.send(nodeId, { kind: 'led-groups', version: this.ledVersion, groups });
    if (sent) this.sentLedVersion.set(nodeId, this.ledVersion);
  }

  private suspect(group: HostedGroup<unknown>): void {
    if (this.stopped) return;
    if (this.failures.suspects(group, this.ports.clock.monotonicUs())) group.push({ kind: 'leader-lost' });
  }
}
