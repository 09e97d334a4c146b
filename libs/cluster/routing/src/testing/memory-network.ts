import type { ManualTime } from '@synod/metadata/testing';
import type { Codec, Connection, ConnectionHandler, Protocol, Transport } from '@synod/runtime';

/** Outcome of sending a message through the test network. */
export type MessageFate =
  | 'delivered'
  /** Message loss that leaves the connection open. */
  | 'lost'
  /** Connection failure before the message arrives. */
  | 'broken';

export interface MessageOnItsWay {
  /** Name of the message's protocol, such as `/synod.storage.v1.Storage/Exchange`. */
  readonly protocol: string;
  /** Direction of the message: `up` from client to server, `down` from server to client. */
  readonly direction: 'up' | 'down';
  /** Address of the server. */
  readonly server: string;
  readonly message: unknown;
}

type Accept = (connection: Connection<unknown>) => ConnectionHandler<unknown>;

interface Served {
  readonly protocol: Protocol<unknown, unknown>;
  readonly accept: Accept;
}

const LATENCY_US = 200;

/**
 * Test double of a network in one process. Tests decide which messages are lost. Messages are encoded and decoded, so that sender and
 * receiver share no objects.
 */
export class MemoryNetwork {
  /** Decides what happens to each message. By default, every message is delivered. */
  fate: (message: MessageOnItsWay) => MessageFate = () => 'delivered';

  private readonly served = new Map<string, Served>();
  private readonly links = new Set<Link>();
  private readonly dead = new Set<string>();

  constructor(private readonly time: ManualTime) {}

  /** Returns the network transport of the node at `address`. */
  transport(address: string): Transport {
    return {
      connect: (protocol, to, handler, token) => this.connect(protocol, address, to, handler, token),
      serve: (protocol, accept) => {
        this.served.set(`${address} ${protocol.name}`, {
          protocol: protocol,
          accept: accept,
        });
      },
    };
  }

  /** Stops the node at `address`, and breaks all its connections. */
  kill(address: string): void {
    this.dead.add(address);
    for (const link of [...this.links])
      if (link.client === address || link.server === address) link.break(`${address} died`);
  }

  /** Makes the node at `address` reachable again. The node keeps its state. */
  revive(address: string): void {
    this.dead.delete(address);
  }

  private connect<Up, Down>(
    protocol: Protocol<Up, Down>,
    client: string,
    server: string,
    handler: ConnectionHandler<Down>,
    token: string | undefined,
  ): Connection<Up> {
    const link = new Link(client, server, this.time, () => this.links.delete(link));
    this.links.add(link);
    const up = link.end(protocol.up, (message) =>
      this.fate({ protocol: protocol.name, direction: 'up', server, message }),
    );
    link.handlers.down = handler;
    this.time.after(LATENCY_US, () => {
      const served = this.served.get(`${server} ${protocol.name}`);
      if (served === undefined || this.dead.has(server)) {
        link.break(`nothing answers at ${server}`, { refused: true });
        return;
      }
      const down = link.end(served.protocol.down, (message) =>
        this.fate({ protocol: protocol.name, direction: 'down', server, message }),
      );
      link.handlers.up = served.accept({ ...down.connection('down'), caller: { peer: client, token } });
      up.flush();
    });
    return up.connection('up');
  }
}

/** Connection between a client and a server in the test network. */
class Link {
  readonly handlers: { up?: ConnectionHandler<unknown>; down?: ConnectionHandler<unknown> } = {};
  open = true;

  constructor(
    readonly client: string,
    readonly server: string,
    readonly time: ManualTime,
    private readonly gone: () => void,
  ) {}

  break(reason: string, { refused = false } = {}): void {
    if (!this.open) return;
    this.open = false;
    this.gone();
    this.time.after(LATENCY_US, () => {
      this.handlers.up?.closed(reason, refused);
      this.handlers.down?.closed(reason, refused);
    });
  }

  /**
   * Closes the connection and notifies the other end.
   * @param direction `up` if closed by the client, `down` if by the server
   */
  close(direction: 'up' | 'down'): void {
    if (!this.open) return;
    this.open = false;
    this.gone();
    const other = direction === 'up' ? this.handlers.up : this.handlers.down;
    this.time.after(LATENCY_US, () => other?.closed('the other end closed'));
  }

  end(codec: Codec<unknown>, fate: (message: unknown) => MessageFate): LinkEnd {
    return new LinkEnd(this, codec, fate);
  }
}

class LinkEnd {
  /** Messages that the client sent before the connection was open. */
  private early: Uint8Array[] | undefined;
  private direction: 'up' | 'down' = 'down';

  constructor(
    private readonly link: Link,
    private readonly codec: Codec<unknown>,
    private readonly fate: (message: unknown) => MessageFate,
  ) {}

  connection(direction: 'up' | 'down'): Connection<unknown> {
    this.direction = direction;
    if (direction === 'up') this.early = [];
    return { send: (message) => this.send(message), close: () => this.link.close(direction) };
  }

  flush(): void {
    const early = this.early ?? [];
    this.early = undefined;
    for (const bytes of early) this.travel(bytes);
  }

  private send(message: unknown): boolean {
    if (!this.link.open) return false;
    const bytes = this.codec.encode([message]);
    switch (this.fate(message)) {
      case 'lost':
        return true;
      case 'broken':
        this.link.break('the connection broke');
        return true;
      case 'delivered':
        if (this.early === undefined) this.travel(bytes);
        else this.early.push(bytes);
        return true;
    }
  }

  private travel(bytes: Uint8Array): void {
    this.link.time.after(LATENCY_US, () => {
      if (!this.link.open) return;
      const handler = this.direction === 'up' ? this.link.handlers.up : this.link.handlers.down;
      for (const message of this.codec.decode(bytes)) handler?.receive(message);
    });
  }
}
