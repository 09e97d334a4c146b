import { hasQuorum, type Message, type ReplicaId } from '@synod/paxos';
import type { Probes } from '@synod/runtime';
import type { GroupId, GroupMember, NodeId } from '../api';
import type { HostedGroup } from '../hosted-group';
import { entryBytes } from '../links/link-load';

/** Disk space that one byte of a log entry takes, because it goes into the log and into the store. */
const COPIES = 2;
/** Number of readings for which an entry from a leader shows that it needs this full node. */
const ASKED_READINGS = 4;

type Group = HostedGroup<unknown>;

/** Result of one look at a node's disk. */
export interface DiskReading {
  readonly freeBytes: number;
  readonly reserveBytes: number;
  /** Whether the free space has fallen below the reserve, and has not recovered since. */
  readonly isFull: boolean;
}

interface Node {
  readonly nodeId: NodeId;
  readonly groups: ReadonlyMap<GroupId, Group>;
  isResponsive(nodeId: NodeId, incarnation?: string): boolean;
  /** Returns the size of all records that this process has appended to the log. */
  loggedBytes(): number;
  /** Returns the size of the data that waits in memory for the disk. */
  pendingBytes(): number;
}

/**
 * Decides what a full disk means for each group of a node. Heartbeats tell which peers are full.
 *
 * | voters that answer and have room | the leader       | a full follower                                         |
 * | -------------------------------- | ---------------- | ------------------------------------------------------- |
 * | a quorum                         | accepts new data | is _absent_: it sends and receives no message of Paxos  |
 * | no quorum                        | only deletions   | votes, and catches up with at most half of what is free |
 *
 * Invariants `full-node-counts-as-absent` and `reserve-is-for-making-room`. To Paxos, all of this is the loss of messages.
 */
export class Room {
  private reading: DiskReading = { freeBytes: Infinity, reserveBytes: 0, isFull: false };
  /** Value of `writtenBytes` that the reading includes. */
  private writtenAtReading = 0;
  private snapshotBytes = 0;
  /** Disk space that catching up has taken since the disk became full. */
  private catchUpBytes = 0;
  /** Number of readings since a leader last asked this node for a vote while it was full. */
  private readingsSinceAsked = Infinity;
  private readonly fullPeers = new Set<NodeId>();
  /** Downloads of snapshots that wait for the next reading. */
  private paused: (() => void)[] = [];

  constructor(
    private readonly probes: Probes,
    private readonly node: Node,
  ) {}

  /** Whether the disk was full at the latest reading, or the writes since then have used up half of the reserve. */
  get isFull(): boolean {
    return this.reading.isFull || this.isLow;
  }

  /** Whether less than half of the reserve is left. A leader must then add no more data while it waits to hand over. */
  get isLow(): boolean {
    return this.freeBytes < this.reading.reserveBytes / 2;
  }

  /** Takes a new reading. The service must call this regularly. */
  measured(reading: DiskReading): void {
    this.reading = reading;
    this.readingsSinceAsked++;
    this.writtenAtReading = this.writtenBytes - this.node.pendingBytes() / COPIES;
    if (!this.isFull) this.catchUpBytes = 0;
    for (const resume of this.paused.splice(0)) resume();
  }

  /** Records what a peer's heartbeat says about its disk. */
  peerReported(nodeId: NodeId, { full }: { readonly full?: true | undefined }): void {
    if (full) this.fullPeers.add(nodeId);
    else this.fullPeers.delete(nodeId);
  }

  /** Returns the reason why this node should not lead; undefined if it has room, or if no peer is better off. */
  lacks(): string | undefined {
    if (!this.isFull) return undefined;
    for (const { configuration } of this.node.groups.values())
      if (configuration.members.some(this.hasRoom)) return 'room on its disk';
    return undefined;
  }

  /** Returns a full voter if the others form no quorum with room. The group must then refuse new data. */
  blockerOf(id: GroupId): NodeId | undefined {
    if (this.fullPeers.size === 0 && !this.isFull) return undefined;
    const group = this.node.groups.get(id);
    if (group === undefined || this.hasQuorumWithRoom(group)) return undefined;
    // The leader may hear voters that are silent here, and then asks no full node for its vote.
    const knowsLeadersView = group.replica.role === 'leader' || this.readingsSinceAsked <= ASKED_READINGS;
    if (!knowsLeadersView && hasQuorum(group.configuration, (member) => !this.isUp(member) || this.hasRoom(member)))
      return undefined;
    return group.configuration.members.find((member) => !member.learner && this.isUp(member) && !this.hasRoom(member))
      ?.nodeId;
  }

  /** Reports whether the other voters of a group form a quorum with room. */
  canBeSpared(id: GroupId): boolean {
    const group = this.node.groups.get(id);
    if (group === undefined) return true;
    return hasQuorum(group.configuration, (member) => member.nodeId !== this.node.nodeId && this.hasRoom(member));
  }

  /** Reports whether a node, by default this one, has left a group to the others because its disk is full. */
  isAbsent(id: GroupId, nodeId: NodeId = this.node.nodeId): boolean {
    if (!(nodeId === this.node.nodeId ? this.isFull : this.fullPeers.has(nodeId))) return false;
    const group = this.node.groups.get(id);
    return group !== undefined && group.leaderNode() !== nodeId && this.hasQuorumWithRoom(group);
  }

  /** Returns the message that a replica gets for one from a peer; undefined if it gets none. */
  admit(group: Group, message: Message): Message | undefined {
    if (!this.isFull) return message;
    if (this.isAbsent(group.bootstrap.group)) {
      this.probes.sometimes('full-node-absent');
      return undefined;
    }
    if (message.kind === 'accept') this.readingsSinceAsked = 0;
    // A leader must catch up at any cost, so a member that has more of the log should win the election.
    if (message.kind === 'pre-vote-reply' && message.chosenThrough > group.replica.chosenThrough)
      return { ...message, granted: false };
    if (message.kind !== 'catch-up-reply') return message;
    if (!this.mayCatchUp(group)) return undefined;
    this.catchUpBytes += COPIES * entryBytes(message);
    return message;
  }

  /** Reports whether a replica may send a message to a peer. */
  maySend(group: Group, to: ReplicaId, { kind }: Message): boolean {
    if (this.fullPeers.size === 0 && !this.isFull) return true;
    const { group: id } = group.bootstrap;
    // A full peer with a broken link may take itself for needed, and would store all the new data.
    if (kind === 'accept' && this.isAbsent(id, group.nodeOf(to) ?? '')) return false;
    return kind === 'catch-up' ? this.mayCatchUp(group) : !this.isAbsent(id);
  }

  /** Reports whether a replica may fetch the entries that it has missed, or a snapshot. */
  mayCatchUp(group: Group): boolean {
    if (!this.isFull || group.replica.role === 'leader') return true;
    return !this.isAbsent(group.bootstrap.group) && this.catchUpBytes < this.freeBytes;
  }

  /** Records a chunk of a snapshot, and waits until the disk has room for more. */
  async paceSnapshot(group: Group, bytes: number): Promise<void> {
    this.snapshotBytes += bytes;
    if (this.isFull) this.catchUpBytes += bytes;
    while (!group.isStopped && !this.mayCatchUp(group)) await new Promise<void>((resume) => this.paused.push(resume));
  }

  private get writtenBytes(): number {
    return this.node.loggedBytes() + this.snapshotBytes / COPIES;
  }

  /** Estimate of the free space. A node that catches up may write more than its reserve between two readings. */
  private get freeBytes(): number {
    return this.reading.freeBytes - COPIES * (this.writtenBytes - this.writtenAtReading);
  }

  private hasQuorumWithRoom({ configuration }: Group): boolean {
    return hasQuorum(configuration, this.hasRoom);
  }

  private isUp({ nodeId = '', incarnation }: GroupMember): boolean {
    return nodeId === this.node.nodeId || this.node.isResponsive(nodeId, incarnation);
  }

  private readonly hasRoom = (member: GroupMember): boolean =>
    member.nodeId === this.node.nodeId ? !this.isFull : this.isUp(member) && !this.fullPeers.has(member.nodeId ?? '');
}
