import { type Connection, type ConnectionHandler, parseRelayed, type Protocol, type Transport } from '@synod/runtime';
import { SimConnection, type AnyProtocol, type ConnectionContext } from './connection';
import type { Draws } from './draw';
import type { Owner } from './event-heap';
import type { CrashKind, Incarnation } from './incarnation';
import { Link } from './link';
import { MessageFaults } from './message-faults';
import type { VirtualTime } from './virtual-time';

type Accept = (connection: Connection<unknown>) => ConnectionHandler<unknown>;

/** Direction of network traffic, from one machine to another. */
export interface Direction {
  readonly from: string;
  readonly to: string;
}

/** Network's view of a machine. */
export interface Machine {
  /**
   * Whether the machine is powered on. A machine without a running process refuses connections if it is on, and does not answer if it is
   * off.
   */
  readonly powered: boolean;
  /** Process that runs on the machine, if any. */
  readonly incarnation: Incarnation | undefined;
}

/** Error message for a refused connection: the target process is down, or a firewall rejects the connection. */
const REFUSED = 'connection refused';
const NO_SIGN_OF_LIFE = 'no sign of life from the other end';

/** Owner of events that belong to the network, not to a machine. */
const WIRE: Owner = { id: 0, node: 'world', state: 'running' };

/**
 * Simulated network. Connections are ordered streams, as in production: messages are lost only if the connection breaks. Messages of
 * datagram protocols can also be lost one by one.
 */
export class Network {
  private readonly links = new Map<string, Link>();
  private readonly servers = new Map<Incarnation, Map<string, Accept>>();
  private readonly connections = new Set<SimConnection>();
  /** Stalled connections, by the socket that has lost a large packet. They break together. */
  private readonly stalledSockets = new Map<string, SimConnection[]>();
  private readonly faults: MessageFaults;
  private readonly context: ConnectionContext;
  private readonly draws: Draws;
  private connectionCount = 0;

  /** @param machineOf returns the machine with the given name, if it exists */
  constructor(
    private readonly time: VirtualTime,
    private readonly machineOf: (name: string) => Machine | undefined,
  ) {
    this.draws = time.draws('net', 'connections');
    this.faults = new MessageFaults(time.shape.network);
    const forget = (connection: SimConnection): void => void this.connections.delete(connection);
    const stalled = (connection: SimConnection, link: Link): void => this.breakAfterStall(connection, link);
    const isSocketStalled = (connection: SimConnection, link: Link): boolean =>
      this.stalledSockets.has(socketOf(connection, link));
    this.context = { time, faults: this.faults, forget, stalled, isSocketStalled };
  }

  /** Returns the interface to the network for one process. */
  port(inc: Incarnation): Transport {
    return {
      connect: <Up, Down>(
        protocol: Protocol<Up, Down>,
        address: string,
        handler: ConnectionHandler<Down>,
        token?: string,
      ) => {
        return this.connect(inc, protocol, address, handler, token);
      },
      serve: <Up, Down>(
        protocol: Protocol<Up, Down>,
        accept: (connection: Connection<Down>) => ConnectionHandler<Up>,
      ) => {
        const served = this.servers.get(inc) ?? new Map<string, Accept>();
        served.set(protocol.name, accept);
        this.servers.set(inc, served);
      },
    };
  }

  link(from: string, to: string): Link {
    const name = `${from}>${to}`;
    let link = this.links.get(name);
    if (link === undefined) {
      link = new Link(this.time, from, to);
      this.links.set(name, link);
    }
    return link;
  }

  /** Cuts links between machines. A link that is cut twice must be restored twice. Streams over a cut link break after a timeout. */
  cut(directions: readonly Direction[]): void {
    for (const { from, to } of directions) {
      if (from === to) continue;
      const link = this.link(from, to);
      link.addCut();
      for (const connection of this.connections) if (crosses(connection, link)) this.breakWhileCut(connection, link);
    }
  }

  uncut(directions: readonly Direction[]): void {
    for (const { from, to } of directions) if (from !== to) this.link(from, to).removeCut();
  }

  /**
   * Drops the connections that `from` dials to `to`, until `clear` is called.
   * @param which `new` leaves the open connections alone
   */
  firewall(directions: readonly Direction[], which: 'all' | 'new' = 'all'): void {
    const { silenceMinUs, silenceMaxUs } = this.time.shape.network;
    for (const { from, to } of directions) {
      const link = this.link(from, to);
      link.dropsDials = true;
      if (which === 'new') continue;
      for (const connection of [...this.connections])
        if (connection.up === link) this.breakSoon(connection, NO_SIGN_OF_LIFE, silenceMinUs, silenceMaxUs);
    }
  }

  /** Lets only packets of up to `packetBytesMax` pass some links, until `clear` is called. */
  narrow(directions: readonly Direction[], packetBytesMax: number): void {
    for (const { from, to } of directions) this.link(from, to).packetBytesMax = packetBytesMax;
  }

  /** Loses a share of the packets on some links, until `clear` is called. Streams lose nothing by that, but are held up. */
  lose(directions: readonly Direction[], permille: number): void {
    for (const { from, to } of directions) this.link(from, to).lossPermille = permille;
  }

  /** Delays messages on some links until `unclog` is called. */
  clog(directions: readonly Direction[]): void {
    for (const { from, to } of directions) this.link(from, to).addClog();
  }

  unclog(directions: readonly Direction[]): void {
    for (const { from, to } of directions) this.link(from, to).removeClog();
  }

  /**
   * Ends all faults of the network's links.
   * @param among if given, only the links between these machines are restored
   */
  clear(among?: ReadonlySet<string>): void {
    for (const link of this.links.values()) {
      if (among === undefined || (among.has(link.from) && among.has(link.to))) link.clear();
    }
  }

  /** Breaks all connections between two machines, as a restarting firewall does. */
  reset(a: string, b: string): void {
    for (const connection of [...this.connections]) {
      const { from, to } = connection.up;
      if ((from === a && to === b) || (from === b && to === a))
        this.breakSoon(connection, 'connection reset', 0, 1_000_000);
    }
  }

  /** Breaks the connections of a killed process. If the cause was a power cut, the peers notice only after a timeout. */
  crash(inc: Incarnation, kind: CrashKind): void {
    this.servers.delete(inc);
    const { silenceMinUs, silenceMaxUs } = this.time.shape.network;
    for (const connection of [...this.connections]) {
      if (connection.dialler.inc !== inc && connection.server?.inc !== inc) continue;
      if (kind === 'power') {
        this.breakSoon(connection, 'the other end fell silent', silenceMinUs, silenceMaxUs);
      } else {
        // The kernel of the killed process sends the reset. It travels like any packet, and a cut link loses it.
        const back = connection.dialler.inc === inc ? connection.up : connection.down;
        if (back.cut) this.breakSoon(connection, 'the other end fell silent', silenceMinUs, silenceMaxUs);
        else this.breakSoon(connection, 'connection reset by the other end', back.drawDelayUs(), back.drawDelayUs());
      }
    }
  }

  /** Stops dropping and duplicating messages. Network delays still apply. */
  calm(): void {
    this.faults.calm();
  }

  /** Returns the number of injected message and connection faults, by kind. */
  counts(): ReadonlyMap<string, number> {
    return this.faults.counts();
  }

  private connect(
    inc: Incarnation,
    protocol: AnyProtocol,
    address: string,
    handler: ConnectionHandler<unknown>,
    token: string | undefined,
  ): Connection<unknown> {
    const relayed = parseRelayed(address);
    const first = relayed?.member ?? address;
    const target = first.slice(0, first.lastIndexOf(':'));
    const [up, down] = [this.link(inc.node, target), this.link(target, inc.node)];
    const id = ++this.connectionCount;
    const connection = new SimConnection(this.context, id, protocol, inc, up, down, handler, token);
    this.connections.add(connection);
    if (inc.state === 'dead') return connection.dialler;
    this.time.schedule(this.time.shape.network.dialTimeoutUs, inc, () => {
      if (connection.dialler.state === 'dialling') this.failDial(connection, 'no answer');
    });
    const dial = (): void => {
      if ((up.cut || up.dropsDials) && up.draws.chance(this.time.shape.network.rejectPermille, 1000))
        this.time.schedule(up.drawDelayUs(), inc, () => this.failDial(connection, REFUSED));
      else if (!up.dropsDials && !up.holds(WIRE, dial)) this.answer(connection, target, relay);
    };
    const relay =
      relayed &&
      ((member: Incarnation): Accept =>
        spliced((onward) => this.connect(member, protocol, relayed.node, onward, token)));
    up.carry(WIRE, dial);
    return connection.dialler;
  }

  /**
   * Handles a connection request that arrives at a machine.
   * @param relay present if the machine's process must carry the connection on to another machine
   */
  private answer(connection: SimConnection, target: string, relay?: (member: Incarnation) => Accept): void {
    if (connection.broken || connection.dialler.state !== 'dialling' || connection.dialler.inc.state === 'dead') return;
    const node = this.machineOf(target);
    if (node === undefined || !node.powered) return; // The dialler times out.
    const inc = node.incarnation;
    if (inc === undefined) {
      this.reply(connection, () => this.failDial(connection, REFUSED));
      return;
    }
    inc.deliver(() => {
      if (connection.broken || connection.dialler.state !== 'dialling') return;
      const accept = relay?.(inc) ?? this.servers.get(inc)?.get(connection.protocol.name);
      if (accept === undefined) {
        this.reply(connection, () => this.failDial(connection, `${connection.protocol.name} is not served there`));
        return;
      }
      connection.accept(inc, accept);
      this.reply(connection, () => connection.dialler.opened());
    });
  }

  /** Replies to a connection attempt. In stream mode, the reply is held while the link is blocked. */
  private reply(connection: SimConnection, run: () => void): void {
    const { down, dialler } = connection;
    const arrive = (): void => {
      if (!connection.datagrams && down.holds(dialler.inc, arrive)) return;
      run();
    };
    down.carry(dialler.inc, arrive);
  }

  /** Ends a connection that could not be opened, and notifies the node that tried to connect. */
  private failDial(connection: SimConnection, reason: string): void {
    if (connection.dialler.state !== 'dialling') return;
    connection.broken = true;
    this.connections.delete(connection);
    connection.server?.endsAfter(this.time.shape.network.silenceMinUs, reason);
    connection.dialler.ended(reason, reason === REFUSED);
  }

  private breakWhileCut(connection: SimConnection, link: Link): void {
    if (connection.datagrams) return;
    const { silenceMinUs, silenceMaxUs } = this.time.shape.network;
    this.time.schedule(this.draws.between(silenceMinUs, silenceMaxUs), WIRE, () => {
      if (!link.cut || connection.broken) return;
      this.breakSoon(connection, NO_SIGN_OF_LIFE, 0, silenceMaxUs - silenceMinUs);
    });
  }

  private breakAfterStall(connection: SimConnection, link: Link): void {
    const { silenceMinUs, silenceMaxUs } = this.time.shape.network;
    this.faults.count('large-packet-lost');
    const socket = socketOf(connection, link);
    const streams = this.stalledSockets.get(socket) ?? [];
    if (streams.push(connection) > 1) return;
    this.stalledSockets.set(socket, streams);
    this.time.schedule(this.draws.between(silenceMinUs, silenceMaxUs), WIRE, () => {
      this.stalledSockets.delete(socket);
      for (const stream of streams)
        if (!stream.broken) this.breakSoon(stream, NO_SIGN_OF_LIFE, 0, silenceMaxUs - silenceMinUs);
    });
  }

  private breakSoon(connection: SimConnection, reason: string, minUs: number, maxUs: number): void {
    this.faults.count('connection-broken');
    const after = (): { readonly afterUs: number } => ({
      afterUs: this.draws.between(Math.min(minUs, maxUs), Math.max(minUs, maxUs)),
    });
    connection.breakOff(reason, after(), after());
  }
}

/** Returns the name of one direction of a connection's socket. */
function socketOf({ protocol, dialler, id }: SimConnection, { from, to }: Link): string {
  return `${protocol.isMultiplexed === true ? `process ${dialler.inc.id}` : id} ${from}>${to}`;
}

/** Returns a server that copies the messages of each connection to and from another one, as a member's tunnel copies bytes. */
function spliced(dial: (handler: ConnectionHandler<unknown>) => Connection<unknown>): Accept {
  return (inner) => {
    const close = (): void => {
      inner.close();
      onward.close();
    };
    const copyTo = (other: () => Connection<unknown>): ConnectionHandler<unknown> => ({
      receive: (message) => {
        if (!other().send(message)) close();
      },
      closed: close,
    });
    const onward = dial(copyTo(() => inner));
    return copyTo(() => onward);
  };
}

function crosses(connection: SimConnection, link: Link): boolean {
  return connection.up === link || connection.down === link;
}
