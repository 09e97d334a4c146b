import { type Ballot, compareBallots } from '@synod/paxos';
import type { Connection, ConnectionHandler } from '@synod/runtime';
import type { GroupId } from '../api';
import { entryBytes, LinkLoad } from './link-load';
import type { PeerMessage } from './peer-messages';

/** Number of heartbeats without load after which the express connection closes: half a minute by default. */
const IDLE_HEARTBEATS_MAX = 120;

/** Read-index round or probe, as a `confirm` or its answer names it. */
interface Round {
  readonly ballot: Ballot;
  readonly round: number;
}

/**
 * Sends this node's messages to one peer. Invariant `heartbeats-pass-entries`: while the main connection is loaded with entries, the
 * messages that keep a leader in office take a second, express connection.
 *
 *   heartbeat               both connections, because the copy on the main one is the receipt for its entries
 *   confirm and confirmed   express; both if they are repeated, because the express connection may have failed silently
 *   all others              main; a follower would fetch entries again if `chosen` or a list of led groups overtook them
 *
 * The express connection carries one direction only, so the two nodes need not agree on who opens it.
 */
export class LinkSender {
  readonly load = new LinkLoad();
  private express: Connection<PeerMessage> | undefined;
  /** Whether the peer has answered the hello on the express connection. */
  private isExpressReady = false;
  /** Whether no express connection was opened since the last heartbeat. */
  private mayDial = true;
  private idleHeartbeats = 0;
  /** Latest round of each group on the express connection. */
  private readonly rounds = new Map<GroupId, Round>();

  constructor(
    private readonly main: Connection<PeerMessage>,
    /** Opens an express connection and sends the hello. Returns undefined if the peer's address is unknown. */
    private readonly dial: (handler: ConnectionHandler<PeerMessage>) => Connection<PeerMessage> | undefined,
  ) {}

  /** Sends a message, as `Connection.send` does. */
  send(envelope: PeerMessage): boolean {
    const { load, main } = this;
    if (envelope.kind === 'heartbeat') return this.sendHeartbeat(envelope);
    if (envelope.kind !== 'group') return main.send(envelope);
    const { group, message } = envelope;
    if (message.kind === 'confirm' || message.kind === 'confirmed')
      return (this.sendExpress(envelope) && this.advanceRound(group, message)) || main.send(envelope);
    const bytes = entryBytes(message);
    if (bytes === 0) return main.send(envelope);
    if (load.isInTransit(envelope)) return true;
    if (!main.send(envelope)) return false;
    load.recordSent(envelope, bytes);
    this.dialIfLoaded();
    return true;
  }

  closeExpress(): void {
    this.express?.close();
    this.express = undefined;
    this.isExpressReady = false;
    this.rounds.clear();
  }

  private sendHeartbeat(heartbeat: PeerMessage & { kind: 'heartbeat' }): boolean {
    this.idleHeartbeats = this.load.isLoaded ? 0 : this.idleHeartbeats + 1;
    if (this.idleHeartbeats === IDLE_HEARTBEATS_MAX) this.closeExpress();
    this.mayDial = true;
    this.dialIfLoaded();
    const hasPassed = this.sendExpress(heartbeat);
    return this.main.send({ ...heartbeat, ...this.load.receipt }) || hasPassed;
  }

  private sendExpress(message: PeerMessage): boolean {
    return this.isExpressReady && this.load.isLoaded && this.express?.send(message) === true;
  }

  /** Records a group's round. Returns false if the round is a repetition. */
  private advanceRound(group: GroupId, next: Round): boolean {
    const last = this.rounds.get(group);
    if (last !== undefined && compareBallots(last.ballot, next.ballot) === 0 && next.round <= last.round) return false;
    this.rounds.set(group, next);
    return true;
  }

  private dialIfLoaded(): void {
    if (this.express !== undefined || !this.mayDial || !this.load.isLoaded) return;
    this.mayDial = false;
    this.idleHeartbeats = 0;
    this.express = this.dial({ receive: () => void (this.isExpressReady = true), closed: () => this.closeExpress() });
  }
}
