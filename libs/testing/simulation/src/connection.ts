import { invariant, InvariantViolation } from '@synod/invariant';
import type { Caller, Codec, Connection, ConnectionHandler, Protocol } from '@synod/runtime';
import type { Incarnation } from './incarnation';
import type { Link } from './link';
import type { MessageFaults } from './message-faults';
import { seal } from './seal';
import type { VirtualTime } from './virtual-time';

/** Packet in transit on a connection. It carries messages either as checksummed objects or as encoded bytes. */
type Packet =
  | { readonly kind: 'objects'; readonly messages: readonly unknown[]; readonly sums: readonly number[] }
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array; readonly count: number }
  /** End of the stream: the sender closed its side. */
  | { readonly kind: 'end' };

/** Codec for messages of any type. Only the two nodes that use a connection know the type. */
type AnyCodec = Codec<unknown>;

/** Mark of a protocol whose connections between two processes are streams of one socket, as gRPC's calls are. They stall together. */
export interface Multiplexed {
  readonly isMultiplexed?: true;
}

export type AnyProtocol = Protocol<unknown, unknown> & Multiplexed;

/** Parts of the network that all connections share. */
export interface ConnectionContext {
  readonly time: VirtualTime;
  readonly faults: MessageFaults;
  /** Removes a connection from the network's list once it is broken or closed at both ends. */
  readonly forget: (connection: SimConnection) => void;
  /** Called when a link has lost a packet for its size, so that one direction of the connection delivers nothing more. */
  readonly stalled: (connection: SimConnection, link: Link) => void;
  /** Reports whether another stream has stalled the socket of a connection in one direction. */
  readonly isSocketStalled: (connection: SimConnection, link: Link) => boolean;
}

/** Simulated connection between two processes. */
export class SimConnection {
  readonly dialler: End;
  /** The server's end of the connection; absent until the server accepts. */
  server: End | undefined;
  /** Whether the connection broke. Messages that were in transit never arrive. */
  broken = false;

  constructor(
    readonly context: ConnectionContext,
    readonly id: number,
    readonly protocol: AnyProtocol,
    inc: Incarnation,
    /** Link from the client to the server. `down` is the opposite direction. */
    readonly up: Link,
    readonly down: Link,
    handler: ConnectionHandler<unknown>,
    private readonly token: string | undefined,
  ) {
    this.dialler = new End(this, inc, up, protocol.up, 'dialling');
    this.dialler.handler = handler;
  }

  get datagrams(): boolean {
    return this.context.time.shape.network.datagramProtocols.includes(this.protocol.name);
  }

  /** Creates the server side of the connection, and asks the server for a handler. */
  accept(inc: Incarnation, accept: (connection: Connection<unknown>) => ConnectionHandler<unknown>): void {
    const server = new End(this, inc, this.down, this.protocol.down, 'open');
    this.server = server;
    server.caller = { peer: this.up.from, token: this.token };
    server.peer = this.dialler;
    this.dialler.peer = server;
    server.handler = accept(server);
  }

  /** Breaks the connection in both directions. Each end that is still open is notified after its own delay. */
  breakOff(reason: string, dialler: { readonly afterUs: number }, server: { readonly afterUs: number }): void {
    this.broken = true;
    this.context.forget(this);
    this.dialler.endsAfter(dialler.afterUs, reason);
    this.server?.endsAfter(server.afterUs, reason);
  }

  /** Removes the connection from the network if both ends are closed. */
  settle(): void {
    if (this.dialler.state === 'closed' && (this.server === undefined || this.server.state === 'closed'))
      this.context.forget(this);
  }
}

/**
 * One end of a connection. In stream mode, packets have random delays but arrive in the order in which they were sent.
 * In datagram mode, each message can be lost, duplicated or delayed on its own.
 */
export class End implements Connection<unknown> {
  handler: ConnectionHandler<unknown> | undefined;
  peer: End | undefined;
  caller: Caller | undefined;
  private outbox: unknown[] = [];
  private readonly inTransit: Packet[] = [];
  /** Number of outgoing messages that are queued or in flight. */
  private unread = 0;
  private greeted = false;
  private greetingArrived = false;
  private flushing = false;
  private isStalled = false;
  /** Time at which the last lost packet gets through. The later packets of the stream wait for it. */
  private resentUs = 0;

  constructor(
    private readonly connection: SimConnection,
    readonly inc: Incarnation,
    private readonly link: Link,
    private readonly codec: AnyCodec,
    public state: 'dialling' | 'open' | 'closed',
  ) {}

  send(message: unknown): boolean {
    const { time } = this.connection.context;
    if (this.state === 'closed' || this.inc.state === 'dead') return false;
    if (this.unread >= time.shape.network.queueMax) {
      time.probes.sometimes('network.queue-full');
      return false;
    }
    this.unread++;
    this.outbox.push(message);
    this.flushLater();
    return true;
  }

  close(): void {
    if (this.state === 'closed' || this.inc.state === 'dead') return;
    const wasOpen = this.state === 'open';
    if (wasOpen) this.flush();
    this.state = 'closed';
    if (wasOpen && !this.connection.broken) this.dispatch({ kind: 'end' });
    // The server accepted the connection, but this end closes before it receives the answer. Notify the server, which
    // would otherwise wait forever.
    else this.connection.server?.endsAfter(this.link.drawDelayUs(), 'the other end closed');
    this.connection.settle();
  }

  /** Marks this end as open, and sends the queued messages. */
  opened(): void {
    if (this.state !== 'dialling') return;
    this.state = 'open';
    this.flushLater();
  }

  /** Closes this end of the connection after a delay, and notifies its handler. */
  endsAfter(afterUs: number, reason: string): void {
    if (this.state === 'closed' || this.inc.state === 'dead') return;
    this.connection.context.time.schedule(afterUs, this.inc, () => this.ended(reason));
  }

  /**
   * Closes this end and notifies its handler.
   * @param refused whether the connection was refused: nobody listens at the address, or a firewall rejects it
   */
  ended(reason: string, refused = false): void {
    if (this.state === 'closed') return;
    this.state = 'closed';
    this.outbox = [];
    this.connection.settle();
    this.handler?.closed(reason, refused);
  }

  private flushLater(): void {
    if (this.flushing || this.state !== 'open') return;
    this.flushing = true;
    this.connection.context.time.atTurnEnd(() => {
      this.flushing = false;
      if (this.state === 'open' && this.inc.state !== 'dead') this.flush();
    });
  }

  private flush(): void {
    if (this.outbox.length === 0 || this.connection.broken) return;
    const messages = this.outbox;
    this.outbox = [];
    if (this.isStalled) return;
    if (this.link.packetBytesMax < Infinity && this.stallsAt(messages)) {
      this.isStalled = true;
      this.connection.context.stalled(this.connection, this.link);
      return;
    }
    if (!this.connection.datagrams) {
      this.dispatch(this.pack(messages));
      return;
    }
    for (const message of messages) {
      if (this.greeted) this.sendDatagram(this.pack([message]));
      else this.dispatch(this.pack([message]));
      this.greeted = true;
    }
  }

  private stallsAt(messages: readonly unknown[]): boolean {
    const { connection, link } = this;
    return (
      connection.context.isSocketStalled(connection, link) || this.codec.encode(messages).length > link.packetBytesMax
    );
  }

  private pack(messages: readonly unknown[]): Packet {
    if (this.connection.context.time.shape.network.codec) {
      return { kind: 'bytes', bytes: Uint8Array.from(this.codec.encode(messages)), count: messages.length };
    }
    return { kind: 'objects', messages, sums: messages.map(seal) };
  }

  /** Sends a packet on a stream. Packets arrive in order, unless the connection breaks. */
  private dispatch(packet: Packet): void {
    const { peer } = this;
    if (peer === undefined || this.isStalled) return;
    this.inTransit.push(packet);
    const { now } = this.connection.context.time;
    this.resentUs = Math.max(this.resentUs, now + this.link.drawResendsUs());
    this.link.carry(peer.inc, this.arrive, this.resentUs - now);
  }

  private readonly arrive = (): void => {
    const { peer } = this;
    if (peer === undefined || this.connection.broken) return;
    if (this.link.holds(peer.inc, this.arrive)) return;
    const packet = this.inTransit.shift();
    if (packet !== undefined) this.deliver(peer, packet);
    this.greetingArrived = true;
  };

  /** Sends a packet as a datagram. It may be lost, arrive twice, or overtake other packets. */
  private sendDatagram(packet: Packet): void {
    const { peer, link } = this;
    const { lossPermille, duplicatePermille } = this.connection.context.faults.permille;
    if (peer === undefined) return;
    const lost = link.cut || link.draws.chance(lossPermille, 1000);
    const twice = !lost && link.draws.chance(duplicatePermille, 1000);
    if (lost) {
      this.unread -= countOf(packet);
      this.connection.context.faults.count(link.cut ? 'cut-message' : 'loss');
      return;
    }
    link.carry(peer.inc, () => this.arriveDatagram(peer, packet));
    if (!twice) return;
    this.connection.context.faults.count('duplicate');
    this.unread += countOf(packet);
    link.carry(peer.inc, () => this.arriveDatagram(peer, packet));
  }

  private arriveDatagram(peer: End, packet: Packet): void {
    if (this.connection.broken) return;
    // A datagram that arrives before the handshake is lost.
    if (this.link.cut || !this.greetingArrived) this.unread -= countOf(packet);
    else if (!this.link.holds(peer.inc, () => this.arriveDatagram(peer, packet))) this.deliver(peer, packet);
  }

  private deliver(peer: End, packet: Packet): void {
    const { context, protocol, id } = this.connection;
    const { time } = context;
    this.unread -= countOf(packet);
    if (peer.state === 'closed' || peer.handler === undefined) return;
    peer.opened();
    if (packet.kind === 'end') {
      peer.ended('the other end closed');
      return;
    }
    const messages = this.unpack(packet);
    time.trace.mix(id);
    time.trace.mix(messages.length);
    time.trace.line(time.now, time.events, this.link.to, 'recv', {
      from: this.link.from,
      on: protocol.name,
      messages,
    });
    for (const message of messages) {
      // The receiver may close the connection, or die, in the middle of a batch.
      if (peer.isClosed || peer.inc.state === 'dead') return;
      peer.handler.receive(message);
    }
  }

  /** Whether this end of the connection is closed. */
  private get isClosed(): boolean {
    return this.state === 'closed';
  }

  private unpack(packet: Exclude<Packet, { kind: 'end' }>): readonly unknown[] {
    if (packet.kind === 'bytes') {
      const messages = this.codec.decode(packet.bytes);
      if (messages.length !== packet.count) {
        const detail = `${packet.count} messages became ${messages.length} on ${this.connection.protocol.name}`;
        throw new InvariantViolation('codec-keeps-messages', detail);
      }
      return messages;
    }
    for (const [index, message] of packet.messages.entries()) {
      const same = seal(message) === packet.sums[index];
      invariant(
        same,
        'messages-unchanged-once-sent',
        () => `${this.link.from} to ${this.link.to}: ${this.connection.protocol.name}`,
      );
    }
    return packet.messages;
  }
}

function countOf(packet: Packet): number {
  if (packet.kind === 'objects') return packet.messages.length;
  return packet.kind === 'bytes' ? packet.count : 0;
}
