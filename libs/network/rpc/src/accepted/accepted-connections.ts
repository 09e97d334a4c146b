import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server, Socket } from 'node:net';
import { openFilesLimit, type RefusalLog } from '@synod/runtime';
import { ConnectionBudget, type Held } from './connection-budget';

/** Callers of a port. Each kind has its own budget, so clients never displace replication or a liveness probe. */
export type Callers = 'clients' | 'peers' | 'probes';

interface PortUse {
  readonly callers: Callers;
  readonly refusals?: Pick<RefusalLog, 'note'>;
}

interface Accepted extends Held {
  readonly socket: Socket;
  readonly refusals: PortUse['refusals'];
}

/** Descriptors that a process needs under any limit: those of Node.js, listeners, logs and the pipes of executors. */
const FIXED_DESCRIPTORS = 128;

/** Divides the limit on open files. Tables take another quarter, and the rest is left for other files and for outgoing connections. */
export function connectionLimits(openFilesMax: number): Record<Callers, number> {
  const part = (divisor: number): number => Math.ceil(openFilesMax / divisor);
  return { clients: Math.max(part(8), part(2) - FIXED_DESCRIPTORS), peers: part(8), probes: part(32) };
}

/** Connections that the listeners of a process have accepted. Keeps them from taking the descriptors that files need. */
class AcceptedConnections {
  private readonly budgets: Partial<Record<Callers, ConnectionBudget<Accepted>>> = {};
  private readonly uses = new Map<string, PortUse>();
  /** Open connections by their two ends, because Node.js does not expose the TCP socket beneath a TLS socket. */
  private readonly open = new Map<string, Accepted>();

  /**
   * Declares who calls at a listener's address. Without a declaration, they count as clients.
   * @returns function that withdraws the declaration
   */
  declare(address: string, use: PortUse): () => void {
    this.uses.set(address, use);
    return () => void this.uses.delete(address);
  }

  countMax(callers: Callers): number {
    return connectionLimits(openFilesLimit())[callers];
  }

  /** Limits the connections of a server that listens at `address`. */
  limit(server: Server, address: string): void {
    let surplus: Socket | undefined;
    // The server's own listeners run between these two. They need a socket that is counted, and still open.
    server.prependListener('connection', (socket: Socket) => (surplus = this.admit(socket, address)));
    server.on('connection', () => surplus?.destroy());
    this.followRequests(server);
  }

  /** Sets the test for whether a connection has open calls. Until then, the connection counts as idle. */
  follow(socket: Socket, isBusy: () => boolean): void {
    const connection = this.open.get(endsOf(socket));
    if (connection !== undefined) connection.isBusy = isBusy;
  }

  /** Counts each connection of an HTTP/1.1 server as busy until its response is sent. */
  followRequests(server: Server): void {
    server.on('request', ({ socket }: IncomingMessage, response: ServerResponse) =>
      this.follow(socket, () => !response.writableFinished),
    );
  }

  /** Counts a new socket, and returns the socket that must be closed for it, if any. */
  private admit(socket: Socket, address: string): Socket | undefined {
    const { callers, refusals }: PortUse = this.uses.get(address) ?? { callers: 'clients' };
    const budget = (this.budgets[callers] ??= new ConnectionBudget(this.countMax(callers)));
    const ends = endsOf(socket);
    const connection: Accepted = {
      socket,
      refusals,
      source: `${socket.remoteAddress} ${address}`,
      isBusy: () => false,
    };
    this.open.set(ends, connection);
    socket.once('close', () => {
      if (this.open.get(ends) === connection) this.open.delete(ends);
      budget.release(connection);
    });
    const surplus = budget.admit(connection);
    surplus?.refusals?.note('connections', {
      from: surplus.socket.remoteAddress,
      reason: `${callers} have ${budget.countMax} connections; close unused ones, or raise ulimit -n`,
    });
    return surplus?.socket;
  }
}

function endsOf({ remoteAddress, remotePort, localAddress, localPort }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress} ${localPort}`;
}

/** The limit on open files belongs to the process, so all services of `synod up --single` share this instance. */
export const acceptedConnections = new AcceptedConnections();
