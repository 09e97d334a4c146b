/** Connection that holds a file descriptor. */
export interface Held {
  /** Remote host and local listener. The connections of a leak have the same source. */
  readonly source: string;
  /** Reports whether a call or a stream is open. */
  isBusy(): boolean;
}

/** Number of a source's connections that one search for an idle one examines. The next search continues after them. */
const EXAMINED_MAX = 64;

/** Limits the number of connections. At the limit, the source with the most connections pays, so a leak cannot lock out other sources. */
export class ConnectionBudget<Connection extends Held> {
  /** Connections by source, in the order in which they are examined. */
  private readonly sources = new Map<string, Set<Connection>>();
  private count = 0;

  constructor(readonly countMax: number) {}

  /** Counts a new connection. At the limit, returns a connection that the caller must close, which may be the new one. */
  admit(connection: Connection): Connection | undefined {
    const own = this.sources.get(connection.source) ?? new Set();
    const closed = this.count < this.countMax ? undefined : (this.displacedBy(own) ?? connection);
    this.sources.set(connection.source, own.add(connection));
    this.count++;
    if (closed !== undefined) this.release(closed);
    return closed;
  }

  /** Stops counting a connection. A second call has no effect. */
  release(connection: Connection): void {
    const own = this.sources.get(connection.source);
    if (own?.delete(connection) !== true) return;
    this.count--;
    if (own.size === 0) this.sources.delete(connection.source);
  }

  private displacedBy(own: Set<Connection>): Connection | undefined {
    let largest = own;
    for (const each of this.sources.values()) if (each.size > largest.size) largest = each;
    const idle = idleAmong(largest);
    if (idle !== undefined) return idle;
    const [busy] = largest;
    // With a difference of one, two sources would take a place from each other for ever.
    return largest.size > own.size + 1 ? busy : undefined;
  }
}

/** Returns the first idle connection, and moves the busy ones before it to the end. */
function idleAmong<Connection extends Held>(connections: Set<Connection>): Connection | undefined {
  let left = Math.min(connections.size, EXAMINED_MAX);
  for (const connection of connections) {
    if (left-- === 0) break;
    if (!connection.isBusy()) return connection;
    connections.delete(connection);
    connections.add(connection);
  }
  return undefined;
}
