import {
  type Cancel,
  type Clock,
  type Connection,
  type ConnectionHandler,
  type Log,
  OLDER_RELEASE_ADVICE,
  OLDEST_STORE_VERSION,
  peerProtocolAt,
  posesAs,
  type Protocol,
  type Random,
  STORE_VERSION,
  type Timers,
  type Traffic,
  type Transport,
} from '@synod/runtime';
import type { NodeId } from '../api';
import { LinkSender } from './link-sender';
import type { PeerMessage, PeerRelease } from './peer-messages';

/** Protocol between two nodes. Both directions use the same message types. */
export type PeerProtocol = Protocol<PeerMessage, PeerMessage>;

/** Identity that this node sends to its peers. */
export interface Identity {
  readonly clusterId: string;
  readonly nodeId: NodeId;
  readonly incarnation: string;
  /** Address at which this node accepts connections from its peers. */
  readonly address?: string;
}

/** Identity of a peer. Known once the peer has sent its hello message. */
export type Peer = Omit<Identity, 'clusterId'>;

/** Callbacks for messages from peers and for failures of peers. */
export interface PeerEvents {
  connected(peer: Peer): void;
  received(peer: Peer, message: PeerMessage): void;
  /** Called when a connection to a peer is refused. The peer's process has probably exited. */
  processEnded(nodeId: NodeId): void;
}

/** Default peer protocol versions, which are those of the consensus service. */
const RELEASE: PeerRelease = {
  speaks: peerProtocolAt(STORE_VERSION, 'consensus'),
  understands: peerProtocolAt(OLDEST_STORE_VERSION, 'consensus'),
};

const BACKOFF_MIN_US = 50_000;
/** Maximum jitter added to the reconnect backoff. Kept low, so that a brief network failure does not become a long outage. */
const BACKOFF_SPREAD_US = 200_000;
/**
 * Time that the node with the higher id waits before it connects to a disconnected peer. This is a fallback: normally, the node with the
 * lower id opens the connection.
 */
const REVERSE_DIAL_US = 3_000_000;
/** Timeout for the peer's hello message on a new connection. On timeout, this node reconnects. */
const HELLO_TIMEOUT_US = 1_000_000;
/** The same for every second try in a row. TCP, TLS and the hello take three round trips, whose length is not known yet. */
const PATIENT_HELLO_TIMEOUT_US = 2_000_000;
/** Timeout for checking whether a peer's process is alive. On timeout, the process is assumed to be alive. */
const CHECK_TIMEOUT_US = 1_000_000;
/**
 * Maximum number of connection attempts for checking whether a peer has exited. One attempt is not enough, because a dying process may
 * still accept connections for a moment.
 */
const CHECKS_MAX = 10;
const CHECK_PAUSE_US = 20_000;

/**
 * Maximum number of entries in `PeerLinks.rejections`. Without a limit, an unknown peer could fill the memory by sending many different
 * node names.
 */
const REJECTIONS_MAX = 64;

const EXPRESS = '/synod.peer.v1.Peer/Express';
/**
 * Silence on a main connection after which the peer's express messages are ignored. They would otherwise keep a leader in office whose
 * entries reach nobody. The time suffices for a batch of 4 MiB at 10 Mbit/s.
 */
const STUCK_US = 4_000_000;

const NO_TRAFFIC: Traffic = { sentBytes: 0, receivedBytes: 0 };

/** Connection with one node. Either node may have opened it. */
interface Open {
  readonly connection: Connection<PeerMessage>;
  /** Identity of the node at the other end. Absent until that node has sent its hello message. Messages before the hello are ignored. */
  peer: Peer | undefined;
  /** Absent before the hello. */
  sender?: LinkSender;
  /** Arrival of the first express message since the last message on this connection. */
  overtakenAtUs?: number | undefined;
}

/**
 * Connections to all peers, one for each pair of nodes. Normally, the node with the lower id dials. After several seconds without a
 * connection, the other node dials too. Each node first sends a hello message, which identifies the node and its cluster.
 * Under load, urgent messages take a second connection; see `LinkSender`.
 *
 * When a connection breaks, each node immediately checks whether the peer's process is still running. This detects a dead process much
 * sooner than a heartbeat timeout.
 */
export class PeerLinks {
  private readonly open = new Map<NodeId, Open>();
  private readonly addresses = new Map<NodeId, string>();
  private readonly redials = new Map<NodeId, Cancel>();
  /** Pending liveness checks of peer processes, by peer id. Each value is a function that cancels the check. */
  private readonly processChecks = new Map<NodeId, Cancel>();
  /** Last reason for rejecting each node. A repeated rejection for the same reason is not logged again. */
  private readonly rejections = new Map<NodeId, string>();
  /** Traffic counters for each peer. `latest` covers the latest connection, and `earlier` is the total of all earlier connections. */
  private readonly traffics = new Map<NodeId, { readonly earlier: Traffic; readonly latest: Traffic }>();
  /** Peers whose hello did not arrive within the short timeout at the latest try. */
  private readonly slowToGreet = new Set<NodeId>();
  private stopped = false;

  constructor(
    private readonly self: Identity,
    private readonly protocol: PeerProtocol,
    private readonly ports: {
      readonly transport: Transport;
      readonly clock: Clock;
      readonly timers: Timers;
      readonly random: Random;
      readonly log: Log;
    },
    private readonly events: PeerEvents,
    private readonly release: PeerRelease = RELEASE,
  ) {
    ports.transport.serve(protocol, (connection) => this.accept(connection));
    ports.transport.serve({ ...protocol, name: EXPRESS }, (connection) => this.acceptExpress(connection));
  }

  /**
   * Sets the address of a peer and starts to connect to the peer. If the peer was known before, the new address is used for the next
   * connection attempt.
   */
  setAddress(nodeId: NodeId, address: string): void {
    if (nodeId === this.self.nodeId) return;
    const known = this.addresses.has(nodeId);
    this.addresses.set(nodeId, address);
    if (known) return;
    if (this.self.nodeId < nodeId) this.dial(nodeId);
    else this.dialLater(nodeId, REVERSE_DIAL_US);
  }

  /** Stops connecting to a peer. An open connection stays open until it breaks. */
  forget(nodeId: NodeId): void {
    this.addresses.delete(nodeId);
    this.redials.get(nodeId)?.();
  }

  /** Returns the address set for a peer with `setAddress`. If none was set, returns the address that the peer itself reported. */
  address(nodeId: NodeId): string | undefined {
    return this.addresses.get(nodeId) ?? this.open.get(nodeId)?.peer?.address;
  }

  /**
   * Sends a message to a peer.
   * @returns false if the message was certainly not sent: the peer is not connected, or its queue is full
   */
  send(nodeId: NodeId, message: PeerMessage): boolean {
    return this.open.get(nodeId)?.sender?.send(message) ?? false;
  }

  /** Returns the number of bytes that this node has exchanged with a peer since the start. */
  traffic(nodeId: NodeId): Traffic {
    const { earlier, latest } = this.traffics.get(nodeId) ?? { earlier: NO_TRAFFIC, latest: NO_TRAFFIC };
    return {
      sentBytes: earlier.sentBytes + latest.sentBytes,
      receivedBytes: earlier.receivedBytes + latest.receivedBytes,
    };
  }

  /** Returns the identity of a connected node. */
  peer(nodeId: NodeId): Peer | undefined {
    return this.open.get(nodeId)?.peer;
  }

  /** Returns the peers whose address is set. */
  knownNodes(): NodeId[] {
    return [...this.addresses.keys()];
  }

  connectedNodes(): NodeId[] {
    return [...this.open].filter(([, open]) => open.peer !== undefined).map(([nodeId]) => nodeId);
  }

  stop(): void {
    this.stopped = true;
    for (const cancel of this.redials.values()) cancel();
    for (const hangUp of this.processChecks.values()) hangUp();
    for (const open of this.open.values()) close(open);
    this.open.clear();
  }

  private dial(nodeId: NodeId): void {
    const address = this.addresses.get(nodeId);
    if (this.stopped || address === undefined || this.open.has(nodeId)) return;
    const connection = this.ports.transport.connect(this.protocol, address, {
      receive: (message) => {
        if (this.open.get(nodeId) !== open) return;
        if (open.peer !== undefined) this.receive(open, open.peer, message);
        else if (message.kind === 'hello' && !this.acceptHello(open, nodeId, message)) abandon();
      },
      closed: (_reason, portRefused) => {
        this.connectionClosed(nodeId, open);
        if (portRefused === true) this.refused(nodeId);
      },
    });
    const open: Open = { connection, peer: undefined };
    const abandon = (): void => {
      connection.close();
      this.connectionClosed(nodeId, open);
    };
    this.open.set(nodeId, open);
    connection.send(this.hello());
    const isPatient = this.slowToGreet.delete(nodeId);
    this.ports.timers.after(isPatient ? PATIENT_HELLO_TIMEOUT_US : HELLO_TIMEOUT_US, () => {
      if (open.peer !== undefined) return;
      if (!isPatient && this.open.get(nodeId) === open) this.slowToGreet.add(nodeId);
      abandon();
    });
  }

  private receive(open: Open, peer: Peer, message: PeerMessage): void {
    open.overtakenAtUs = undefined;
    if (message.kind === 'heartbeat') open.sender?.load.recordReceipt(message);
    this.events.received(peer, message);
  }

  private receiveExpress(main: Open, peer: Peer, message: PeerMessage): void {
    const nowUs = this.ports.clock.monotonicUs();
    main.overtakenAtUs ??= nowUs;
    if (nowUs - main.overtakenAtUs < STUCK_US) this.events.received(peer, message);
  }

  private dialExpress(nodeId: NodeId, handler: ConnectionHandler<PeerMessage>): Connection<PeerMessage> | undefined {
    const address = this.address(nodeId);
    if (address === undefined) return undefined;
    const connection = this.ports.transport.connect({ ...this.protocol, name: EXPRESS }, address, handler);
    connection.send(this.hello());
    return connection;
  }

  private acceptExpress(connection: Connection<PeerMessage>): ConnectionHandler<PeerMessage> {
    let main: Open | undefined;
    const receive = (message: PeerMessage): void => {
      if (message.kind === 'hello') main = this.mainConnectionOf(connection, message);
      // An express connection ends with its main one, so no message of an earlier process can follow the hello of a later one.
      if (main?.peer === undefined || this.open.get(main.peer.nodeId) !== main) return connection.close();
      if (message.kind === 'hello') connection.send(this.hello());
      else this.receiveExpress(main, main.peer, message);
    };
    return { receive, closed: () => undefined };
  }

  /** Returns the main connection of the node that has opened an express connection; undefined if that node is no accepted peer. */
  private mainConnectionOf({ caller }: Connection<PeerMessage>, hello: Identity): Open | undefined {
    if (hello.clusterId !== this.self.clusterId || posesAs(caller, hello.nodeId)) return undefined;
    const main = this.open.get(hello.nodeId);
    return main?.peer?.incarnation === hello.incarnation ? main : undefined;
  }

  private connectionClosed(nodeId: NodeId, open: Open): void {
    if (this.open.get(nodeId) !== open) return;
    this.open.delete(nodeId);
    open.sender?.closeExpress();
    if (open.peer !== undefined) this.checkProcess(nodeId);
    const mine = this.self.nodeId < nodeId;
    this.dialLater(nodeId, mine ? BACKOFF_MIN_US + this.ports.random.below(BACKOFF_SPREAD_US) : REVERSE_DIAL_US);
  }

  private refused(nodeId: NodeId): void {
    const speaks = this.open.get(nodeId)?.peer !== undefined; // The peer has connected to this node meanwhile.
    if (!speaks && !this.stopped) this.events.processEnded(nodeId);
  }

  /** Checks whether a peer's process still runs. Connects to the peer's network port, sends nothing, and closes the connection. */
  private checkProcess(nodeId: NodeId, knocks = 1): void {
    this.processChecks.get(nodeId)?.();
    const address = this.addresses.get(nodeId);
    if (this.stopped || address === undefined || this.open.get(nodeId)?.peer !== undefined) return;
    const { transport, timers } = this.ports;
    const closed = (_reason: string, refused?: boolean): void => {
      hangUp();
      if (refused === true) this.refused(nodeId);
      else if (knocks < CHECKS_MAX)
        this.processChecks.set(
          nodeId,
          timers.after(CHECK_PAUSE_US, () => this.checkProcess(nodeId, knocks + 1)),
        );
    };
    const connection = transport.connect(this.protocol, address, { receive: () => undefined, closed });
    const cancelTimeout = timers.after(CHECK_TIMEOUT_US, () => hangUp());
    const hangUp = (): void => {
      cancelTimeout();
      connection.close();
      this.processChecks.delete(nodeId);
    };
    this.processChecks.set(nodeId, hangUp);
  }

  private dialLater(nodeId: NodeId, pause: number): void {
    if (this.stopped) return;
    this.redials.get(nodeId)?.();
    this.redials.set(
      nodeId,
      this.ports.timers.after(pause, () => this.dial(nodeId)),
    );
  }

  private accept(connection: Connection<PeerMessage>): { receive(m: PeerMessage): void; closed(reason: string): void } {
    const open: Open = { connection, peer: undefined };
    return {
      receive: (message) => {
        if (open.peer !== undefined) {
          if (this.open.get(open.peer.nodeId) === open) this.receive(open, open.peer, message);
          return;
        }
        if (message.kind !== 'hello' || this.stopped) return; // The message overtook the hello, or this node has stopped.
        connection.send(this.hello());
        // The newest connection replaces the older one. The peer may have restarted, and this node may not have noticed yet that the older
        // connection is dead.
        const older = this.open.get(message.nodeId);
        if (!this.acceptHello(open, message.nodeId, message)) return connection.close();
        if (older !== undefined) close(older);
      },
      closed: () => {
        if (open.peer !== undefined) this.connectionClosed(open.peer.nodeId, open);
      },
    };
  }

  /** Accepts a hello message if it comes from the expected peer. Otherwise logs the reason for the rejection. */
  private acceptHello(open: Open, expected: NodeId, message: PeerMessage & { kind: 'hello' }): boolean {
    const rejection = posesAs(open.connection.caller, message.nodeId)
      ? 'rejecting a peer whose certificate names another node'
      : this.rejectionOf(message, expected);
    if (rejection !== undefined) {
      if (this.rejections.get(message.nodeId) !== rejection) {
        this.ports.log.warn(rejection, {
          expected,
          peer: message.nodeId,
          peerCluster: message.clusterId,
          ownCluster: this.self.clusterId,
        });
      }
      if (this.rejections.size >= REJECTIONS_MAX) this.rejections.clear();
      this.rejections.set(message.nodeId, rejection);
      return false;
    }
    this.rejections.delete(message.nodeId);
    const { nodeId, incarnation, address } = message;
    open.peer = { nodeId, incarnation, ...(address === undefined ? {} : { address }) };
    open.sender = new LinkSender(open.connection, (handler) => this.dialExpress(nodeId, handler));
    this.open.set(message.nodeId, open);
    this.traffics.set(nodeId, { earlier: this.traffic(nodeId), latest: open.connection.traffic ?? NO_TRAFFIC });
    this.events.connected(open.peer);
    return true;
  }

  /**
   * Returns the reason for rejecting a hello message, or undefined if the message is acceptable. Invariant `members-understand-each-other`:
   * members communicate only if each can read the other's data.
   */
  private rejectionOf(hello: PeerMessage & { kind: 'hello' }, expected: NodeId): string | undefined {
    if (hello.clusterId !== this.self.clusterId || hello.nodeId !== expected || expected === this.self.nodeId) {
      return 'rejecting a peer with another cluster id or node name; check its address and data folder';
    }
    if (hello.speaks < this.release.understands) {
      return `not talking to a member of an older release; start that member with this one. Note that ${OLDER_RELEASE_ADVICE}`;
    }
    if (this.release.speaks < hello.understands) {
      return 'not talking to a member of a newer release, which does not understand this one; start this member with that release';
    }
    return undefined;
  }

  private hello(): PeerMessage {
    return { kind: 'hello', ...this.self, ...this.release };
  }
}

function close({ connection, sender }: Open): void {
  connection.close();
  sender?.closeExpress();
}
