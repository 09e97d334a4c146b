import type { Connection, ConnectionHandler, Protocol, Transport } from '@synod/runtime';
import type { World } from '@synod/simulation';
import { type Fact, type Flight, shareAt } from '../model/scene';
import { linkName, tickOf, type Verb } from '../model/script';

/** Appearance of a message in the diagram. */
export interface Sighting extends Fact {
  readonly label: string;
}

/** Rules that decide which simulated messages are shown, and how. */
export interface Traffic {
  /** Minimum travel time of a visible message. */
  readonly hopMs: number;
  /** Name of a protocol that relies on the order of its messages. The loss of such a message breaks its connection, as in TCP. */
  readonly orderedProtocol?: string;
  /** Returns the appearance of a message, or undefined for a message that is too dull to show. */
  sight(protocol: string, message: unknown): Sighting | undefined;
}

export type MessageVerb = Extract<Verb, 'lose' | 'delay' | 'repeat'>;

/** Extra travel time of a delayed message, as a multiple of `hopMs`. */
const DELAY_HOPS = 6;
/** Delay between a duplicated message and its copy, as a multiple of `hopMs`. */
const COPY_HOPS = 2;

/** Receiving end of one connection. */
interface Inlet {
  readonly protocol: string;
  readonly from: string;
  readonly to: string;
  /** Whether the receiving process is alive and has not closed the connection. */
  isOpen(): boolean;
  /** Breaks the connection, and notifies both ends. */
  reset(): void;
}

/** Pending delivery: either a delayed message, or a connection-close event that is queued behind delayed messages. */
interface Transit {
  readonly inlet: Inlet;
  readonly deliver: () => void;
  dueMs: number;
  flight: Flight | undefined;
  /** Whether later messages may overtake this one, because the reader has tampered with it. */
  overtakable?: boolean;
}

/**
 * Slows down messages so that the user can see them and tamper with them. The simulated network delivers a message within a millisecond.
 * This class then delays the handover to the receiver, and reports the message as in flight. A message that is not shown waits only for the
 * earlier messages on its connection.
 */
export class Wire {
  /** Rules for showing messages. All messages are hidden while this is undefined. */
  traffic: Traffic | undefined;
  private transits: Transit[] = [];
  private flightCount = 0;

  constructor(
    private readonly world: World,
    private readonly clock: { readonly nowMs: number },
    private readonly note: (fact: Fact) => void,
  ) {}

  get flights(): Flight[] {
    const { nowMs } = this.clock;
    // A message that is due has already been handed over when the next command runs.
    return this.transits.flatMap(({ flight }) =>
      flight && flight.endMs <= nowMs ? { ...flight, verbs: [] } : (flight ?? []),
    );
  }

  /** Wraps the transport of the process that runs on a node. */
  around(transport: Transport, node: string): Transport {
    return {
      connect: (protocol, address, handler, token) => {
        const end = this.end(protocol, node, address.slice(0, address.lastIndexOf(':')), () => connection);
        const connection = transport.connect(protocol, address, end.receiving(handler), token);
        return end.sending(connection);
      },
      serve: (protocol, accept, identify) => {
        const acceptSlowly: typeof accept = (connection) => {
          const end = this.end(protocol, node, connection.caller?.peer ?? '', () => connection);
          return end.receiving(accept(end.sending(connection)));
        };
        transport.serve(protocol, acceptSlowly, identify);
      },
    };
  }

  /** Delivers the messages that are due, each in an event of its own. */
  tick(): void {
    const isDue = ({ dueMs }: Transit): boolean => dueMs <= this.clock.nowMs;
    for (const transit of this.transits.filter(isDue)) this.world.after(0, () => this.arrive(transit));
    this.transits = this.transits.filter((transit) => !isDue(transit));
  }

  /** Drops, delays or duplicates a message. Does nothing if the message is no longer in flight. */
  tamper(verb: MessageVerb, id: string): void {
    const transit = this.transits.find(({ flight }) => flight?.id === id);
    if (transit?.flight === undefined) return;
    const { inlet, flight, dueMs } = transit;
    const hopMs = this.traffic?.hopMs ?? 0;
    const behind = this.isOrdered(inlet) ? this.transits.slice(this.transits.indexOf(transit)) : [transit];
    const affected = behind.filter((other) => other.inlet === inlet);
    this.note({ topic: verb, args: { label: flight.label, from: flight.from, to: flight.to } });
    switch (verb) {
      case 'lose':
        return this.lose(affected);
      case 'delay':
        for (const other of affected) this.postpone(other, other.dueMs + DELAY_HOPS * hopMs);
        return;
      case 'repeat': {
        const copy = { ...transit, flight: { ...flight, id: this.nextId() } };
        this.postpone(copy, dueMs + COPY_HOPS * hopMs);
        this.transits.push(copy);
      }
    }
  }

  /** Drops all messages in flight between two nodes. */
  cut(a: string, b: string): void {
    this.lose(
      this.transits.filter(
        ({ inlet, flight }) => flight?.lost === false && linkName(inlet.from, inlet.to) === linkName(a, b),
      ),
    );
  }

  /** Returns the wrappers for both directions of one end of a connection. */
  private end(
    { name: protocol }: Protocol<unknown, unknown>,
    node: string,
    peer: string,
    own: () => { close(): void },
  ) {
    const process = this.world.node(node).incarnation;
    let closed = false;
    const isOpen = (): boolean => !closed && process?.state !== 'dead';
    const close = (): void => {
      closed = true;
      own().close();
    };
    return {
      sending: <Out>(connection: Connection<Out>): Connection<Out> => ({
        caller: connection.caller,
        close,
        send: (message) => {
          if (isOpen()) this.showIfBlocked({ protocol, from: node, to: peer, isOpen, reset: close }, message);
          return connection.send(message);
        },
      }),
      receiving: <In>(handler: ConnectionHandler<In>): ConnectionHandler<In> => {
        const reset = (): void => {
          if (!isOpen()) return;
          close();
          handler.closed('connection reset');
        };
        const inlet: Inlet = { protocol, from: peer, to: node, isOpen, reset };
        return {
          receive: (message) => this.receive(inlet, message, () => handler.receive(message)),
          closed: (...reason) =>
            this.afterEarlier(inlet, () => {
              closed = true;
              handler.closed(...reason);
            }),
        };
      },
    };
  }

  private receive(inlet: Inlet, message: unknown, deliver: () => void): void {
    const flight = this.takeOff(inlet, message);
    if (flight === undefined) return this.afterEarlier(inlet, deliver);
    const dueMs = Math.max(flight.endMs, this.lastDueMs(inlet) ?? 0);
    this.transits.push({ inlet, deliver, dueMs, flight: { ...flight, endMs: dueMs } });
  }

  /** Calls `deliver` after all messages that are in transit on the connection. */
  private afterEarlier(inlet: Inlet, deliver: () => void): void {
    const dueMs = this.lastDueMs(inlet);
    if (dueMs === undefined) deliver();
    else this.transits.push({ inlet, deliver, dueMs, flight: undefined });
  }

  /**
   * Shows a datagram that is sent over a cut link. The sender must do this, because the network drops the datagram before the receiver sees
   * it.
   */
  private showIfBlocked(inlet: Inlet, message: unknown): void {
    if (!this.isBlocked(inlet)) return;
    const flight = this.takeOff(inlet, message);
    if (flight === undefined) return;
    const endMs = tickOf((flight.startMs + flight.endMs) / 2);
    const halfway = { ...flight, endMs, endShare: 0.5, lost: true, verbs: [] };
    this.transits.push({ inlet, deliver: () => undefined, dueMs: endMs, flight: halfway });
  }

  private takeOff(inlet: Inlet, message: unknown): Flight | undefined {
    const { protocol, from, to } = inlet;
    const sighting = from === to ? undefined : this.traffic?.sight(protocol, message);
    if (this.traffic === undefined || sighting === undefined) return undefined;
    const { hopMs } = this.traffic;
    const startMs = this.clock.nowMs;
    // Each link has its own constant delay. Messages on one link then keep their order.
    const endMs = startMs + tickOf(hopMs + this.world.draws('wire', `${from}>${to}`).below(hopMs / 2));
    const verbs: Verb[] = this.isOrdered(inlet) ? ['lose', 'delay'] : ['lose', 'delay', 'repeat'];
    const args = { ...sighting.args, from, to };
    return {
      ...sighting,
      args,
      id: this.nextId(),
      from,
      to,
      startMs,
      endMs,
      startShare: 0,
      endShare: 1,
      lost: false,
      verbs,
    };
  }

  private arrive({ inlet, flight, deliver }: Transit): void {
    if (!inlet.isOpen() || flight?.lost === true) return;
    if (flight !== undefined) this.note({ topic: flight.topic, args: flight.args });
    deliver();
  }

  /** Marks messages as lost, and breaks the connections that tolerate no loss. A lost message stays visible for a moment. */
  private lose(transits: readonly Transit[]): void {
    for (const transit of transits) {
      this.postpone(transit, this.clock.nowMs + (this.traffic?.hopMs ?? 0));
      const { inlet, flight } = transit;
      if (flight !== undefined) transit.flight = { ...flight, endShare: flight.startShare, lost: true, verbs: [] };
      if (this.isOrdered(inlet)) inlet.reset();
    }
  }

  private postpone(transit: Transit, dueMs: number): void {
    const { flight } = transit;
    const startMs = this.clock.nowMs;
    transit.dueMs = dueMs;
    transit.overtakable = !this.isOrdered(transit.inlet);
    transit.flight = flight && { ...flight, startMs, endMs: dueMs, startShare: shareAt(flight, startMs) };
  }

  private lastDueMs(inlet: Inlet): number | undefined {
    const times = this.transits
      .filter((transit) => transit.inlet === inlet && !transit.overtakable)
      .map(({ dueMs }) => dueMs);
    return times.length === 0 ? undefined : Math.max(...times);
  }

  /**
   * Reports whether a connection carries datagrams over a cut link, so that its messages are dropped. For stream protocols, a cut only
   * delays messages.
   */
  private isBlocked({ protocol, from, to }: Inlet): boolean {
    return this.world.shape.network.datagramProtocols.includes(protocol) && this.world.network.link(from, to).cut;
  }

  private isOrdered({ protocol }: Inlet): boolean {
    return protocol === this.traffic?.orderedProtocol;
  }

  private nextId(): string {
    return String(++this.flightCount);
  }
}
